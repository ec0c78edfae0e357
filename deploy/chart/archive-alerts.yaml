# Prometheus' rules for `synod archive run` and `verify`. The name of the archiver's job must end with "archiver".
groups:
  - name: synod-archive
    rules:
      - alert: SynodArchiveBehind
        # Of two archivers one is enough.
        expr: min by (job, namespace) (synod_archive_lag_seconds) > 120
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The archive of {{ $labels.job }} lacks the last {{ $value | humanizeDuration }}."
          description: The archiver's log says whether the cluster or the bucket fails.
      - alert: SynodArchiverDown
        # An average, since one that crashes again and again answers now and then. A pod that is Pending is no target.
        expr: sum by (job, namespace) (avg_over_time(up{job=~".*archiver"}[5m])) < 0.5 or absent(up{job=~".*archiver"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.job "The archiver" }} does not run, so nothing is archived.'
          description: Read its log, and start it.
      - alert: SynodArchiveNewTimeline
        # For an hour after the number has risen. The second half is for an archiver that was away for too long to compare.
        expr: >-
          max by (job, namespace) (synod_archive_timeline)
            > max by (job, namespace) (max_over_time(synod_archive_timeline[2d] offset 1h))
          or max by (job, namespace) (
            synod_archive_timeline > 1 and synod_archive_timelines_total > 0
            unless synod_archive_timeline == last_over_time(synod_archive_timeline[2d] offset 1h)
          )
        labels: { severity: warning }
        annotations:
          summary: "The archive of {{ $labels.job }} has begun timeline {{ $value }}."
          description: Unless you restored the cluster or changed the recipients, the archive has a gap. See `synod archive list`.
      - alert: SynodArchiveBaseDamaged
        # The counter may be above 0 at its first scrape.
        expr: >-
          increase(synod_archive_damaged_bases_total[1h]) > 0
          or (synod_archive_damaged_bases_total > 0 unless last_over_time(synod_archive_damaged_bases_total[2d] offset 1h) > 0)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} found its newest base damaged."
          description: It saves another. Run `synod archive verify`, and find out what damaged the bucket.
      - alert: SynodArchiveKeepsMore
        expr: max by (job, namespace) (synod_archive_kept_timelines > 0 or synod_archive_keep_seconds == 0)
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "The archive of {{ $labels.job }} takes space that only you can free."
          description: It keeps an ended timeline, or stores no --keep. `synod archive list` says which, and names the flag.
  # Under systemd these read what synod-archive-verify.service leaves for the node exporter; in Kubernetes, kube-state-metrics.
  - name: synod-archive-verify
    rules:
      - alert: SynodArchiveVerifyFailed
        expr: >-
          synod_archive_verify_failed == 1
          or (
            kube_cronjob_status_last_schedule_time{cronjob=~".*synod.*-verify"}
            unless kube_cronjob_status_last_successful_time >= kube_cronjob_status_last_schedule_time
            unless kube_cronjob_status_active > 0
          )
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "`synod archive verify` failed at {{ or $labels.cronjob $labels.instance }}."
          description: Its log names the objects that are damaged, or what kept it from reading them.
      - alert: SynodArchiveNotVerified
        expr: >-
          time() - (
            synod_archive_verify_success_timestamp_seconds
            or kube_cronjob_status_last_successful_time{cronjob=~".*synod.*-verify"}
            or kube_cronjob_created{cronjob=~".*synod.*-verify"}
          ) > 50 * 3600
          or absent(synod_archive_verify_failed or kube_cronjob_created{cronjob=~".*synod.*-verify"})
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: '`synod archive verify` has not succeeded lately at {{ or $labels.cronjob $labels.instance "any place that Prometheus sees" }}.'
          description: See whether its timer or CronJob runs, and whether the node exporter or kube-state-metrics reports it.
