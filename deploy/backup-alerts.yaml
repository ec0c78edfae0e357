# Prometheus' rule for synod-backup.service. It reads the file that the unit leaves for the node exporter.
groups:
  - name: synod-backup
    rules:
      - alert: SynodBackupMissed
        # A day, and an hour each for the run and for a change of summer time.
        expr: time() - synod_backup_success_timestamp_seconds > 26 * 3600 or absent(synod_backup_success_timestamp_seconds)
        for: 15m
        labels: { severity: critical }
        annotations:
          summary: Prometheus sees no backup of Synod from the last 26 hours.
          description: "`journalctl -u synod-backup` says why one failed. Otherwise check the timer and the node exporter."
