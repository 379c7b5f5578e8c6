# promtool test rules: no alert fires for a healthy member, and each one does for a member with every problem.
rule_files: [alerts.yml]
tests:
  - interval: 1m
    input_series:
      - { series: 'harmonydb_cluster_members_down{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_raft_has_leader{job="harmony"}', values: 1x30 }
      - { series: 'up{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_raft_leader_changes_total{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="0.128"}', values: 0+9x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="0.512"}', values: 0+9x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="+Inf"}', values: 0+9x30 }
      - { series: 'harmonydb_raft_proposals_committed{job="harmony"}', values: 9000x30 }
      - { series: 'harmonydb_raft_proposals_applied{job="harmony"}', values: 8990x30 }
      - { series: 'harmonydb_disk_full_total{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_alarm_nospace{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_alarm_corrupt{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_store_scrub_age_seconds{job="harmony"}', values: 100000+60x30 }
      - { series: 'harmonydb_store_damaged{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_store_scrub_interval_seconds{job="harmony"}', values: 86400x30 }
      - { series: 'harmonydb_disk_free_bytes{job="harmony"}', values: 500000000x30 }
      - { series: 'harmonydb_store_size_bytes{job="harmony"}', values: 1000000000x30 }
      - { series: 'harmonydb_store_size_in_use_bytes{job="harmony"}', values: 10x30 }
      - { series: 'harmonydb_store_quota_bytes{job="harmony"}', values: 100x30 }
      - { series: 'harmonydb_damage_quarantined_total{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_peer_certificate_remaining_seconds{job="harmony"}', values: 2592000x30 }
      - { series: 'harmonydb_backup_age_seconds{job="harmony"}', values: 0+60x30 }
      - { series: 'harmonydb_backup_failures_total{job="harmony"}', values: 3x30 }
      - { series: 'harmonydb_archive_age_seconds{job="harmony"}', values: 75x30 }
      - { series: 'harmonydb_archive_age_seconds{job="harmony",node="cut-off"}', values: 0+60x30 }
      - { series: 'harmonydb_archive_degraded{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_projection_lag_seconds{job="harmony",projection="a",version="1"}', values: 2x30 }
      - { series: 'harmonydb_job_given_up{job="harmony",job_name="a"}', values: 0x30 }
      - { series: 'harmonydb_job_overdue{job="harmony",job_name="a"}', values: 0x30 }
      - { series: 'harmonydb_queue_due_age_seconds{job="harmony",queue="a"}', values: 20x30 }
      - { series: 'harmonydb_queue_dead_letters{job="harmony",queue="a"}', values: 0x30 }
      - { series: 'harmonydb_job_given_up{job="harmony",job_name="b"}', values: 1x30 }
      - { series: 'harmonydb_job_paused{job="harmony",job_name="b"}', values: 1x30 }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 28m, exp_samples: [] }

  - interval: 1m
    input_series:
      - { series: 'harmonydb_cluster_members_down{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_raft_has_leader{job="harmony"}', values: 0x30 }
      - { series: 'up{job="harmony"}', values: 0x30 }
      - { series: 'harmonydb_raft_leader_changes_total{job="harmony"}', values: 0+1x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="0.128"}', values: 0x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="0.512"}', values: 0+9x30 }
      - { series: 'harmonydb_log_flush_duration_seconds_bucket{job="harmony",le="+Inf"}', values: 0+9x30 }
      - { series: 'harmonydb_raft_proposals_committed{job="harmony"}', values: 9000x30 }
      - { series: 'harmonydb_raft_proposals_applied{job="harmony"}', values: 10x30 }
      - { series: 'harmonydb_disk_full_total{job="harmony"}', values: _x25 1x4 }
      - { series: 'harmonydb_alarm_nospace{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_alarm_corrupt{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_store_scrub_age_seconds{job="harmony"}', values: 200000+60x30 }
      - { series: 'harmonydb_store_damaged{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_store_scrub_interval_seconds{job="harmony"}', values: 86400x30 }
      - { series: 'harmonydb_disk_free_bytes{job="harmony"}', values: 100000000x30 }
      - { series: 'harmonydb_store_size_bytes{job="harmony"}', values: 1000000000x30 }
      - { series: 'harmonydb_store_size_in_use_bytes{job="harmony"}', values: 90x30 }
      - { series: 'harmonydb_store_quota_bytes{job="harmony"}', values: 100x30 }
      - { series: 'harmonydb_damage_quarantined_total{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_peer_certificate_remaining_seconds{job="harmony"}', values: 86400x30 }
      - { series: 'harmonydb_backup_age_seconds{job="harmony"}', values: 7200+60x30 }
      - { series: 'harmonydb_backup_failures_total{job="harmony"}', values: 0+1x30 }
      - { series: 'harmonydb_archive_age_seconds{job="harmony"}', values: 0+60x30 }
      - { series: 'harmonydb_archive_degraded{job="harmony"}', values: 1x30 }
      - { series: 'harmonydb_projection_lag_seconds{job="harmony",projection="a",version="1"}', values: 0+60x30 }
      - { series: 'harmonydb_store_held_bytes{job="harmony",projection="a",version="1"}', values: 9000000x30 }
      - { series: 'harmonydb_job_given_up{job="harmony",job_name="a"}', values: 1x30 }
      - { series: 'harmonydb_job_overdue{job="harmony",job_name="a"}', values: 1x30 }
      - { series: 'harmonydb_queue_due_age_seconds{job="harmony",queue="a"}', values: 0+60x30 }
      - { series: 'harmonydb_queue_dead_letters{job="harmony",queue="a"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="HarmonyDBMemberDown"}', value: 1 }
          - { labels: '{alertname="HarmonyDBNoLeader"}', value: 1 }
          - { labels: '{alertname="HarmonyDBClusterUnreachable"}', value: 1 }
          - { labels: '{alertname="HarmonyDBFrequentLeaderChanges"}', value: 1 }
          - { labels: '{alertname="HarmonyDBSlowFlushes"}', value: 1 }
          - { labels: '{alertname="HarmonyDBApplyBacklog"}', value: 1 }
          - { labels: '{alertname="HarmonyDBDiskFull"}', value: 1 }
          - { labels: '{alertname="HarmonyDBNoSpace"}', value: 1 }
          - { labels: '{alertname="HarmonyDBCorruptAlarm"}', value: 1 }
          - { labels: '{alertname="HarmonyDBScrubOverdue"}', value: 1 }
          - { labels: '{alertname="HarmonyDBStoreDamaged"}', value: 1 }
          - { labels: '{alertname="HarmonyDBDiskNearlyFull"}', value: 1 }
          - { labels: '{alertname="HarmonyDBQuotaNearlyReached"}', value: 1 }
          - { labels: '{alertname="HarmonyDBFilesQuarantined"}', value: 1 }
          - { labels: '{alertname="HarmonyDBPeerCertificateExpires"}', value: 1 }
          - { labels: '{alertname="HarmonyDBBackupTooOld"}', value: 1 }
          - { labels: '{alertname="HarmonyDBBackupsFailing"}', value: 1 }
          - { labels: '{alertname="HarmonyDBArchiveTooOld"}', value: 1 }
          - { labels: '{alertname="HarmonyDBArchiveDegraded"}', value: 1 }
          - { labels: '{alertname="HarmonyDBProjectionLags"}', value: 1 }
          - { labels: '{alertname="HarmonyDBDeletedEventsHeld"}', value: 1 }
          - { labels: '{alertname="HarmonyDBJobGivenUp"}', value: 1 }
          - { labels: '{alertname="HarmonyDBJobOverdue"}', value: 1 }
          - { labels: '{alertname="HarmonyDBQueueBacklog"}', value: 1 }
          - { labels: '{alertname="HarmonyDBDeadLetters"}', value: 1 }

  # Applications without the series "up": one has replaced a pod, and the other has stopped.
  - interval: 1m
    input_series:
      - { series: 'harmonydb_raft_has_leader{job="replaced",instance="old"}', values: 1x10 }
      - { series: 'harmonydb_raft_has_leader{job="replaced",instance="new"}', values: _x10 1x20 }
      - { series: 'harmonydb_raft_has_leader{job="stopped"}', values: 1x10 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="HarmonyDBClusterUnreachable",job="stopped"}', value: 1 }

  # A healthy database hides nothing about another in the same job.
  - interval: 1m
    input_series:
      - { series: 'harmonydb_backup_age_seconds{job="shop"}', values: 60x30 }
      - { series: 'harmonydb_backup_age_seconds{job="shop",database="billing"}', values: 9000x30 }
      - { series: 'harmonydb_raft_has_leader{job="shop"}', values: 1x30 }
      - { series: 'harmonydb_raft_has_leader{job="shop",database="billing"}', values: 1x10 }
    promql_expr_test:
      - expr: count by (alertname, database) (ALERTS{alertstate="firing"})
        eval_time: 25m
        exp_samples:
          - { labels: '{alertname="HarmonyDBBackupTooOld",database="billing"}', value: 1 }
          - { labels: '{alertname="HarmonyDBClusterUnreachable",database="billing"}', value: 1 }

  # One item behind a dead letter is too many. Behind a retry or a delay, a few are normal.
  - interval: 1m
    input_series:
      - { series: 'harmonydb_queue_held_items{queue="a",reason="dead_letter",instance="1"}', values: 1x30 }
      - { series: 'harmonydb_queue_held_items{queue="a",reason="dead_letter",instance="2"}', values: 1x30 }
      - { series: 'harmonydb_queue_held_items{queue="a",reason="retry"}', values: 50x30 }
      - { series: 'harmonydb_queue_held_items{queue="b",reason="dead_letter"}', values: 0x30 }
      - { series: 'harmonydb_queue_held_items{queue="b",reason="retry"}', values: 2000x30 }
      - { series: 'harmonydb_queue_held_items{queue="b",reason="delay"}', values: 0x25 2000x5 }
    promql_expr_test:
      - expr: count by (alertname, queue, reason) (ALERTS{alertstate="firing"})
        eval_time: 28m
        exp_samples:
          - { labels: '{alertname="HarmonyDBKeysHeld",queue="a",reason="dead_letter"}', value: 1 }
          - { labels: '{alertname="HarmonyDBKeysHeld",queue="b",reason="retry"}', value: 1 }
