# Prometheus' rules for Synod. The name of the job must contain "synod".
# A cluster is one job in one namespace. Other labels, such as a site, may differ between its servers.
groups:
  - name: synod
    rules:
      - alert: SynodServerDown
        expr: up{job=~".*synod.*",job!~".*archiver"} == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} does not answer."
          description: Start or replace it.
      - alert: SynodNoQuorum
        # Servers that do not answer give no verdict.
        expr: avg by (job, namespace) (up{job=~".*synod.*",job!~".*archiver"}) <= 0.5
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Nothing can be written at {{ $labels.job }}."
          description: "`synod status` says what is missing."
      - alert: SynodAllServersGone
        # A pod that is Pending or deleted is no target, so the other rules have no series.
        expr: absent(up{job=~".*synod.*",job!~".*archiver"})
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus finds no server of {{ or $labels.job "Synod" }}.'
          description: See whether the pods exist, and why they are not scheduled.
      - alert: SynodBlocked
        expr: synod_blocked == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "Nothing can be written at {{ $labels.instance }}."
          description: "`synod status` says why, and what to do."
      - alert: SynodUrgent
        # Any server may be the one that sees it. The wait outlasts three restarts in a row.
        expr: max by (job, namespace) (synod_urgency unless synod_blocked == 1) == 2
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} has an urgent problem."
          description: "`synod status` says which, and what to do."
      - alert: SynodDegraded
        expr: max by (job, namespace) (synod_urgency) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} is not healthy, but a further server may fail."
          description: "`synod status` says why, and what to do."
      - alert: SynodMembersDiffer
        # No server can see this by itself. The wait outlasts a rolling restart that changes the settings for TLS.
        expr: count by (job, namespace) (count by (job, namespace, cluster_id, client_checks) (synod_member_info)) > 1
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: "The servers of {{ $labels.job }} belong to different clusters, or one asks less of its clients."
          description: "`synod status` says which, and what to do."
      - alert: SynodOneDiskIsQuorum
        expr: synod_quorum_disks == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "One lost disk can lose writes of {{ $labels.job }}."
          description: Start or add servers.
      - alert: SynodNearlyFull
        expr: synod_data_bytes >= 0.8 * synod_quota_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          # An alert has only one value, so the limit takes a query.
          summary: >-
            {{ $labels.instance }} uses {{ $value | humanize1024 }}B of its quota of
            {{ range printf "max(synod_quota_bytes{job=%q,namespace=%q,instance=%q})" $labels.job $labels.namespace $labels.instance
            | query }}{{ .Value | humanize1024 }}B{{ end }}.
          description: Delete keys, or raise quota_bytes.
      - alert: SynodMemoryNearlyFull
        expr: synod_data_bytes >= 0.8 * synod_data_max_bytes
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ $labels.instance }} has {{ $value | humanize1024 }}B of data, and the memory holds
            {{ range printf "max(synod_data_max_bytes{job=%q,namespace=%q,instance=%q})" $labels.job $labels.namespace $labels.instance
            | query }}{{ .Value | humanize1024 }}B{{ end }}.
          description: Delete keys, or add memory.
      - alert: SynodPrefixNearlyFull
        # Without the setting metrics_prefixes, a quota has a rank in place of a prefix. An empty prefix may have a limit of 0.
        expr: max by (job, namespace, prefix, rank) (synod_prefix_used_bytes >= 0.8 * synod_prefix_quota_bytes) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: >-
            {{ or $labels.prefix (print "The prefix of rank " $labels.rank) }} at {{ $labels.job }} uses
            {{ $value | humanize1024 }}B of its quota of
            {{ range printf "min(synod_prefix_quota_bytes{job=%q,namespace=%q,prefix=%q,rank=%q})"
            $labels.job $labels.namespace $labels.prefix $labels.rank | query }}{{ .Value | humanize1024 }}B{{ end }}.
          description: "`synod status` names the fullest prefixes. Delete keys there, or raise the limit with `synod quota set`."
      - alert: SynodHistoryCut
        expr: increase(synod_retention_cuts_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }} keeps history shorter than asked."
          description: "`synod status` names the limit to raise."
      - alert: SynodSlowDisk
        expr: histogram_quantile(0.99, rate(synod_log_commit_duration_seconds_bucket[5m])) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The disk of {{ $labels.instance }} is slow."
          description: Look for other programs that use it.
      - alert: SynodAuditLinesLost
        expr: increase(synod_audit_lost_total[1h]) > 0
        labels: { severity: warning }
        annotations:
          summary: "The audit log of {{ $labels.instance }} loses lines."
          description: Make room on its disk, or use a faster one.
      - alert: SynodCertificateExpires
        expr: synod_certificate_expiry_timestamp_seconds - time() < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The {{ $labels.setting }} of {{ $labels.instance }} expires within 14 days, or has expired."
          description: Renew the file. The server reads it again by itself.
      - alert: SynodCallerCertificateExpires
        # A caller moves between servers, and is at none while it connects anew.
        expr: min by (job, namespace) (min_over_time(synod_caller_certificate_expiry_timestamp_seconds[5m])) - time() < 14 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The certificate of a client of {{ $labels.job }} expires within 14 days, or has expired."
          description: >-
            `synod top --by caller` says whose it is. Renew it, and let its program connect anew. If top lists none that expires,
            it was renewed, and the alert ends within 26 hours.
      - alert: SynodFrequentElections
        # A rolling restart may move the coordinator once for each server.
        expr: increase(synod_coordinator_changes_total[15m]) > synod_voters + 1
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees the coordinator change again and again."
          description: Check the network, and whether the machines are overloaded.
