// Metrics of a node's replicated logs: commit latency, elections and their reasons, and leader changes.

import type { LeaderEpoch, NodeId } from '#foundation/base/brand.ts'
import { SECONDS_BUCKETS } from '#foundation/base/metrics/buckets.ts'
import type { Histogram } from '#foundation/base/metrics/histogram.ts'
import type { Counter, LabelledMetric, Metrics } from '#foundation/base/metrics/registry.ts'
import type { Clock } from '#foundation/env/env.ts'
import type { RaftRole } from '#log/raft/roles.ts'

/** Why a replica campaigned. */
type ElectionReason =
  /** The replica has not seen a leader since it was opened. */
  | 'start'
  /** The leader's node is unreachable. */
  | 'leader-down'
  /** The leader's node is up, but no longer leads the log. */
  | 'leader-resigned'
  /** The leader transferred its leadership to this replica. */
  | 'transfer'

export class LogMetrics {
  readonly clock: Clock
  readonly commits: Histogram
  readonly elections: LabelledMetric<Counter>
  readonly leaderChanges: Counter
  readonly isUp: (node: NodeId) => boolean

  constructor(metrics: Metrics, { clock, isUp }: { readonly clock: Clock; readonly isUp: (node: NodeId) => boolean }) {
    this.clock = clock
    this.isUp = isUp
    this.commits = metrics.histogram(
      {
        name: 'chronik_commit_duration_seconds',
        help: 'Time from an append on the leader until it is durable on a majority of the replicas',
      },
      SECONDS_BUCKETS,
    )
    this.elections = metrics.counters({
      name: 'chronik_elections_total',
      help: 'Elections started by this node, by reason: start, leader-down, leader-resigned, transfer',
      labels: ['reason'],
    })
    this.leaderChanges = metrics.counter({
      name: 'chronik_leader_changes_total',
      help: 'How often this node became the leader of a partition or of the metadata log',
    })
  }
}

/** Counts elections and leader changes from the role changes of one replica. */
export class ElectionMetricsRecorder {
  readonly #metrics: LogMetrics
  #role: RaftRole = 'follower'
  #term: LeaderEpoch | undefined
  #leader: NodeId | undefined
  #reason: ElectionReason = 'start'

  constructor(metrics: LogMetrics) {
    this.#metrics = metrics
  }

  changed(raft: { readonly role: RaftRole; readonly term: LeaderEpoch; readonly leader: NodeId | undefined }): void {
    const { role, term, leader } = raft
    const isNew = role !== this.#role || term !== this.#term
    if (role === 'candidate' && isNew) {
      // A replica that still knew a leader starts an election only when that leader transfers leadership to it.
      const reason = this.#leader === undefined ? this.#reason : 'transfer'
      this.#metrics.elections.of(reason).add()
    } else if (this.#leader !== undefined && leader === undefined) {
      this.#reason = this.#metrics.isUp(this.#leader) ? 'leader-resigned' : 'leader-down'
    }
    if (role === 'leader' && isNew) this.#metrics.leaderChanges.add()
    this.#role = role
    this.#term = term
    this.#leader = leader
  }
}
