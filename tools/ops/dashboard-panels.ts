// The rows, panels and queries of the Grafana dashboard. `dashboard.ts` generates the JSON file from them.

export interface Query {
  /** A PromQL expression, in which Grafana substitutes $job, $node, $topic, $group, $detail and $__rate_interval. */
  readonly expr: string
  /** The legend format of a series. */
  readonly legend: string
}

export interface Panel {
  readonly title: string
  readonly unit: 'short' | 'bytes' | 'Bps' | 's' | 'ops' | 'percentunit' | 'none'
  readonly help: string
  readonly queries: readonly Query[]
  /** Shows a single value instead of a chart, in red at or above `bad`. */
  readonly figure?: { readonly bad?: number }
}

export interface Row {
  readonly title: string
  readonly panels: readonly Panel[]
}

const at = 'job="$job", instance=~"$node"'
const rate = (metric: string, labels = at): string => `rate(${metric}{${labels}}[$__rate_interval])`
/** Joins the shards of each machine, unless the viewer has chosen to see shards. */
const byMachine = (operator: 'sum' | 'min' | 'max', expr: string): string =>
  `${operator} by (instance, $detail) (${expr})`

function quantiles(metric: string, by: string, labels = at): readonly Query[] {
  const name = by.split(', ').map((label) => `{{${label}}}`)
  return [0.5, 0.99].map((quantile) => ({
    expr: `histogram_quantile(${quantile}, sum by (le, ${by}) (${rate(`${metric}_bucket`, labels)}))`,
    legend: `${name.join(' ')} p${quantile * 100}`,
  }))
}

const figure = (title: string, expr: string, help: string, bad?: number): Panel => ({
  title,
  unit: 'none',
  help,
  queries: [{ expr, legend: '' }],
  figure: bad === undefined ? {} : { bad },
})

const chart = (title: string, unit: Panel['unit'], help: string, ...queries: readonly Query[]): Panel => ({
  title,
  unit,
  help,
  queries,
})

const cluster: Row = {
  title: 'Cluster',
  panels: [
    figure('Nodes up', 'sum(up{job="$job"})', 'Nodes that respond to Prometheus.'),
    figure(
      'Controller',
      'max(chronik_controller_id{job="$job"})',
      'The node id of the controller; -1 if there is none.',
    ),
    figure(
      'Offline partitions',
      'max(chronik_partitions_offline{job="$job"})',
      'Partitions without a leader, which serve neither reads nor writes.',
      1,
    ),
    figure(
      'Partitions under min ISR',
      'sum(chronik_partitions_under_min_isr{job="$job"})',
      'The ISR is smaller than min.insync.replicas, so acks=all is rejected.',
      1,
    ),
    figure(
      'Under-replicated partitions',
      'sum(chronik_partitions_under_replicated{job="$job"})',
      'They are available, but tolerate fewer failures.',
      1,
    ),
    figure(
      'Logs with corrupt data',
      'sum(chronik_damaged_logs{job="$job"})',
      'They are being repaired from their leaders.',
      1,
    ),
  ],
}

const traffic: Row = {
  title: 'Traffic',
  panels: [
    chart('Produced', 'Bps', 'Record batches accepted by leaders.', {
      expr: `sum by (topic) (${rate('chronik_topic_produced_bytes_total', `${at}, topic=~"$topic"`)})`,
      legend: '{{topic}}',
    }),
    chart('Fetched', 'Bps', 'Record batches sent to consumers.', {
      expr: `sum by (topic) (${rate('chronik_topic_fetched_bytes_total', `${at}, topic=~"$topic"`)})`,
      legend: '{{topic}}',
    }),
    chart('Records produced', 'ops', 'Records a second.', {
      expr: `sum by (topic) (${rate('chronik_topic_produced_records_total', `${at}, topic=~"$topic"`)})`,
      legend: '{{topic}}',
    }),
    chart('Requests', 'ops', 'Requests per second, by API.', {
      expr: `sum by (api) (${rate('chronik_requests_total')}) > 0`,
      legend: '{{api}}',
    }),
    chart(
      'Errors in responses',
      'ops',
      'Some errors are normal, such as NOT_LEADER_OR_FOLLOWER after a leader change.',
      { expr: `sum by (api, error) (${rate('chronik_request_errors_total')})`, legend: '{{api}} {{error}}' },
    ),
    chart('Connections', 'short', 'Open client connections.', {
      expr: `sum by (instance, listener) (chronik_connections{${at}})`,
      legend: '{{instance}} {{listener}}',
    }),
  ],
}

const latency: Row = {
  title: 'Latency',
  panels: [
    chart(
      'Produce',
      's',
      'Time from the arrival of a request to its response: p50 and p99.',
      ...quantiles('chronik_request_duration_seconds', 'instance', `${at}, api="Produce"`),
    ),
    chart(
      'Produce latency by stage',
      's',
      'Time in the queue, to append, to commit on a majority, and to write the response.',
      ...quantiles('chronik_produce_stage_seconds', 'stage'),
    ),
    chart(
      'Commit',
      's',
      'Time from an append on the leader until it is durable on a majority.',
      ...quantiles('chronik_commit_duration_seconds', 'instance'),
    ),
  ],
}

const replication: Row = {
  title: 'Replication',
  panels: [
    chart('Unhealthy nodes', 'none', "The causes in each node's health verdict. Empty while all nodes are healthy.", {
      expr: `max by (instance, $detail, cause) (chronik_unhealthy{${at}}) > 0`,
      legend: '{{instance}} {{shard}} {{cause}}',
    }),
    chart('Partitions led', 'short', 'By node; balanced while all nodes are up.', {
      expr: byMachine('sum', `chronik_partitions_led{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
    chart(
      'Replicas behind',
      'short',
      'Replication lag of a node in records, summed over the partitions that it follows; the 16 highest.',
      { expr: 'topk(16, sum by (node) (chronik_follower_lag_records{job="$job"}))', legend: 'node {{node}}' },
    ),
    chart('Elections', 'ops', 'Elections started, by reason.', {
      expr: `sum by (reason) (${rate('chronik_elections_total')})`,
      legend: '{{reason}}',
    }),
    chart(
      'Leaderships taken',
      'ops',
      'How often per second a node became the leader of a partition or of the metadata log.',
      { expr: `sum by (instance) (${rate('chronik_leader_changes_total')})`, legend: '{{instance}}' },
    ),
    chart(
      'Peer connectivity',
      'short',
      'How many other nodes can reach the Raft port of a node or, with shards, those of all shards of a machine.',
      {
        expr:
          'sum by (machine) (chronik_machine_unreachable_shards{job="$job"} == bool 0) or ' +
          'sum by (node) (chronik_peer_up{job="$job"} unless on (job) chronik_machine_unreachable_shards)',
        legend: 'node {{node}}{{machine}}',
      },
    ),
    chart('Suspect replicas', 'short', 'Replicas that may have lost data, and cannot vote until they have recovered.', {
      expr: byMachine('sum', `chronik_suspect_replicas{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
  ],
}

const ofCluster = (metric: string, legend: string): Query => ({ expr: `max(${metric}{job="$job"})`, legend })

const scaling: Row = {
  title: 'Scaling',
  panels: [
    chart(
      'Nodes',
      'short',
      'The members of the cluster, and those that are being removed.',
      ofCluster('chronik_nodes', 'members'),
      ofCluster('chronik_nodes_leaving', 'leaving'),
    ),
    chart(
      'Moving partitions',
      'short',
      'Reassignments that are running or queued.',
      ofCluster('chronik_reassignments', 'partitions'),
    ),
    chart(
      'Left to copy',
      'bytes',
      'What new replicas still have to receive.',
      ofCluster('chronik_reassignment_remaining_bytes', 'bytes'),
    ),
    chart(
      'Longest stall of a move',
      's',
      'An alert fires after 15 minutes.',
      ofCluster('chronik_reassignment_stalled_seconds', 'stalled'),
    ),
  ],
}

const disk: Row = {
  title: 'Disk',
  panels: [
    chart(
      'Journal fsync latency',
      's',
      'Every small write waits for this fsync.',
      ...quantiles('chronik_journal_sync_duration_seconds', 'instance'),
    ),
    chart('Bytes per fsync', 'bytes', 'The average size of a group commit.', {
      expr: ['sum', 'count'].map((part) => byMachine('sum', rate(`chronik_journal_group_bytes_${part}`))).join(' / '),
      legend: '{{instance}} {{shard}}',
    }),
    chart('Free', 'percentunit', 'In the file system of the data directory.', {
      expr: byMachine('min', `chronik_disk_free_bytes{${at}} / chronik_disk_size_bytes`),
      legend: '{{instance}} {{shard}}',
    }),
    chart('Compaction backlog', 'bytes', 'The logs that are due for compaction.', {
      expr: byMachine('sum', `chronik_compaction_backlog_bytes{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
    chart('Topic size', 'bytes', 'The total of all replicas on the selected nodes.', {
      expr: `sum by (topic) (chronik_partition_bytes{${at}, topic=~"$topic"})`,
      legend: '{{topic}}',
    }),
  ],
}

const clients: Row = {
  title: 'Clients',
  panels: [
    chart(
      'Lag',
      'short',
      'The high watermark minus the committed offset of the group, without transaction markers and aborted records.',
      {
        expr: 'sum by (group, topic) (chronik_group_lag_records{job="$job", group=~"$group", topic=~"$topic"})',
        legend: '{{group}} {{topic}}',
      },
    ),
    chart(
      'Lag in time',
      's',
      "How long the group's oldest unread record has waited. After a restart, this may be a lower bound.",
      {
        expr: 'max by (group, topic) (chronik_group_lag_seconds{job="$job", group=~"$group", topic=~"$topic"})',
        legend: '{{group}} {{topic}}',
      },
    ),
    chart('Members', 'short', 'Members of each consumer group.', {
      expr: 'sum by (group) (chronik_group_members{job="$job", group=~"$group"})',
      legend: '{{group}}',
    }),
    chart('Quota throttling', 's', 'Throttle time per second, by the quota that clients exceed.', {
      expr: `sum by (quota, user, client_id) (${rate('chronik_quota_throttled_seconds_total')})`,
      legend: '{{quota}} {{user}} {{client_id}}',
    }),
  ],
}

const transactions: Row = {
  title: 'Transactions',
  panels: [
    chart('Transactions ended', 'ops', 'Commits and aborts per second.', {
      expr: `sum by (result) (${rate('chronik_transactions_total')})`,
      legend: '{{result}}',
    }),
    chart('Forced aborts', 'ops', 'Aborts that the producer did not ask for, by reason.', {
      expr: `sum by (reason) (${rate('chronik_transaction_forced_aborts_total')})`,
      legend: '{{reason}}',
    }),
    chart(
      'Oldest open transaction',
      's',
      'How long the last stable offset has been held back, in the partitions that a node leads.',
      {
        expr: byMachine('max', `chronik_partitions_oldest_transaction_age_seconds{${at}}`),
        legend: '{{instance}} {{shard}}',
      },
    ),
    chart('Open transactions', 'short', 'By coordinator.', {
      expr: byMachine('sum', `chronik_transactions_open{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
    chart(
      'Marker latency',
      's',
      'Time from the decision of a transaction until all of its markers are committed.',
      ...quantiles('chronik_transaction_markers_seconds', 'instance'),
    ),
    chart('Transactional ids', 'short', 'By coordinator; chronik.transactional.ids.max limits them.', {
      expr: byMachine('max', `chronik_transactional_ids{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
  ],
}

const ofQueues = 'job="$job", group=~"$group", topic=~"$topic"'
const byQueue = (expr: string, suffix = ''): Query => ({
  expr: `sum by (group, topic) (${expr})`,
  legend: `{{group}} {{topic}}${suffix}`,
})

const queues: Row = {
  title: 'Queues',
  panels: [
    chart(
      'Queue lag',
      'short',
      'Records that a share group has neither accepted nor archived.',
      byQueue(`chronik_share_lag_records{${ofQueues}}`),
    ),
    chart(
      'In flight',
      'short',
      'Records that consumers have locked.',
      byQueue(`chronik_share_in_flight_records{${ofQueues}}`),
    ),
    chart(
      'Limited partitions',
      'short',
      'Partitions whose records a rate or concurrency limit holds back.',
      byQueue(`chronik_share_limited{${ofQueues}}`),
    ),
    chart(
      'Blocked by key',
      'short',
      'Records that wait for an earlier one with their key.',
      byQueue(`chronik_share_blocked_records{${ofQueues}}`),
    ),
    chart('Acknowledgements', 'ops', 'Records acknowledged per second, by type.', {
      expr: `sum by (type) (${rate('chronik_share_acknowledged_records_total')})`,
      legend: '{{type}}',
    }),
    chart(
      'Redeliveries',
      'ops',
      "Deliveries per second after a record's first.",
      byQueue(rate('chronik_share_redelivered_records_total', ofQueues)),
    ),
    chart(
      'Failed records',
      'ops',
      'Records per second that were rejected or ran out of attempts, and those of them that have a dead letter.',
      byQueue(rate('chronik_share_archived_records_total', ofQueues), ' archived'),
      byQueue(rate('chronik_share_dead_lettered_records_total', ofQueues), ' dead-lettered'),
    ),
    chart(
      'Awaiting a dead letter',
      'short',
      'Stays above zero while the dead-letter topic cannot be written.',
      byQueue(`chronik_share_awaiting_dead_letter_records{${ofQueues}}`),
    ),
    chart('Pending schedules', 'short', 'Scheduled records that have not been delivered yet.', {
      expr: `sum by (topic) (chronik_schedule_pending{job="$job"})`,
      legend: '{{topic}}',
    }),
    chart('Overdue schedules', 's', 'How long the oldest pending schedule has been due.', {
      expr: `max by (topic) (chronik_schedule_overdue_seconds{job="$job"})`,
      legend: '{{topic}}',
    }),
  ],
}

const processes: Row = {
  title: 'Processes',
  panels: [
    chart('Processor', 'short', 'Cores in use.', {
      expr: byMachine('sum', rate('process_cpu_seconds_total')),
      legend: '{{instance}} {{shard}}',
    }),
    chart('Memory', 'bytes', 'Resident memory (RSS) of the process.', {
      expr: byMachine('sum', `process_resident_memory_bytes{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
    chart(
      'Memory shares',
      'percentunit',
      'How full each share of the memory budget is, on the node where it is fullest.',
      {
        expr: `max by (share) (chronik_memory_used_bytes{${at}} / chronik_memory_limit_bytes{${at}})`,
        legend: '{{share}}',
      },
    ),
    chart(
      'Event loop',
      's',
      'How long due work waits for the event loop.',
      ...quantiles('chronik_event_loop_delay_seconds', 'instance'),
    ),
    chart(
      'Scheduler delay',
      's',
      'How long queued requests and background work wait for their turn.',
      // Only work that had to wait is observed, and a quantile of no observations is NaN. That means no delay.
      ...quantiles('chronik_scheduler_delay_seconds', 'kind').map(({ expr, legend }) => ({
        expr: `${expr} >= 0 or 0 * sum by (kind) (${rate('chronik_scheduler_delay_seconds_count', at)})`,
        legend,
      })),
    ),
    chart('File descriptors', 'percentunit', 'Open file descriptors, as a share of the limit.', {
      expr: byMachine('max', `process_open_fds{${at}} / process_max_fds`),
      legend: '{{instance}} {{shard}}',
    }),
    chart(
      'Backpressure',
      's',
      'Time per second, summed over all connections, for which reading was paused by an in-flight limit.',
      { expr: `sum by (instance) (${rate('chronik_throttled_seconds_total')})`, legend: '{{instance}}' },
    ),
    chart('Up for', 's', 'Time since the process started.', {
      expr: byMachine('min', `time() - process_start_time_seconds{${at}}`),
      legend: '{{instance}} {{shard}}',
    }),
  ],
}

const byTable = (metric: string, suffix = ''): Query => ({
  expr: `max by (topic) (${metric}{job="$job", topic=~"$topic"})`,
  legend: `{{topic}}${suffix}`,
})

const iceberg: Row = {
  title: 'Iceberg tables',
  panels: [
    chart('Table lag', 'short', 'Offsets that a table does not cover yet. Each commit resets it.', {
      expr: 'sum by (topic) (chronik_iceberg_lag_offsets{job="$job", topic=~"$topic"})',
      legend: '{{topic}}',
    }),
    chart(
      'Tables that are not written',
      'short',
      '"chronik iceberg status" has the reason and the remedy.',
      byTable('chronik_iceberg_table_stopped', ' stopped'),
      byTable('chronik_iceberg_table_blocked', ' blocked'),
      byTable('chronik_iceberg_table_unattended', ' without a writer'),
    ),
    chart(
      'Missed and undecodable',
      'short',
      'Offsets that were deleted before a writer read them, and records that are stored as bytes.',
      byTable('chronik_iceberg_missed_offsets', ' missed'),
      byTable('chronik_iceberg_undecodable_records', ' undecodable'),
    ),
  ],
}

export const rows: readonly Row[] = [
  cluster,
  traffic,
  latency,
  replication,
  scaling,
  disk,
  clients,
  transactions,
  queues,
  iceberg,
  processes,
]
