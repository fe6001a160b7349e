// Scheduled delivery: a producer writes a record now, and consumers get it at a later time (law R14 in docs/laws.md).
//
// The log is the only stored state, so schedules survive whatever records survive.
//
// This file is a node's entry point. It opens a `ScheduledPartition` for each local replica of a schedule topic, and
// owns what they share, the RPC handlers and the metrics. Without such a replica it has no timer and sends nothing.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { CopySender } from './copy-sender.ts'
import { CronTimes } from './cron-times.ts'
import type { DeliveryServices } from './delivery-services.ts'
import { PeerStatus } from './peer-status.ts'
import type { ScheduleCluster, ScheduleReplica } from './ports.ts'
import {
  SCHEDULE_COPY_ONCE_RPC,
  SCHEDULE_COPY_RPC,
  SCHEDULE_FIND_COPIES_RPC,
  SCHEDULE_STATUS_RPC,
} from './schedule-rpc.ts'
import { ScheduledPartition } from './scheduled-partition.ts'

const LOG_INTERVAL_MS = 60_000

export class ScheduleService {
  readonly #env: Pick<Env, 'clock' | 'timers' | 'log' | 'random'>
  readonly #services: DeliveryServices
  readonly #partitions = new Map<ScheduleReplica, ScheduledPartition>()
  readonly #node = { rows: 0 }

  constructor(env: Pick<Env, 'clock' | 'timers' | 'log' | 'random'>, cluster: ScheduleCluster, metrics?: Metrics) {
    this.#env = env
    this.#services = {
      env,
      cluster,
      log: new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS }),
      peers: new PeerStatus(env.clock, cluster),
      sender: new CopySender(env.clock, cluster),
      cron: new CronTimes(),
      inFlight: { bytes: 0 },
    }
    SCHEDULE_STATUS_RPC.serve(cluster.calls, () => ({
      nowMs: env.clock.nowMs(),
      isFull: this.#node.rows >= cluster.nodePendingMax,
    }))
    // Copy the batch out of the RPC frame, because the log takes ownership of the bytes.
    SCHEDULE_COPY_RPC.serve(cluster.calls, (copy) => cluster.append({ ...copy, batch: new Uint8Array(copy.batch) }))
    SCHEDULE_COPY_ONCE_RPC.serve(cluster.calls, async (copy) => ({
      searched: null,
      ...(await cluster.append({ ...copy, batch: new Uint8Array(copy.batch) })),
    }))
    SCHEDULE_FIND_COPIES_RPC.serve(cluster.calls, async (copy) => ({
      searched: null,
      ...(await cluster.find({ ...copy, batch: new Uint8Array(copy.batch) })),
    }))
    if (metrics !== undefined) this.#declareMetrics(metrics)
  }

  /**
   * Starts indexing the replica's log. The caller must call the result's `onProgress`, and close it with the replica.
   */
  open(replica: ScheduleReplica): ScheduledPartition {
    const partition = new ScheduledPartition({
      services: this.#services,
      replica,
      seed: this.#env.random.below(2 ** 31),
      node: this.#node,
      onClosed: () => this.#partitions.delete(replica),
    })
    this.#partitions.set(replica, partition)
    return partition
  }

  get clocks(): PeerStatus {
    return this.#services.peers
  }

  get(replica: ScheduleReplica): ScheduledPartition | undefined {
    return this.#partitions.get(replica)
  }

  #declareMetrics(metrics: Metrics): void {
    const byTopic = (
      type: 'counter' | 'gauge',
      name: string,
      help: string,
      add: (value: number, partition: ScheduledPartition) => number,
    ): void =>
      metrics.readEach(type, { name, help, labels: ['topic'] }, () => {
        const counted = [...this.#partitions.values()].filter(
          (partition) => type === 'counter' || partition.replica.log.role.kind === 'leader',
        )
        return Array.from(
          Map.groupBy(counted, ({ replica }) => replica.topic),
          ([topic, partitions]) => ({ labels: [topic], value: partitions.reduce(add, 0) }),
        )
      })
    byTopic(
      'gauge',
      'chronik_schedule_pending',
      'Pending schedules in the partitions that this node leads',
      (sum, { index }) => sum + index.liveCount,
    )
    byTopic(
      'gauge',
      'chronik_schedule_overdue_seconds',
      'How long the oldest schedule that this node leads has been due; 0 while the topic is linked or being restored',
      (most, partition) => Math.max(most, partition.overdueMs() / 1000),
    )
    byTopic(
      'counter',
      'chronik_schedule_delivered_total',
      'Copies of schedules that their target has acknowledged',
      (sum, { counts }) => sum + counts.delivered,
    )
    byTopic(
      'counter',
      'chronik_schedule_failures_total',
      'Failed attempts to deliver a schedule, which is then retried',
      (sum, { counts }) => sum + counts.failed,
    )
    byTopic(
      'counter',
      'chronik_schedule_duplicates_total',
      'Schedules that were dropped, because their deduplication id was taken',
      (sum, { counts }) => sum + counts.duplicates,
    )
    byTopic(
      'counter',
      'chronik_schedule_skipped_total',
      'Occurrences that were skipped, because no share group had received the last one',
      (sum, { counts }) => sum + counts.skipped,
    )
    const { cluster } = this.#services
    const node = (name: string, help: string, value: () => number): void => metrics.read('gauge', { name, help }, value)
    node(
      'chronik_schedule_entries',
      'Pending schedules and deduplication windows in all replicas of this node',
      () => this.#node.rows,
    )
    node(
      'chronik_schedule_entries_max',
      'The pending schedules beyond which this node refuses new ones',
      () => cluster.nodePendingMax,
    )
    node('chronik_schedule_memory_bytes', "The memory of this node's pending schedules", () =>
      [...this.#partitions.values()].reduce((sum, { index, windows }) => sum + index.bytes + windows.bytes, 0),
    )
  }
}
