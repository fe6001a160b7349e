# When each alert fires and when not: promtool test rules alerts.test.yaml
# In each test the instance or job that ends with "-ill" has the trouble, the others have a little less of it.

rule_files: [alerts.yaml]
evaluation_interval: 15s

tests:
  - name: quorum lost, node down
    interval: 15s
    input_series:
      - { series: 'up{job="chronik", instance="a"}', values: 0x40 }
      - { series: 'up{job="chronik", instance="b"}', values: 1x40 }
      - { series: 'up{job="chronik", instance="c"}', values: 1x40 }
      - { series: 'up{job="chronik-ill", instance="a"}', values: 0x40 }
      - { series: 'up{job="chronik-ill", instance="b"}', values: 1x19 0x20 }
      - { series: 'up{job="chronik-ill", instance="c"}', values: 1x40 }
      - { series: 'up{job="other", instance="a"}', values: 0x40 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 45s
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples:
          - { labels: '{alertname="ChronikNodeDown", job="chronik"}', value: 1 }
          - { labels: '{alertname="ChronikNodeDown", job="chronik-ill"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 8m
        exp_samples:
          - { labels: '{alertname="ChronikNodeDown", job="chronik"}', value: 1 }
          - { labels: '{alertname="ChronikNodeDown", job="chronik-ill"}', value: 2 }
          - { labels: '{alertname="ChronikQuorumLost", job="chronik-ill"}', value: 1 }
    alert_rule_test:
      - alertname: ChronikQuorumLost
        eval_time: 8m
        exp_alerts:
          - exp_labels: { job: chronik-ill, severity: critical }
            exp_annotations:
              summary: "chronik-ill: a majority of the nodes is down"
              description: Only 1 of the nodes respond, which is not a majority. Partitions without a majority of their replicas accept no records.
              runbook: docs/operations/alerts.md#chronikquorumlost

  - name: rollbacks
    interval: 15s
    input_series:
      - { series: 'chronik_rolled_back{job="chronik", instance="a"}', values: 0x12 }
      - { series: 'chronik_rolled_back{job="chronik", instance="b-ill"}', values: 1x12 }
      - { series: 'chronik_rollback_shortened_partitions{job="chronik", instance="a"}', values: 0x12 }
      - { series: 'chronik_rollback_shortened_partitions{job="chronik", instance="b-ill"}', values: 0x12 }
      - { series: 'chronik_diverged_peers{job="chronik", instance="a"}', values: 0x7 1 0x3 }
      - { series: 'chronik_diverged_peers{job="chronik", instance="b-ill"}', values: 1x12 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 2m
        exp_samples:
          - { labels: '{alertname="ChronikRolledBack", instance="b-ill"}', value: 1 }
          - { labels: '{alertname="ChronikNodesDiverged", instance="b-ill"}', value: 1 }

  - name: two replicas
    interval: 1m
    input_series:
      - { series: 'chronik_partitions_two_replicas{job="chronik", instance="a"}', values: 0x3 12x6 }
      # The controller moves from a to b.
      - { series: 'chronik_partitions_two_replicas{job="chronik-ill", instance="a"}', values: 12x3 0x6 }
      - { series: 'chronik_partitions_two_replicas{job="chronik-ill", instance="b"}', values: 0x3 12x6 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 7m
        exp_samples:
          - { labels: '{alertname="ChronikTwoReplicas", job="chronik-ill"}', value: 1 }

  - name: depends on one rack
    interval: 1m
    input_series:
      - { series: 'chronik_survives_rack_loss{job="chronik", instance="a", rack="only"}', values: 0x40 }
      # The controller moves from a to b, and one scrape finds none.
      - { series: 'chronik_survives_rack_loss{job="chronik-ill", instance="a", rack="x"}', values: 0x19 stale }
      - { series: 'chronik_survives_rack_loss{job="chronik-ill", instance="a", rack="y"}', values: 1x19 stale }
      - { series: 'chronik_survives_rack_loss{job="chronik-ill", instance="b", rack="x"}', values: _x21 0x19 }
      - { series: 'chronik_survives_rack_loss{job="chronik-ill", instance="b", rack="y"}', values: _x21 1x19 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="ChronikDependsOnOneRack", job="chronik-ill"}', value: 1 }

  - name: stuck reassignment, stuck removal
    interval: 1m
    input_series:
      # A long move that advances now and then.
      - { series: 'chronik_reassignment_stalled_seconds{job="chronik", instance="a"}', values: 0+60x10 0+60x10 }
      - { series: 'chronik_reassignment_stalled_seconds{job="chronik-ill", instance="a"}', values: 0+60x21 }
      - { series: 'chronik_nodes_leaving{job="chronik", instance="a"}', values: 1x21 }
      - { series: 'chronik_reassignments{job="chronik", instance="a"}', values: 5x21 }
      - { series: 'chronik_reassignments{job="chronik", instance="b"}', values: 0x21 }
      - { series: 'chronik_nodes_leaving{job="chronik-idle-ill", instance="a"}', values: 1x21 }
      - { series: 'chronik_reassignments{job="chronik-idle-ill", instance="a"}', values: 0x21 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 14m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ChronikReassignmentStuck", job="chronik-ill"}', value: 1 }
          - { labels: '{alertname="ChronikRemovalStuck", job="chronik-idle-ill"}', value: 1 }

  - name: no controller
    interval: 15s
    input_series:
      # One node that is cut off knows none; the others do.
      - { series: 'chronik_controller_id{job="chronik", instance="a"}', values: -1x40 }
      - { series: 'chronik_controller_id{job="chronik", instance="b"}', values: 2x40 }
      - { series: 'chronik_controller_id{job="chronik-ill", instance="a"}', values: -1x40 }
      - { series: 'chronik_controller_id{job="chronik-ill", instance="b"}', values: -1x40 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples:
          - labels: 'ALERTS{alertname="ChronikNoController", alertstate="firing", job="chronik-ill", severity="critical"}'
            value: 1

  - name: partitions offline, under the minimum, under-replicated
    interval: 15s
    input_series:
      # An election or a restart is no alarm.
      - { series: 'chronik_partitions_offline{job="chronik", instance="a"}', values: 0x10 7x2 0x40 }
      - { series: 'chronik_partitions_under_min_isr{job="chronik", instance="a"}', values: 0x10 7x2 0x40 }
      - { series: 'chronik_partitions_under_replicated{job="chronik", instance="a"}', values: 0x10 7x15 0x40 }
      - { series: 'chronik_partitions_offline{job="chronik-ill", instance="a"}', values: 0x10 7x60 }
      - { series: 'chronik_partitions_under_min_isr{job="chronik-ill", instance="a"}', values: 0x10 3x60 }
      - { series: 'chronik_partitions_under_replicated{job="chronik-ill", instance="a"}', values: 0x10 3x60 }
      - { series: 'chronik_partitions_under_replicated{job="chronik-ill", instance="b"}', values: 0x10 4x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples:
          - { labels: '{alertname="ChronikPartitionsOffline", job="chronik-ill"}', value: 1 }
          - { labels: '{alertname="ChronikUnderMinIsr", job="chronik-ill"}', value: 1 }
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ChronikPartitionsOffline", job="chronik-ill"}', value: 1 }
          - { labels: '{alertname="ChronikUnderMinIsr", job="chronik-ill"}', value: 1 }
          - { labels: '{alertname="ChronikUnderReplicated", job="chronik-ill"}', value: 1 }
    alert_rule_test:
      - alertname: ChronikUnderReplicated
        eval_time: 9m
        exp_alerts:
          - exp_labels: { job: chronik-ill, severity: warning }
            exp_annotations:
              summary: "chronik-ill: 7 partitions are under-replicated"
              description: For five minutes, 7 partitions have had a replica that is down or lagging. They are available, but tolerate fewer failures.
              runbook: docs/operations/alerts.md#chronikunderreplicated

  - name: not ready, a link down
    interval: 15s
    input_series:
      - { series: 'chronik_ready{job="chronik", instance="a"}', values: 0x15 1x60 }
      - { series: 'chronik_ready{job="chronik-ill", instance="a"}', values: 0x60 }
      # Where a node is down, that is the alert, not what the others see of it.
      - { series: 'up{job="chronik", instance="b"}', values: 0x60 }
      - { series: 'up{job="chronik", instance="a"}', values: 1x60 }
      - { series: 'up{job="chronik", instance="c"}', values: 1x60 }
      - { series: 'chronik_peer_up{job="chronik", instance="a", node="2"}', values: 0x60 }
      - { series: 'up{job="chronik-ill", instance="a"}', values: 1x60 }
      - { series: 'up{job="chronik-ill", instance="b"}', values: 1x60 }
      - { series: 'chronik_peer_up{job="chronik-ill", instance="a", node="2"}', values: 0x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 45s
        exp_samples: []
      - expr: count by (alertname, job, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ChronikNodeDown", job="chronik", instance="b"}', value: 1 }
          - { labels: '{alertname="ChronikNodeNotReady", job="chronik-ill", instance="a"}', value: 1 }
          - { labels: '{alertname="ChronikLinkDown", job="chronik-ill", instance="a"}', value: 1 }

  - name: the shards of a machine raise one alert
    interval: 1m
    input_series:
      - { series: 'chronik_shard_up{job="chronik", instance="a", shard="0"}', values: 1x10 }
      - { series: 'chronik_shard_up{job="chronik", instance="a", shard="2"}', values: 0x10 }
      - { series: 'chronik_shard_up{job="chronik", instance="a", shard="3"}', values: 0x10 }
      - { series: 'chronik_peer_up{job="chronik", instance="a", shard="0", node="3"}', values: 0x10 }
      - { series: 'chronik_storage_full{job="chronik", instance="a", shard="0"}', values: 1x10 }
      - { series: 'chronik_storage_full{job="chronik", instance="a", shard="1"}', values: 1x10 }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ChronikShardDown"}', value: 1 }
          - { labels: '{alertname="ChronikDiskFull"}', value: 1 }

  - name: a machine that cannot be reached is one alert
    interval: 1m
    input_series:
      - { series: 'chronik_peer_up{job="chronik", instance="a", shard="0", node="2"}', values: 0x10 }
      - { series: 'chronik_peer_up{job="chronik", instance="a", shard="0", node="5"}', values: 0x10 }
      - { series: 'chronik_peer_up{job="chronik", instance="a", shard="1", node="5"}', values: 0x10 }
      - { series: 'chronik_machine_unreachable_shards{job="chronik", instance="a", shard="0", machine="2"}', values: 2x10 }
      - { series: 'chronik_machine_unreachable_shards{job="chronik", instance="a", shard="1", machine="2"}', values: 1x10 }
      - { series: 'chronik_machine_unreachable_shards{job="chronik", instance="a", shard="0", machine="3"}', values: 0x10 }
    alert_rule_test:
      - alertname: ChronikLinkDown
        eval_time: 10m
        exp_alerts:
          - exp_labels: { job: chronik, instance: a, machine: "2", severity: warning }
            exp_annotations:
              summary: a cannot reach machine 2
              description: All nodes are up, but this one cannot reach the Raft port of 2 shards of machine 2.
              runbook: docs/operations/alerts.md#chroniklinkdown

  - name: leaders change again and again
    interval: 1m
    input_series:
      # A rolling restart: six changes.
      - { series: 'chronik_partition_epoch{job="chronik", instance="a", topic="t", partition="0"}', values: 1x30 1+1x6 7x30 }
      - { series: 'chronik_partition_epoch{job="chronik-ill", instance="a", topic="t", partition="0"}', values: 1x30 1+1x40 }
      - { series: 'chronik_partition_epoch{job="chronik-ill", instance="b", topic="t", partition="0"}', values: 1x30 1+1x40 }
      - { series: 'chronik_partition_epoch{job="chronik-ill", instance="a", topic="t", partition="1"}', values: 1x80 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 31m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 55m
        exp_samples:
          - labels: 'ALERTS{alertname="ChronikLeadershipFlapping", alertstate="firing", job="chronik-ill", severity="warning"}'
            value: 1

  - name: disk full, nearly full, filling
    interval: 5m
    input_series:
      - { series: 'chronik_storage_full{job="chronik", instance="a"}', values: 0x150 }
      - { series: 'chronik_storage_full{job="chronik", instance="full-ill"}', values: 0x100 1x50 }
      # 1,000 of 10,000 are a tenth.
      - { series: 'chronik_disk_size_bytes{job="chronik", instance="a"}', values: 10000x150 }
      - { series: 'chronik_disk_free_bytes{job="chronik", instance="a"}', values: 1001x150 }
      - { series: 'chronik_disk_size_bytes{job="chronik", instance="nearly-ill"}', values: 10000x150 }
      - { series: 'chronik_disk_free_bytes{job="chronik", instance="nearly-ill"}', values: 1001x100 999x50 }
      # Full in 33 hours at the end of the test, and in 12.
      - { series: 'chronik_disk_size_bytes{job="chronik", instance="slowly"}', values: 10000x150 }
      - { series: 'chronik_disk_free_bytes{job="chronik", instance="slowly"}', values: 5500-10x150 }
      - { series: 'chronik_disk_size_bytes{job="chronik", instance="filling-ill"}', values: 10000x150 }
      - { series: 'chronik_disk_free_bytes{job="chronik", instance="filling-ill"}', values: 4900x72 4900-20x78 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5h
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12h
        exp_samples:
          - { labels: '{alertname="ChronikDiskFull", instance="full-ill"}', value: 1 }
          - { labels: '{alertname="ChronikDiskNearlyFull", instance="nearly-ill"}', value: 1 }
          - { labels: '{alertname="ChronikDiskFilling", instance="filling-ill"}', value: 1 }
    alert_rule_test:
      - alertname: ChronikDiskNearlyFull
        eval_time: 12h
        exp_alerts:
          - exp_labels: { job: chronik, instance: nearly-ill, severity: critical }
            exp_annotations:
              summary: "nearly-ill: 9.99% of the disk is free"
              description: Less than 10% of the file system of the data directory is free.
              runbook: docs/operations/alerts.md#chronikdiskfull

  - name: the bucket takes nothing, or nothing can be deleted there
    interval: 5m
    input_series:
      # One outage of an hour is no alarm for deletions.
      - { series: 'chronik_remote_copy_stalled_seconds{job="chronik", instance="a"}', values: 0x12 0+300x5 0x60 }
      - { series: 'chronik_remote_delete_errors_total{job="chronik", instance="a"}', values: 0x12 0+5x12 60x60 }
      - { series: 'chronik_remote_copy_stalled_seconds{job="chronik", instance="copy-ill"}', values: 0x36 0+300x48 }
      - { series: 'chronik_remote_delete_errors_total{job="chronik", instance="delete-ill"}', values: 0x12 0+5x72 }
      - { series: 'chronik_remote_fenced{job="chronik", instance="a"}', values: 0x84 }
      - { series: 'chronik_remote_fenced{job="chronik", instance="fenced-ill"}', values: 0x40 1x44 }
      # The node uploads a missing object again.
      - { series: 'chronik_remote_damaged_partitions{job="chronik", instance="a"}', values: 0x34 1 0x48 }
      - { series: 'chronik_remote_damaged_partitions{job="chronik", instance="lost-ill"}', values: 0x40 1x44 }
      - { series: 'chronik_remote_unchecked_partitions{job="chronik", instance="a"}', values: 0x84 }
      - { series: 'chronik_remote_unchecked_partitions{job="chronik", instance="unchecked-ill"}', values: 0x40 3x44 }
      # A new copy begins, and is behind for some minutes.
      - { series: 'chronik_backup_behind_seconds{job="backup", instance="a"}', values: 5x34 120x1 5x48 }
      - { series: 'chronik_backup_behind_seconds{job="backup", instance="backup-ill"}', values: 5x36 90+300x48 }
      # A coordinator is offline for some minutes.
      - { series: 'chronik_backup_cut_age_seconds{job="backup", instance="a"}', values: 6x58 120x1 6x24 }
      - { series: 'chronik_backup_cut_age_seconds{job="backup", instance="cut-ill"}', values: 6x36 90+300x48 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 3h
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 5h
        exp_samples:
          - { labels: '{alertname="ChronikCopyStalled", instance="copy-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBucketFenced", instance="fenced-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBucketDamaged", instance="lost-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBucketNotChecked", instance="unchecked-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBucketNotCleaned", instance="delete-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBackupBehind", instance="backup-ill"}', value: 1 }
          - { labels: '{alertname="ChronikBackupCutStale", instance="cut-ill"}', value: 1 }

  - name: a backup process dies, never starts, or moves to another pod
    interval: 1m
    input_series:
      - { series: 'chronik_backup_behind_seconds{job="gone", instance="a"}', values: 5x10 stale }
      - { series: 'up{job="backup-unstarted", instance="a"}', values: 0x30 }
      - { series: 'chronik_backup_behind_seconds{job="backup-moved", instance="a"}', values: 5x10 stale }
      - { series: 'chronik_backup_behind_seconds{job="backup-moved", instance="b"}', values: _x14 5x16 }
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ChronikBackupDown", job="gone"}', value: 1 }
          - { labels: '{alertname="ChronikBackupDown", job="backup-unstarted"}', value: 1 }

  - name: slow sync, a disk that does not answer, a late event loop
    interval: 15s
    input_series:
      # Of 100 in each interval two took longer than 0.1 s, or none did.
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="a", le="0.1"}', values: 0+100x60 }
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="a", le="0.25"}', values: 0+100x60 }
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="a", le="+Inf"}', values: 0+100x60 }
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="sync-ill", le="0.1"}', values: 0+98x60 }
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="sync-ill", le="0.25"}', values: 0+100x60 }
      - { series: 'chronik_journal_sync_duration_seconds_bucket{job="chronik", instance="sync-ill", le="+Inf"}', values: 0+100x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="a", le="0.1"}', values: 0+300x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="a", le="0.25"}', values: 0+300x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="a", le="+Inf"}', values: 0+300x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="loop-ill", le="0.1"}', values: 0+290x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="loop-ill", le="0.25"}', values: 0+300x60 }
      - { series: 'chronik_event_loop_delay_seconds_bucket{job="chronik", instance="loop-ill", le="+Inf"}', values: 0+300x60 }
      - { series: 'chronik_journal_unsynced_seconds{job="chronik", instance="a"}', values: 0x20 6 0x40 }
      - { series: 'chronik_journal_unsynced_seconds{job="chronik", instance="stalled-ill"}', values: 0x40 1+15x20 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m45s
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ChronikSlowSync", instance="sync-ill"}', value: 1 }
          - { labels: '{alertname="ChronikDiskStalled", instance="stalled-ill"}', value: 1 }
          - { labels: '{alertname="ChronikEventLoopStalled", instance="loop-ill"}', value: 1 }

  - name: an unhealthy node
    interval: 15s
    input_series:
      - { series: 'chronik_unhealthy{job="chronik", instance="a", cause="pauses"}', values: 0x4 1 1 0x10 }
      - { series: 'chronik_unhealthy{job="chronik", instance="reads-ill", cause="pauses"}', values: 0x16 }
      - { series: 'chronik_unhealthy{job="chronik", instance="reads-ill", cause="disk-reads"}', values: 0x4 1x12 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 2m
        exp_samples: []
      - expr: count by (alertname, instance, cause) (ALERTS{alertstate="firing"})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="ChronikNodeUnhealthy", instance="reads-ill", cause="disk-reads"}', value: 1 }

  - name: damage, suspects
    interval: 1m
    input_series:
      - { series: 'chronik_damaged_logs{job="chronik", instance="a"}', values: 0x60 }
      - { series: 'chronik_damaged_logs{job="chronik", instance="damaged-ill"}', values: 0x10 2x5 0x50 }
      # Vouched for within minutes, as after most damage.
      - { series: 'chronik_suspect_replicas{job="chronik", instance="a"}', values: 5x5 0x60 }
      - { series: 'chronik_suspect_replicas{job="chronik", instance="suspect-ill"}', values: 5x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ChronikDamagedLogs", instance="damaged-ill"}', value: 1 }
          - { labels: '{alertname="ChronikSuspectReplicas", instance="suspect-ill"}', value: 1 }
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ChronikSuspectReplicas", instance="suspect-ill"}', value: 1 }

  - name: scrubs
    interval: 1m
    input_series:
      - { series: 'chronik_scrub_findings_total{job="chronik", instance="a", kind="segment"}', values: 0x60 }
      - { series: 'chronik_scrub_findings_total{job="chronik", instance="found-ill", kind="segment"}', values: 0x10 1x50 }
      # An old pass is no problem where scheduled scrubs are off.
      - { series: 'chronik_scrub_last_pass_age_seconds{job="chronik", instance="a"}', values: 9000x60 }
      - { series: 'chronik_scrub_interval_seconds{job="chronik", instance="a"}', values: 0x60 }
      - { series: 'chronik_scrub_last_pass_age_seconds{job="chronik", instance="overdue-ill"}', values: 3000+60x60 }
      - { series: 'chronik_scrub_interval_seconds{job="chronik", instance="overdue-ill"}', values: 3600x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 50m
        exp_samples:
          - { labels: '{alertname="ChronikScrubFoundDamage", instance="found-ill"}', value: 1 }
          - { labels: '{alertname="ChronikScrubOverdue", instance="overdue-ill"}', value: 1 }

  - name: compaction
    interval: 1m
    input_series:
      - { series: 'chronik_compaction_delay_seconds{job="chronik", instance="a"}', values: 0+60x40 0+60x40 }
      - { series: 'chronik_compaction_delay_seconds{job="chronik", instance="delayed-ill"}', values: 0+60x80 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 55m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 75m
        exp_samples:
          - { labels: '{alertname="ChronikCompactionDelayed", instance="delayed-ill"}', value: 1 }

  - name: consumer lag
    interval: 1m
    input_series:
      # Much, but steady; up and down; behind for a while, then catching up; and growing, while its coordinator changes.
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="steady", topic="t", partition="0"}', values: 900000x90 }
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="nightly", topic="t", partition="0"}', values: 0+5000x14 70000-5000x14 0+5000x14 70000-5000x14 0x30 }
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="few", topic="t", partition="0"}', values: 0+10x90 }
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="ill", topic="t", partition="0"}', values: 0+500x40 stale _x50 }
      - { series: 'chronik_group_lag_records{job="chronik", instance="b", group="ill", topic="t", partition="0"}', values: _x41 20500+500x50 }
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="ill", topic="t", partition="1"}', values: 100x90 }
      - { series: 'chronik_group_lag_seconds{job="chronik", instance="b", group="ill", topic="t"}', values: _x41 410+10x50 }
      # Healthy, with a commit every minute. Two restarts move the commits further ahead of the scrapes.
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="shifted", topic="t", partition="0"}', values: 0x39 stale 6000x4 stale 19000 8000x43 }
      - { series: 'chronik_group_lag_seconds{job="chronik", instance="a", group="shifted", topic="t"}', values: 0x39 stale 30x4 stale 80 40x43 }
      # Growing, but its leader knows only that the oldest record has waited at least a short time.
      - { series: 'chronik_group_lag_records{job="chronik", instance="a", group="inexact-ill", topic="t", partition="0"}', values: 0+500x90 }
      - { series: 'chronik_group_lag_seconds{job="chronik", instance="a", group="inexact-ill", topic="t"}', values: 30x90 }
      - { series: 'chronik_group_lag_is_lower_bound{job="chronik", instance="a", group="inexact-ill", topic="t"}', values: 1x90 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: ALERTS{alertstate="firing"}
        eval_time: 60m
        exp_samples:
          - labels: 'ALERTS{alertname="ChronikConsumerLagGrowing", alertstate="firing", job="chronik", group="ill", topic="t", severity="warning"}'
            value: 1
          - labels: 'ALERTS{alertname="ChronikConsumerLagGrowing", alertstate="firing", job="chronik", group="inexact-ill", topic="t", severity="warning"}'
            value: 1

  - name: the status of groups
    interval: 1m
    input_series:
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", status="stuck"}', values: 1x30 }
      - { series: 'chronik_group_status{job="chronik", group="down", topic="t", status="stopped"}', values: 1x30 }
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", status="behind"}', values: 1x30 }
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", cause="rebalancing"}', values: 1x30 }
      - { series: 'chronik_group_retention_left_seconds{job="chronik", group="ill", topic="t"}', values: 1x30 }
      - { series: 'chronik_group_missed_records{job="chronik", group="ill", topic="t"}', values: 1x30 }
      - { series: 'chronik_group_skipped_records{job="chronik", group="ill", topic="t", by="auto.offset.reset"}', values: 1x30 }
      - { series: 'chronik_group_skipped_records{job="chronik", group="reset", topic="t", by="reset"}', values: 1x30 }
      - { series: 'chronik_group_members{job="chronik", group="down"}', values: 1 0x30 }
      - { series: 'chronik_group_status{job="chronik", group="abandoned", topic="t", status="stopped"}', values: 1x30 }
      - { series: 'chronik_group_status{job="chronik", group="moved", topic="t", status="unknown", cause="failover"}', values: 1x30 }
    promql_expr_test:
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ChronikConsumerStuck", group="ill"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerStopped", group="down"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerBehind", group="ill"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerRebalancing", group="ill"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerNearRetention", group="ill"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerMissedRecords", group="ill"}', value: 1 }
          - { labels: '{alertname="ChronikConsumerSkippedRecords", group="ill"}', value: 1 }

  - name: a stuck consumer leaves its group, its coordinator restarts, and it recovers
    interval: 1m
    input_series:
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", status="stuck"}', values: 1x3 stale }
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", status="stopped"}', values: _x4 1x3 stale _x2 1x8 stale }
      - { series: 'chronik_group_status{job="chronik", group="ill", topic="t", status="ok"}', values: _x20 1x5 }
    promql_expr_test:
      - expr: count by (alertname) (count_over_time(ALERTS{alertstate="firing"}[20m:1m]) == 15)
        eval_time: 22m
        exp_samples:
          - { labels: '{alertname="ChronikConsumerStuck"}', value: 1 }

  - name: open transactions
    interval: 1m
    input_series:
      # Transactions of four minutes, one after the other; and one that stays open until it times out after 15 minutes.
      - { series: 'chronik_partitions_oldest_transaction_age_seconds{job="chronik", instance="a"}', values: 0+60x4 0+60x4 0+60x4 0+60x4 0 }
      - { series: 'chronik_partitions_oldest_transaction_age_seconds{job="chronik", instance="open-ill"}', values: 0+60x15 0x5 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples:
          - { labels: '{alertname="ChronikTransactionOpenTooLong", instance="open-ill"}', value: 1 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 17m
        exp_samples: []

  - name: queues that discard records
    interval: 1m
    input_series:
      # Every failure has a dead letter; old losses, whose coordinator moves; old losses, reset to zero.
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="a", group="lettered", topic="t", partition="0"}', values: 0+5x60 }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="a", group="lettered", topic="t", partition="0"}', values: 0+5x60 }
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="a", group="moved", topic="t", partition="0"}', values: 7x30 stale }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="a", group="moved", topic="t", partition="0"}', values: 0x30 stale }
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="b", group="moved", topic="t", partition="0"}', values: _x31 7x30 }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="b", group="moved", topic="t", partition="0"}', values: _x31 0x30 }
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="a", group="reset", topic="t", partition="0"}', values: 7x30 0x30 }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="a", group="reset", topic="t", partition="0"}', values: 0x60 }
      # One record is lost at minute 30; and a new queue has lost records by its first scrape.
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="a", group="one-ill", topic="t", partition="0"}', values: 7x29 8x30 }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="a", group="one-ill", topic="t", partition="0"}', values: 2x60 }
      - { series: 'chronik_share_archived_records_total{job="chronik", instance="a", group="new-ill", topic="t", partition="0"}', values: _x30 3x30 }
      - { series: 'chronik_share_dead_lettered_records_total{job="chronik", instance="a", group="new-ill", topic="t", partition="0"}', values: _x30 0x30 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 29m
        exp_samples: []
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 35m
        exp_samples:
          - { labels: '{alertname="ChronikQueueDiscardsRecords", group="one-ill"}', value: 1 }
          - { labels: '{alertname="ChronikQueueDiscardsRecords", group="new-ill"}', value: 1 }
      - expr: ALERTS{alertstate="firing"}
        eval_time: 50m
        exp_samples: []

  - name: queues that grow or are stuck
    interval: 1m
    input_series:
      - { series: 'chronik_share_lag_records{job="chronik", instance="a", group="steady", topic="t", partition="0"}', values: 900000x60 }
      - { series: 'chronik_share_lag_records{job="chronik", instance="a", group="growing-ill", topic="t", partition="0"}', values: 0+500x60 }
      - { series: 'chronik_share_awaiting_dead_letter_records{job="chronik", instance="a", group="brief", topic="t", partition="0"}', values: 0x45 4x5 0 4x10 }
      - { series: 'chronik_share_awaiting_dead_letter_records{job="chronik", instance="a", group="stuck-ill", topic="t", partition="0"}', values: 0x45 4x15 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname, group) (ALERTS{alertstate="firing"})
        eval_time: 60m
        exp_samples:
          - { labels: '{alertname="ChronikQueueLagGrowing", group="growing-ill"}', value: 1 }
          - { labels: '{alertname="ChronikDeadLettersStuck", group="stuck-ill"}', value: 1 }

  - name: overdue schedules
    interval: 1m
    input_series:
      - { series: 'chronik_schedule_overdue_seconds{job="chronik", instance="a", topic="brief"}', values: 0x10 90x3 0x20 }
      - { series: 'chronik_schedule_overdue_seconds{job="chronik", instance="a", topic="busy"}', values: 2x30 }
      - { series: 'chronik_schedule_overdue_seconds{job="chronik", instance="a", topic="late-ill"}', values: 0x10 60+60x20 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 15m
        exp_samples: []
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ChronikSchedulesOverdue", topic="late-ill"}', value: 1 }

  - name: clients wait or are refused
    interval: 1m
    input_series:
      - { series: 'chronik_throttled_seconds_total{job="chronik", instance="a", listener="PLAINTEXT"}', values: 0+6x60 }
      - { series: 'chronik_throttled_seconds_total{job="chronik", instance="throttled-ill", listener="PLAINTEXT"}', values: 0+30x60 }
      - { series: 'chronik_connections_refused_total{job="chronik", instance="a", listener="PLAINTEXT"}', values: 5x60 }
      - { series: 'chronik_connections_refused_total{job="chronik", instance="refused-ill", listener="PLAINTEXT"}', values: 5+1x60 }
      - { series: 'chronik_certificate_left_seconds{job="chronik", instance="a", listener="SSL"}', values: 1300000-60x60 }
      - { series: 'chronik_certificate_left_seconds{job="chronik", instance="expires-ill", listener="SSL"}', values: 1210000-60x60 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 5m
        exp_samples: []
      - expr: count by (alertname, instance, listener) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - { labels: '{alertname="ChronikThrottling", instance="throttled-ill", listener="PLAINTEXT"}', value: 1 }
          - { labels: '{alertname="ChronikConnectionsRefused", instance="refused-ill", listener="PLAINTEXT"}', value: 1 }
          - { labels: '{alertname="ChronikCertificateExpires", instance="expires-ill", listener="SSL"}', value: 1 }

  - name: webhooks
    interval: 1m
    input_series:
      - { series: 'chronik_webhook_refusals_total{job="chronik", instance="a", reason="content"}', values: 5x20 }
      - { series: 'chronik_webhook_refusals_total{job="chronik", instance="once-ill", reason="content"}', values: 0x5 1x14 }
      - { series: 'chronik_webhook_refusals_total{job="chronik", instance="probed", reason="unverified"}', values: 0x5 1x14 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ChronikWebhooksRefused", instance="once-ill"}', value: 1 }
          - { labels: '{alertname="ChronikWebhooksUnverified", instance="probed"}', value: 1 }

  - name: pushes
    interval: 1m
    input_series:
      - { series: 'chronik_push_state{job="push", instance="a", endpoint="well", state="delivering"}', values: 1x20 }
      - { series: 'chronik_push_state{job="push", instance="b", endpoint="well", state="delivering"}', values: 0x20 }
      - { series: 'chronik_push_state{job="push", instance="a", endpoint="ill", state="delivering"}', values: 0x20 }
      - { series: 'chronik_push_file_invalid{job="push", instance="a"}', values: 0x20 }
      - { series: 'chronik_push_file_invalid{job="push", instance="b"}', values: 1x20 }
    promql_expr_test:
      - expr: count by (alertname, endpoint, instance) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="ChronikPushFailing", endpoint="ill"}', value: 1 }
          - { labels: '{alertname="ChronikPushFileInvalid", instance="b"}', value: 1 }

  - name: client state
    interval: 1m
    input_series:
      - { series: 'chronik_state_fill_ratio{job="chronik", instance="a", state="offsets"}', values: 0.69x20 }
      - { series: 'chronik_state_fill_ratio{job="chronik", instance="state-ill", state="offsets"}', values: 0.71x20 }
      - { series: 'chronik_groups_refused_total{job="chronik", instance="a"}', values: 5x20 }
      - { series: 'chronik_groups_refused_total{job="chronik", instance="groups-ill"}', values: 5+1x20 }
      - { series: 'chronik_producer_ids_throttled_total{job="chronik", instance="a"}', values: 5x20 }
      - { series: 'chronik_producers_evicted_total{job="chronik", instance="a"}', values: 0x20 }
      - { series: 'chronik_producer_ids_throttled_total{job="chronik", instance="evicting-ill"}', values: 0x20 }
      - { series: 'chronik_producers_evicted_total{job="chronik", instance="evicting-ill"}', values: 0+1x20 }
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - { labels: '{alertname="ChronikStateNearLimit", instance="state-ill"}', value: 1 }
          - { labels: '{alertname="ChronikGroupsRefused", instance="groups-ill"}', value: 1 }
          - { labels: '{alertname="ChronikProducerStateFull", instance="evicting-ill"}', value: 1 }

  - name: cluster links
    interval: 1m
    input_series:
      - { series: 'chronik_link_up{job="well"}', values: 1x20 }
      - { series: 'chronik_link_lag_seconds{job="well"}', values: 59x20 }
      - { series: 'chronik_link_up{job="down"}', values: 0x20 }
      - { series: 'chronik_link_lag_seconds{job="down"}', values: 900x20 }
      - { series: 'chronik_link_up{job="slow"}', values: 1x20 }
      - { series: 'chronik_link_lag_seconds{job="slow"}', values: 61x20 }
      - { series: 'chronik_link_skipped_topics{job="well"}', values: 0x20 }
      - { series: 'chronik_link_skipped_topics{job="topics"}', values: 1x20 }
      - { series: 'chronik_link_metadata_failing{job="acls"}', values: 1x20 }
      - { series: 'chronik_link_problems{job="well", kind="acl", severity="warning"}', values: 1x20 }
      - { series: 'chronik_link_problems{job="groups", kind="group", severity="error"}', values: 3x20 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 15m
        exp_samples:
          - { labels: '{alertname="ChronikClusterLinkDown", job="down"}', value: 1 }
          - { labels: '{alertname="ChronikClusterLinkBehind", job="slow"}', value: 1 }
          - { labels: '{alertname="ChronikClusterLinkIncomplete", job="topics"}', value: 1 }
          - { labels: '{alertname="ChronikClusterLinkIncomplete", job="acls"}', value: 1 }
          - { labels: '{alertname="ChronikClusterLinkIncomplete", job="groups"}', value: 1 }

  - name: Iceberg tables
    interval: 1m
    input_series:
      - { series: 'chronik_iceberg_table_stopped{topic="well"}', values: 0x20 }
      - { series: 'chronik_iceberg_table_blocked{topic="well"}', values: 0x20 }
      - { series: 'chronik_iceberg_table_unattended{topic="well"}', values: 1x3 0x17 }
      - { series: 'chronik_iceberg_hold_used_ratio{topic="well"}', values: 0.2x20 }
      - { series: 'chronik_iceberg_table_stopped{topic="stalled"}', values: 0x5 1x15 }
      - { series: 'chronik_iceberg_table_blocked{topic="stalled"}', values: 1x5 0x15 }
      - { series: 'chronik_iceberg_table_unattended{topic="stalled"}', values: 0x20 }
      - { series: 'chronik_iceberg_hold_used_ratio{topic="behind"}', values: 0.3x20 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, topic) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - { labels: '{alertname="ChronikIcebergTableStalled", topic="stalled"}', value: 1 }
          - { labels: '{alertname="ChronikIcebergHoldRunningOut", topic="behind"}', value: 1 }

  - name: descriptors, memory, restarts
    interval: 1m
    input_series:
      - { series: 'process_max_fds{job="chronik", instance="a"}', values: 1000x60 }
      - { series: 'process_open_fds{job="chronik", instance="a"}', values: 790x60 }
      - { series: 'process_max_fds{job="chronik", instance="fds-ill"}', values: 1000x60 }
      - { series: 'process_open_fds{job="chronik", instance="fds-ill"}', values: 810x60 }
      - { series: 'process_resident_memory_bytes{job="chronik", instance="a"}', values: 900000000x60 }
      - { series: 'process_resident_memory_bytes{job="other", instance="a"}', values: 3000000000x60 }
      - { series: 'process_resident_memory_bytes{job="chronik", instance="memory-ill"}', values: 3000000000x60 }
      - { series: 'chronik_memory_budget_bytes{job="chronik", instance="a"}', values: 1100000000x60 }
      - { series: 'chronik_memory_budget_bytes{job="chronik", instance="memory-ill"}', values: 3200000000x60 }
      - { series: 'process_start_time_seconds{job="chronik", instance="a"}', values: 1x10 2x50 }
      - { series: 'process_start_time_seconds{job="chronik", instance="restarts-ill"}', values: 1x10 2x5 3x5 4x40 }
    promql_expr_test:
      - expr: ALERTS{alertstate="firing"}
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="ChronikDescriptorsLow", instance="fds-ill"}', value: 1 }
          - { labels: '{alertname="ChronikMemoryHigh", instance="memory-ill"}', value: 1 }
          - { labels: '{alertname="ChronikRestarting", instance="restarts-ill"}', value: 1 }
