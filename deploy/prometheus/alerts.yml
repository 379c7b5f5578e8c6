# Alert rules for Prometheus. They take each job for one cluster: servers, or an application with OpenTelemetry.
# Each named database has alerts of its own, with the label "database".
# HarmonyDBBackupTooOld assumes the default harmony.backup.interval of 1h.
groups:
  - name: harmonydb
    rules:
      - alert: HarmonyDBMemberDown
        expr: max by (job, database) (harmonydb_cluster_members_down) > 0
        for: 3m
        labels: { severity: warning }
        annotations:
          summary: >-
            The leader of {{ $labels.job }}{{ with $labels.database }}/{{ . }}{{ end }} has lost
            {{ $value }} of its members.
          description: harmony status --cluster names them.

      - alert: HarmonyDBNoLeader
        expr: harmonydb_raft_has_leader == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} knows no leader."
          description: It serves no writes. Check the other members and the network.

      # The second part is for a job with another name, or whose metrics are pushed. It fires for up to six hours.
      - alert: HarmonyDBClusterUnreachable
        expr: |
          max by (job) (up{job=~".*harmony.*"}) == 0
          or (count by (job, database) (last_over_time(harmonydb_raft_has_leader[6h]))
            unless on (job, database) harmonydb_raft_has_leader)
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "No member of {{ $labels.job }}{{ with $labels.database }}/{{ . }}{{ end }} reports metrics."
          description: Check that the nodes are running.

      - alert: HarmonyDBFrequentLeaderChanges
        expr: max by (job, database) (increase(harmonydb_raft_leader_changes_total[15m])) > 4
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The leader of {{ $labels.job }}{{ with $labels.database }}/{{ . }}{{ end }} changes often."
          description: Look for a slow disk, a slow network or a lack of CPU.

      - alert: HarmonyDBSlowFlushes
        expr: histogram_quantile(0.99, rate(harmonydb_log_flush_duration_seconds_bucket[5m])) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "Log flushes on {{ $labels.instance }} take over 250 ms at p99."
          description: Check what else uses the disk.

      - alert: HarmonyDBApplyBacklog
        expr: harmonydb_raft_proposals_committed - harmonydb_raft_proposals_applied > 2500
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is slow to apply committed entries."
          description: At harmony.raft.max-unapplied-entries a leader rejects writes.

      - alert: HarmonyDBDiskFull
        expr: |
          increase(harmonydb_disk_full_total[10m]) > 0
          or (harmonydb_disk_full_total > 0 unless harmonydb_disk_full_total offset 10m)
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} was found full."
          description: Free space; harmony alarm list shows whether it still is.

      - alert: HarmonyDBNoSpace
        expr: harmonydb_alarm_nospace == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees a NOSPACE alarm, so writes may be refused."
          description: A disk or a quota is full. harmony alarm list names the member; see docs/operate/capacity.md.

      - alert: HarmonyDBCorruptAlarm
        expr: harmonydb_alarm_corrupt == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} sees a CORRUPT alarm."
          description: harmony alarm list names the member; see docs/operate/recovery.md.

      - alert: HarmonyDBStoreDamaged
        expr: harmonydb_store_damaged == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has a damaged store that is not repaired yet."
          description: harmony status of that member has the next step; see docs/operate/recovery.md.

      - alert: HarmonyDBScrubOverdue
        expr: harmonydb_store_scrub_age_seconds / harmonydb_store_scrub_interval_seconds > 2
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has not finished a scrub of its store in two scan intervals."
          description: Its disk may be too slow for harmony.hash-check.scan-interval; see docs/operate/recovery.md.

      - alert: HarmonyDBDiskNearlyFull
        expr: harmonydb_disk_free_bytes < 0.15 * harmonydb_store_size_bytes or harmonydb_disk_free_bytes < 32 * 2^20
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The volume of {{ $labels.instance }} has little space left."
          description: Compact and defragment, or add space.

      - alert: HarmonyDBQuotaNearlyReached
        expr: harmonydb_store_size_in_use_bytes / harmonydb_store_quota_bytes > 0.85
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses over 85 % of its quota."
          description: Compact, delete keys, or raise harmony.store.quota-bytes.

      - alert: HarmonyDBFilesQuarantined
        expr: harmonydb_damage_quarantined_total > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has quarantined corrupt files since it started."
          description: Check its disk and memory; see docs/operate/recovery.md.

      # Lower the threshold if certificates are renewed later than a week before their end.
      - alert: HarmonyDBPeerCertificateExpires
        expr: harmonydb_peer_certificate_remaining_seconds < 7 * 86400
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "The certificate of {{ $labels.subject }} on {{ $labels.instance }} has less than a week left."
          description: New connections with peers fail once it has expired. Replace it; see docs/operate/security.md.

      - alert: HarmonyDBBackupTooOld
        expr: min by (job, database) (harmonydb_backup_age_seconds) > 2 * 3600
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: >-
            No member of {{ $labels.job }}{{ with $labels.database }}/{{ . }}{{ end }} has a backup from
            the last two hours.
          description: The log says why backups fail.

      - alert: HarmonyDBBackupsFailing
        expr: increase(harmonydb_backup_failures_total[10m]) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Backups on {{ $labels.instance }} keep failing."
          description: Its log says why.

      # An idle cluster's age reaches about 70 s.
      - alert: HarmonyDBArchiveTooOld
        expr: min by (job, database) (harmonydb_archive_age_seconds) > 180
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: >-
            The archive of {{ $labels.job }}{{ with $labels.database }}/{{ . }}{{ end }} has no restorable point
            from the last five minutes.
          description: Later writes would be lost with the volumes. The leader's /health and log say why.

      - alert: HarmonyDBArchiveDegraded
        expr: harmonydb_archive_degraded > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "The archive needs attention on {{ $labels.instance }}."
          description: Its /health says why; see docs/operate/backups.md.

      - alert: HarmonyDBProjectionLags
        expr: max by (job, database, projection, version) (harmonydb_projection_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The projection {{ $labels.projection }}, version {{ $labels.version }}, is over a minute behind."
          description: harmony projections list shows its owner and errors. A rebuild lags until it has caught up.

      - alert: HarmonyDBDeletedEventsHeld
        expr: max by (job, database, projection, version) (harmonydb_store_held_bytes) > 8 * 1024 * 1024
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "Version {{ $labels.version }} of the projection {{ $labels.projection }} keeps deleted events."
          description: harmony projections list shows why it is behind. Let it catch up, or drop it if it is retired.

      - alert: HarmonyDBJobGivenUp
        expr: max by (job, database, job_name) (harmonydb_job_given_up unless harmonydb_job_paused == 1) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The job {{ $labels.job_name }} gave up a run, and has not succeeded since."
          description: harmony jobs history shows its errors, and harmony jobs run starts it again.

      - alert: HarmonyDBJobOverdue
        expr: max by (job, database, job_name) (harmonydb_job_overdue) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The job {{ $labels.job_name }} is overdue."
          description: Its run hangs, or no node takes it; see harmony jobs list. Pause a job that you have removed.

      - alert: HarmonyDBQueueBacklog
        expr: max by (job, database, queue) (harmonydb_queue_due_age_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Items of the queue {{ $labels.queue }} wait for over five minutes."
          description: Check that its workers run, or raise their MaxConcurrency.

      - alert: HarmonyDBDeadLetters
        expr: max by (job, database, queue) (harmonydb_queue_dead_letters) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "The queue {{ $labels.queue }} has {{ $value }} dead letters."
          description: harmony collections get NAME --dead shows their errors. Requeue or discard them.

      # Retries and delays end by themselves, so they count only if much waits.
      - alert: HarmonyDBKeysHeld
        expr: >-
          max by (job, database, queue, reason)
          (harmonydb_queue_held_items{reason="dead_letter"} > 0 or harmonydb_queue_held_items > 1000)
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} items of the queue {{ $labels.queue }} wait behind held keys ({{ $labels.reason }})."
          description: harmony collections held NAME shows the keys and their errors. Requeue or discard dead letters.
