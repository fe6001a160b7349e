# Alert rules for Prometheus. Load them with `rule_files`; what each means and what to do is in docs/operations/alerts.md, under the name
# that `runbook` gives. Each cluster is a job of its own whose name begins with "chronik". Severity `critical`: clients are
# refused or soon will be, or records are in danger; `warning`: act today.
# alerts.test.yaml beside this file shows when each of them fires: promtool test rules alerts.test.yaml

groups:
  - name: chronik-cluster
    rules:
      - alert: ChronikQuorumLost
        expr: sum by (job) (up{job=~"chronik.*"}) <= count by (job) (up{job=~"chronik.*"}) / 2
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: a majority of the nodes is down"
          description: >-
            Only {{ $value }} of the nodes respond, which is not a majority. Partitions without a majority of their
            replicas accept no records.
          runbook: docs/operations/alerts.md#chronikquorumlost

      - alert: ChronikNoController
        expr: max by (job) (chronik_controller_id) < 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: no controller is elected"
          description: >-
            No responding node knows a controller. Topics can't be created or changed, and starting nodes can't
            register.
          runbook: docs/operations/alerts.md#chronikquorumlost

      - alert: ChronikPartitionsOffline
        expr: sum without (shard) (chronik_partitions_offline) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} partitions are offline"
          description: >-
            The node has replicas of {{ $value }} partitions without a known leader. They can't be written or read.
          runbook: docs/operations/alerts.md#chronikpartitionsoffline

      - alert: ChronikUnderMinIsr
        expr: sum without (shard) (chronik_partitions_under_min_isr) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} partitions reject acks=all"
          description: The node leads {{ $value }} partitions whose ISR is smaller than their min.insync.replicas.
          runbook: docs/operations/alerts.md#chronikunderminisr

      - alert: ChronikUnderReplicated
        expr: sum by (job) (chronik_partitions_under_replicated) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} partitions are under-replicated"
          description: >-
            For five minutes, {{ $value }} partitions have had a replica that is down or lagging. They are available,
            but tolerate fewer failures.
          runbook: docs/operations/alerts.md#chronikunderreplicated

      - alert: ChronikTwoReplicas
        expr: max by (job) (chronik_partitions_two_replicas) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} partitions have replication factor 2"
          description: >-
            Unlike in Kafka, two replicas tolerate no failure. Each of these partitions is offline while either of its
            nodes is down, also in a rolling restart.
          runbook: docs/operations/alerts.md#chroniktworeplicas

      - alert: ChronikDependsOnOneRack
        # A cluster in a single rack is not meant to survive its loss. The range bridges a change of the controller.
        expr: >-
          max by (job, rack) (max_over_time(chronik_survives_rack_loss[2m])) == 0
          and on (job) count by (job) (max by (job, rack) (max_over_time(chronik_survives_rack_loss[2m]))) > 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the cluster would not survive the loss of rack {{ $labels.rack }}"
          description: Without this rack, partitions would refuse writes, or there would be no controller. "chronik cluster status" says what to do.
          runbook: docs/operations/alerts.md#chronikdependsononerack

      - alert: ChronikNodeDown
        expr: up{job=~"chronik.*"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is down"
          description: >-
            The node, its machine or the network path to it is down. The other nodes keep serving while they are a
            majority.
          runbook: docs/operations/alerts.md#chroniknodedown

      - alert: ChronikShardDown
        expr: count without (shard) (chronik_shard_up == 0)
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} shards are down"
          description: Shards of the machine hang or fail to start; /readyz and the log give the reason.
          runbook: docs/operations/alerts.md#chroniksharddown

      - alert: ChronikNodeNotReady
        expr: min without (shard) (chronik_ready) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is running but not ready"
          description: The node has not been ready for five minutes; /readyz gives the reason.
          runbook: docs/operations/alerts.md#chroniknodenotready

      - alert: ChronikLinkDown
        # With shards, it fires once for each machine that cannot be reached.
        expr: >-
          (
            max without (shard) (chronik_machine_unreachable_shards) > 0
            or (min without (shard) (chronik_peer_up) == 0 unless on (job, instance) chronik_machine_unreachable_shards)
          ) unless on (job) up == 0 unless on (job) chronik_shard_up == 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} cannot reach {{ if $labels.machine }}machine {{ $labels.machine }}{{ else }}node {{ $labels.node }}{{ end }}"
          description: >-
            All nodes are up, but this one cannot reach the Raft port of
            {{ if $labels.machine }}{{ $value }} shards of machine {{ $labels.machine }}{{ else }}node {{ $labels.node }}{{ end }}.
          runbook: docs/operations/alerts.md#chroniklinkdown

      - alert: ChronikLeadershipFlapping
        expr: count by (job) (max by (job, topic, partition) (delta(chronik_partition_epoch[30m])) > 10)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the leaders of {{ $value }} partitions keep changing"
          description: >-
            In 30 minutes, {{ $value }} partitions had more than ten new leader epochs each. Every leader change delays
            clients.
          runbook: docs/operations/alerts.md#chronikleadershipflapping

      - alert: ChronikReassignmentStuck
        expr: max by (job) (chronik_reassignment_stalled_seconds) > 900
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: a partition reassignment is stuck"
          description: >-
            A reassignment has not advanced for 15 minutes. "chronik cluster reassignments" shows which one, and why.
          runbook: docs/operations/alerts.md#chronikreassignmentstuck

      - alert: ChronikRemovalStuck
        expr: max by (job) (chronik_nodes_leaving) > 0 and max by (job) (chronik_reassignments) == 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the removal of a node is stuck"
          description: For 15 minutes, a node has been leaving the cluster while no partition was moving.
          runbook: docs/operations/alerts.md#chronikreassignmentstuck

  - name: chronik-disk
    rules:
      - alert: ChronikDiskFull
        expr: max without (shard) (chronik_storage_full) == 1
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the disk is full"
          description: The node rejects writes until disk space is freed. Acknowledged records are safe.
          runbook: docs/operations/alerts.md#chronikdiskfull

      - alert: ChronikDiskNearlyFull
        expr: min without (shard) (chronik_disk_free_bytes / chronik_disk_size_bytes) < 0.1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the disk is free"
          description: Less than 10% of the file system of the data directory is free.
          runbook: docs/operations/alerts.md#chronikdiskfull

      - alert: ChronikDiskFilling
        expr: >-
          min without (shard) (predict_linear(chronik_disk_free_bytes[6h], 24 * 3600)) < 0
          and min without (shard) (chronik_disk_free_bytes / chronik_disk_size_bytes) < 0.5
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the disk will be full within a day"
          description: >-
            At the rate of the last six hours, the file system of the data directory will be full in less than 24 hours.
          runbook: docs/operations/alerts.md#chronikdiskfull

      - alert: ChronikSlowSync
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(chronik_journal_sync_duration_seconds_bucket[5m]))) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: fsync takes {{ $value | humanizeDuration }}"
          description: >-
            The p99 latency of journal fsyncs is {{ $value | humanizeDuration }}, and produce requests wait for them.
          runbook: docs/operations/alerts.md#chronikslowsync

      - alert: ChronikDiskStalled
        expr: max without (shard) (chronik_journal_unsynced_seconds) > 5
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the disk is stalled"
          description: A journal write has been waiting for the disk for {{ $value | humanizeDuration }}.
          runbook: docs/operations/alerts.md#chronikslowsync

      - alert: ChronikNodeUnhealthy
        expr: max without (shard) (chronik_unhealthy) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is unhealthy: {{ $labels.cause }}"
          description: The node's health verdict names {{ $labels.cause }}. "chronik cluster status" shows the measurement, and whether the node is demoted.
          runbook: docs/operations/alerts.md#chroniknodeunhealthy

      - alert: ChronikDamagedLogs
        expr: sum without (shard) (chronik_damaged_logs) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} logs have corrupt data"
          description: >-
            The disk returned data that differs from what was written. The node is repairing the logs from their
            leaders.
          runbook: docs/operations/alerts.md#chronikdamagedlogs

      - alert: ChronikScrubFoundDamage
        expr: >-
          sum without (shard, kind) (increase(chronik_scrub_findings_total[6h])) > 0
          or sum without (shard) (chronik_scrub_unrepaired_files) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a scrub found damaged files"
          description: >-
            The disk has corrupted stored data, or fails to read it. `chronik cluster scrub --status` lists the files,
            and which of them are not repaired.
          runbook: docs/operations/alerts.md#chronikscrubfounddamage

      - alert: ChronikScrubOverdue
        expr: max without (shard) (chronik_scrub_last_pass_age_seconds / (chronik_scrub_interval_seconds > 0)) > 1
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: no scrub has completed within its interval"
          description: >-
            Some of the node's data has not been verified for longer than chronik.scrub.interval.ms, so it may be
            decaying unnoticed.
          runbook: docs/operations/alerts.md#chronikscruboverdue

      - alert: ChronikCompactionDelayed
        expr: max without (shard) (chronik_compaction_delay_seconds) > 3600
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a log has been due for compaction for over an hour"
          description: >-
            Compaction fails or can't keep up, so compacted topics grow and deleted values stay readable.
          runbook: docs/operations/alerts.md#chronikcompactiondelayed

      - alert: ChronikSuspectReplicas
        expr: sum without (shard) (chronik_suspect_replicas) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value }} replicas are suspect and cannot vote"
          description: >-
            After damage to its journal or a rollback, the node has had {{ $value }} replicas for ten minutes that have not yet
            recovered from the other replicas.
          runbook: docs/operations/alerts.md#chroniksuspectreplicas

      - alert: ChronikRolledBack
        expr: sum without (shard) (chronik_rollback_shortened_partitions and chronik_rolled_back == 1)
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} was rolled back to an older copy of its data directory"
          description: >-
            {{ $value }} single-replica partitions have lost any records that were written after the snapshot.
            "chronik cluster status" names them.
          runbook: docs/operations/alerts.md#chronikrolledback

      - alert: ChronikNodesDiverged
        expr: max without (shard) (chronik_diverged_peers) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} refuses to replicate with {{ $value }} nodes because of a rollback"
          description: >-
            The nodes may hold different acknowledged records. They keep them until an operator chooses a side.
          runbook: docs/operations/alerts.md#chroniknodesdiverged

  - name: chronik-bucket
    rules:
      - alert: ChronikCopyStalled
        expr: max without (shard) (chronik_remote_copy_stalled_seconds) > 1800
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: uploads to tiered storage have stalled"
          description: >-
            Segments have waited for {{ $value | humanizeDuration }} without any being uploaded. They stay on the
            disk, which fills up.
          runbook: docs/operations/alerts.md#chronikcopystalled

      - alert: ChronikBucketFenced
        expr: max without (shard) (chronik_remote_fenced) > 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: fenced from the bucket"
          description: >-
            This cluster is a copy, was moved or rolled back, or another copy of it holds the bucket lease. It uploads and deletes
            nothing, so its disks fill up.
          runbook: docs/operations/alerts.md#chronikbucketfenced

      - alert: ChronikBucketDamaged
        expr: sum without (shard) (chronik_remote_damaged_partitions) > 0
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: tiered storage has lost objects"
          description: >-
            Objects of {{ $value }} partitions are missing from the bucket or have the wrong size. Consumers cannot read past them.
          runbook: docs/operations/alerts.md#chronikbucketdamaged

      - alert: ChronikBucketNotChecked
        expr: sum without (shard) (chronik_remote_unchecked_partitions) > 0
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the check of tiered storage is overdue"
          description: >-
            The objects of {{ $value }} partitions have not been checked in time, so a loss would go unnoticed.
          runbook: docs/operations/alerts.md#chronikbucketnotchecked

      - alert: ChronikBackupDown
        # A pod that is gone has no `up`, so a backup that ran during the last week is expected to run.
        expr: >-
          (
            group by (job) (last_over_time(chronik_backup_behind_seconds[7d]))
            unless group by (job) (chronik_backup_behind_seconds)
          ) or group by (job) (max by (job) (up{job=~"backup.*"}) == 0)
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: the backup is not running"
          description: >-
            If the cluster were lost now, the records that it has acknowledged since the backup stopped would be lost too.
          runbook: docs/operations/alerts.md#chronikbackupdown

      - alert: ChronikBackupBehind
        expr: chronik_backup_behind_seconds > 60
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the backup lags by {{ $value | humanizeDuration }}"
          description: >-
            If the cluster were lost now, the records that it acknowledged during that time would be lost too.
          runbook: docs/operations/alerts.md#chronikbackupbehind

      - alert: ChronikBackupCutStale
        expr: chronik_backup_cut_age_seconds > 60
        for: 10m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the backup has stored no consistent cut for {{ $value | humanizeDuration }}"
          description: >-
            If the cluster were lost now, a restore would have to abort the transactions of that time, or might tear the last ones.
          runbook: docs/operations/alerts.md#chronikbackupcutstale

      - alert: ChronikPushFailing
        expr: max by (job, endpoint) (chronik_push_state{state="delivering"}) == 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the endpoint {{ $labels.endpoint }} gets no webhooks"
          description: Its records wait, and become dead letters after their last attempt.
          runbook: docs/operations/alerts.md#chronikpushfailing

      - alert: ChronikPushFileInvalid
        expr: chronik_push_file_invalid == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the file of endpoints is invalid"
          description: The pusher keeps its earlier settings, and would not start again.
          runbook: docs/operations/alerts.md#chronikpushfailing

      - alert: ChronikClusterLinkDown
        expr: count by (job) (chronik_link_up == 0)
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: {{ $value }} linked topics are not being copied"
          description: >-
            The link process is down, or partitions have stopped.
          runbook: docs/operations/alerts.md#chronikclusterlinkdown

      - alert: ChronikClusterLinkBehind
        expr: max by (job) (chronik_link_lag_seconds and chronik_link_up == 1) > 60
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the link lags by {{ $value | humanizeDuration }}"
          description: >-
            A failover would lose the records that the source acknowledged during that time.
          runbook: docs/operations/alerts.md#chronikclusterlinkbehind

      - alert: ChronikClusterLinkIncomplete
        expr: >-
          chronik_link_skipped_topics > 0 or chronik_link_metadata_failing > 0
          or sum by (job, kind) (chronik_link_problems{severity="error"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the link leaves out topics, group offsets or metadata"
          description: >-
            They would be missing or out of date after a failover.
          runbook: docs/operations/alerts.md#chronikclusterlinkincomplete

      - alert: ChronikIcebergTableStalled
        expr: >-
          max by (job, topic) (chronik_iceberg_table_stopped + chronik_iceberg_table_blocked + chronik_iceberg_table_unattended) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: the Iceberg table of {{ $labels.topic }} has stopped, is blocked or has no writer"
          description: New records may not be reaching the table. "chronik iceberg status" gives the reason and the remedy.
          runbook: docs/operations/alerts.md#chronikicebergtablestalled

      - alert: ChronikIcebergHoldRunningOut
        expr: max by (job, topic) (chronik_iceberg_hold_used_ratio) > 0.25
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }}: records of {{ $labels.topic }} will be deleted before its Iceberg table has them"
          description: Retention or compaction has waited for {{ $value | humanizePercentage }} of chronik.iceberg.hold.ms.
          runbook: docs/operations/alerts.md#chronikicebergholdrunningout

      - alert: ChronikBucketNotCleaned
        expr: sum without (shard) (increase(chronik_remote_delete_errors_total[1h])) > 0
        for: 3h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: nothing can be deleted from the bucket"
          description: Deletions from the bucket have been failing for three hours. Expired objects remain and cost money.
          runbook: docs/operations/alerts.md#chronikcopystalled

  - name: chronik-clients
    rules:
      # A group that commits once a minute is always sampled at the same point between two commits, until a restart shifts that point.
      # So a lag that stays within about one such interval is no growth.
      - alert: ChronikConsumerLagGrowing
        expr: >-
          min_over_time(sum by (job, group, topic) (chronik_group_lag_records)[10m:1m])
          > max_over_time(sum by (job, group, topic) (chronik_group_lag_records)[10m:1m] offset 15m) + 1000
          unless on (job, group, topic) last_over_time(chronik_group_status{cause=~"unsubscribed|periodic"}[5m])
          unless (
            max by (job, group, topic) (max_over_time(chronik_group_lag_seconds[10m])) < 90
            unless on (job, group, topic) chronik_group_lag_is_lower_bound
          )
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: consumer lag on {{ $labels.topic }} is growing"
          description: >-
            The lag of consumer group {{ $labels.group }} on {{ $labels.topic }} has been growing for half an hour, and
            is now {{ $value | humanize }} records.
          runbook: docs/operations/alerts.md#chronikconsumerlaggrowing

      # An alert about a group's progress ends only on evidence. The second half of each rule keeps it, pending or firing,
      # while the group's coordinator restarts, its status is unknown, or one kind of trouble turns into another.
      - alert: ChronikConsumerStuck
        expr: >-
          max by (job, group, topic) (chronik_group_status{status="stuck"})
          or (
            max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStuck"})
            and on (job, group, topic) last_over_time(chronik_group_status[5m])
            unless on (job, group, topic) chronik_group_status{status=~"ok|behind"}
            unless on (job, group, topic) chronik_group_status{cause=~"no-(first-)?commit|maybe-missed|unsubscribed|periodic"}
          )
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group is stuck on {{ $labels.topic }}"
          description: The group has records to read, but does not advance, or all its jobs fail.
          runbook: docs/operations/alerts.md#chronikconsumerstuck

      # A group that was abandoned before Prometheus saw it run raises no alert.
      - alert: ChronikConsumerStopped
        expr: >-
          (
            max by (job, group, topic) (chronik_group_status{status="stopped", cause!~"periodic|no-consumer"})
            and on (job, group) (
              max_over_time(chronik_group_members[1h]) > 0
              or last_over_time(chronik_group_status{cause="periodic"}[1h])
              or last_over_time(chronik_group_status{status=~"ok|behind"}[1h])
            )
            unless on (job, group, topic) ALERTS{alertname="ChronikConsumerStuck"}
          )
          or (
            max by (job, group, topic) (ALERTS{alertname="ChronikConsumerStopped"})
            and on (job, group, topic) last_over_time(chronik_group_status[5m])
            unless on (job, group, topic) chronik_group_status{status=~"ok|behind"}
            unless on (job, group, topic) chronik_group_status{cause=~"no-(first-)?commit|maybe-missed|unsubscribed|periodic"}
          )
        for: 7m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group has stopped reading {{ $labels.topic }}"
          description: The group has records to read, and none of its consumers runs any more.
          runbook: docs/operations/alerts.md#chronikconsumerstopped

      - alert: ChronikConsumerBehind
        expr: >-
          max by (job, group, topic) (chronik_group_status{status="behind"} or chronik_group_status{cause="behind"})
          or (
            max by (job, group, topic) (ALERTS{alertname="ChronikConsumerBehind"})
            and on (job, group, topic) last_over_time(chronik_group_status[5m])
            unless on (job, group, topic) chronik_group_status{status=~"ok"}
            unless on (job, group, topic) chronik_group_status{cause=~"no-(first-)?commit|maybe-missed|unsubscribed|periodic"}
          )
        for: 6m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group is slower than the producers of {{ $labels.topic }}"
          description: The group advances, but its lag grows.
          runbook: docs/operations/alerts.md#chronikconsumerbehind

      - alert: ChronikConsumerRebalancing
        expr: >-
          max by (job, group, topic) (chronik_group_status{cause="rebalancing"})
          or (
            max by (job, group, topic) (last_over_time(chronik_group_status{cause="rebalancing"}[5m]))
            and on (job, group, topic) ALERTS{alertname="ChronikConsumerRebalancing", alertstate="firing"}
          )
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group keeps rebalancing on {{ $labels.topic }}"
          description: Members keep leaving, timing out or rejoining.
          runbook: docs/operations/alerts.md#chronikconsumerrebalancing

      - alert: ChronikConsumerNearRetention
        expr: >-
          max by (job, group, topic) (chronik_group_retention_left_seconds)
          or (
            max by (job, group, topic) (last_over_time(chronik_group_retention_left_seconds[5m]))
            and on (job, group, topic) ALERTS{alertname="ChronikConsumerNearRetention"}
            unless on (job, group, topic) chronik_group_status{cause!~"failover|no-response|offline"}
          )
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group is about to lose unread records of {{ $labels.topic }}"
          description: Retention may delete them in {{ $value | humanizeDuration }} at the earliest.
          runbook: docs/operations/alerts.md#chronikconsumernearretention

      - alert: ChronikConsumerMissedRecords
        expr: >-
          max by (job, group, topic) (chronik_group_missed_records)
          or (
            max by (job, group, topic) (last_over_time(chronik_group_missed_records[5m]))
            and on (job, group, topic) ALERTS{alertname="ChronikConsumerMissedRecords"}
            unless on (job, group, topic) chronik_group_status{cause!~"failover|no-response|offline"}
          )
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the group has missed records of {{ $labels.topic }}"
          description: Up to {{ $value | humanize }} records were deleted before the group read them.
          runbook: docs/operations/alerts.md#chronikconsumermissedrecords

      - alert: ChronikConsumerSkippedRecords
        expr: >-
          max by (job, group, topic) (chronik_group_skipped_records{by="auto.offset.reset"})
          or (
            max by (job, group, topic) (last_over_time(chronik_group_skipped_records{by="auto.offset.reset"}[5m]))
            and on (job, group, topic) ALERTS{alertname="ChronikConsumerSkippedRecords"}
            unless on (job, group, topic) chronik_group_status{cause!~"failover|no-response|offline"}
          )
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: a consumer has jumped over records of {{ $labels.topic }}"
          description: auto.offset.reset made it skip up to {{ $value | humanize }} records that are still stored.
          runbook: docs/operations/alerts.md#chronikconsumerskippedrecords

      - alert: ChronikQueueLagGrowing
        expr: >-
          min_over_time(sum by (job, group, topic) (chronik_share_lag_records)[10m:1m])
          > max_over_time(sum by (job, group, topic) (chronik_share_lag_records)[10m:1m] offset 15m) + 1000
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: the queue on {{ $labels.topic }} is growing"
          description: >-
            The lag of share group {{ $labels.group }} on {{ $labels.topic }} has been growing for half an hour, and is
            now {{ $value | humanize }} records.
          runbook: docs/operations/alerts.md#chronikqueuelaggrowing

      - alert: ChronikTransactionOpenTooLong
        expr: max by (job, instance) (chronik_partitions_oldest_transaction_age_seconds) > 300
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: a transaction has been open for {{ $value | humanizeDuration }}"
          description: >-
            The transaction holds back the last stable offset of a partition that this node leads, so read_committed
            consumers of that partition receive nothing newer.
          runbook: docs/operations/alerts.md#chroniktransactionopentoolong

      # The totals are stored with the queue, so each is compared with its earlier value on whichever node reported it.
      - alert: ChronikQueueDiscardsRecords
        expr: >-
          sum by (job, group, topic) (clamp_min(
            max by (job, group, topic, partition) (chronik_share_archived_records_total - chronik_share_dead_lettered_records_total)
            - max by (job, group, topic, partition) (
              last_over_time(chronik_share_archived_records_total[1h] offset 15m)
              - last_over_time(chronik_share_dead_lettered_records_total[1h] offset 15m)
            ), 0)
            or max by (job, group, topic, partition) (chronik_share_archived_records_total - chronik_share_dead_lettered_records_total)
          ) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: records of {{ $labels.topic }} are archived without a dead letter"
          description: >-
            In the last 15 minutes, share group {{ $labels.group }} gave up on {{ $value | humanize }} records that were
            rejected or ran out of delivery attempts. They are not delivered again, and no dead-letter topic has them.
          runbook: docs/operations/alerts.md#chronikqueuediscardsrecords

      - alert: ChronikDeadLettersStuck
        expr: max by (job, group, topic) (chronik_share_awaiting_dead_letter_records) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.group }}: dead letters of {{ $labels.topic }} are not being written"
          description: >-
            Records of share group {{ $labels.group }} have been waiting for their dead letters for 10 minutes. They keep
            their record locks, so the partition eventually stops delivering.
          runbook: docs/operations/alerts.md#chronikdeadlettersstuck

      - alert: ChronikSchedulesOverdue
        expr: max by (job, topic) (chronik_schedule_overdue_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.job }}: schedules of {{ $labels.topic }} are overdue"
          description: The oldest has been due for {{ $value | humanizeDuration }}. Nothing is lost.
          runbook: docs/operations/alerts.md#chronikschedulesoverdue

      - alert: ChronikWebhooksRefused
        expr: sum without (shard) (increase(chronik_webhook_refusals_total{reason!="unverified"}[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has refused webhook deliveries ({{ $labels.reason }})"
          description: Their events are not stored, and some senders never send them again.
          runbook: docs/operations/alerts.md#chronikwebhooksrefused

      # Anybody who reaches the route can cause this, so it should notify nobody.
      - alert: ChronikWebhooksUnverified
        expr: sum without (shard) (increase(chronik_webhook_refusals_total{reason="unverified"}[15m])) > 0
        labels: { severity: info }
        annotations:
          summary: "{{ $labels.instance }} has refused webhooks that were not signed with their topic's secret"
          description: A sender has the wrong secret, or a stranger is posting.
          runbook: docs/operations/alerts.md#chronikwebhooksunverified

      - alert: ChronikThrottling
        expr: sum by (job, instance, listener) (rate(chronik_throttled_seconds_total[5m])) > 0.2
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: backpressure on listener {{ $labels.listener }}"
          description: >-
            Reading from client connections is paused for {{ $value | humanizeDuration }} per second in total, because
            an in-flight limit is reached.
          runbook: docs/operations/alerts.md#chronikthrottling

      - alert: ChronikConnectionsRefused
        expr: sum by (job, instance, listener) (increase(chronik_connections_refused_total[5m])) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: connections to {{ $labels.listener }} are refused"
          description: More clients are trying to connect than max.connections or max.connections.per.ip allows.
          runbook: docs/operations/alerts.md#chronikconnectionsrefused

      - alert: ChronikStateNearLimit
        expr: max by (job, instance, state) (chronik_state_fill_ratio) > 0.7
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.state }} are at {{ $value | humanizePercentage }} of their limit"
          description: At the limit, the node refuses new ones, which is a fatal error for most clients.
          runbook: docs/operations/alerts.md#chronikstatenearlimit

      - alert: ChronikGroupsRefused
        expr: sum by (job, instance) (increase(chronik_groups_refused_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: new groups, members or offsets are refused"
          description: The node has reached chronik.groups.max, or its memory for group members or committed offsets is full.
          runbook: docs/operations/alerts.md#chronikgroupsrefused

      - alert: ChronikProducerStateFull
        expr: >-
          sum by (job, instance) (increase(chronik_producer_ids_throttled_total[15m]))
          + sum by (job, instance) (increase(chronik_producers_evicted_total[15m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the memory for producer state is nearly full"
          description: Clients create too many producers, so new ones are throttled, or idle ones are evicted.
          runbook: docs/operations/alerts.md#chronikproducerstatefull

      - alert: ChronikCertificateExpires
        expr: min without (shard) (chronik_certificate_left_seconds) < 14 * 86400
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the TLS certificate of {{ $labels.listener }} expires soon"
          description: >-
            The certificate expires in {{ $value | humanizeDuration }}. After that, clients refuse to connect.
          runbook: docs/operations/alerts.md#chronikcertificateexpires

  - name: chronik-process
    rules:
      - alert: ChronikEventLoopStalled
        expr: >-
          max without (shard) (
            histogram_quantile(0.99, sum by (job, instance, shard, le) (rate(chronik_event_loop_delay_seconds_bucket[5m])))
          ) > 0.1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: the event loop is stalling"
          description: >-
            The p99 event loop delay is {{ $value | humanizeDuration }}. After a stall of one second, the other nodes
            consider this node down.
          runbook: docs/operations/alerts.md#chronikeventloopstalled

      - alert: ChronikDescriptorsLow
        expr: max without (shard) (process_open_fds{job=~"chronik.*"} / process_max_fds) > 0.8
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $value | humanizePercentage }} of the file descriptors are in use"
          description: Without free file descriptors the node can neither accept connections nor open files.
          runbook: docs/operations/alerts.md#chronikdescriptorslow

      - alert: ChronikMemoryHigh
        expr: max without (shard) (process_resident_memory_bytes{job=~"chronik.*"} > 0.9 * chronik_memory_budget_bytes)
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanize1024 }}B of memory"
          description: This is more than 90% of the node's memory budget.
          runbook: docs/operations/alerts.md#chronikmemoryhigh

      - alert: ChronikRestarting
        expr: max without (shard) (changes(process_start_time_seconds{job=~"chronik.*"}[30m])) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} was started {{ $value }} times in half an hour"
          description: The process keeps exiting; its log gives the reason.
          runbook: docs/operations/alerts.md#chronikrestarting
