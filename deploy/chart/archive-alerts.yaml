# Prometheus' rules for `synod archive run`. The name of its job must end with "archiver".
groups:
  - name: synod-archive
    rules:
      - alert: SynodArchiveBehind
        # Of two archivers one is enough.
        expr: min without (instance, pod) (synod_archive_lag_seconds) > 120
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The archive of {{ $labels.job }} lacks the last {{ $value | humanizeDuration }}."
          description: The archiver's log says whether the cluster or the bucket fails.
      - alert: SynodArchiverDown
        # An average, since one that crashes again and again answers now and then. A pod that is Pending is no target.
        expr: sum without (instance, pod) (avg_over_time(up{job=~".*archiver"}[5m])) < 0.5 or absent(up{job=~".*archiver"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.job "The archiver" }} does not run, so nothing is archived.'
          description: Read its log, and start it.
