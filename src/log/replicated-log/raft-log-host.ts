// Implements `ReplicatedLogHost`, this node's set of replicated logs, on top of its Raft groups. That interface
// documents the methods.

import { assert } from '#foundation/base/assert.ts'
import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import { eraStartsOf } from '#foundation/base/era.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Host } from '#foundation/env/env.ts'
import { haltOnDefects } from '#foundation/env/halt-on-defects.ts'
import type { PeerDoubt } from '#log/peers/peer-doubts.ts'
import { mayDeleteReplica, hardStateAfterRemoval } from '#log/raft/removal.ts'
import { type KnownEras, LogEraReader, type LogEras } from '#log/replication/loss/log-eras.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import { declareReplicationMetrics } from '#log/replication/replication-metrics.ts'
import { StoreError } from '#log/storage/store.ts'
import { LogMetrics } from './log-metrics.ts'
import { RaftLog } from './raft-log.ts'
import type {
  CatchUp,
  LastLeader,
  Leader,
  PeerCondition,
  ReplicatedLogHost,
  LogSpec,
  QuorumDescription,
  ReplicatedLog,
  TransferOutcome,
} from './replicated-log.ts'

export class RaftLogHost implements ReplicatedLogHost {
  readonly nodeId: NodeId
  readonly eras: KnownEras
  readonly #logEras: LogEraReader
  readonly #node: MultiRaft
  readonly #host: Pick<Host, 'fatal'>
  readonly #metrics: LogMetrics | undefined
  readonly #logs = new Map<LogId, RaftLog>()
  readonly #opening = new Map<LogId, Promise<ReplicatedLog>>()
  #closed = false

  // A failed assertion or a TypeError in any method stops the node, so that no caller can swallow it.
  static {
    haltOnDefects(this.prototype, (self) => self.#host)
  }

  /** The caller owns `node`, and must open it before and close it after this host. */
  constructor(options: {
    readonly node: MultiRaft
    readonly host: Pick<Host, 'fatal'>
    /** If absent, no metrics are recorded. */
    readonly metrics?: Metrics | undefined
  }) {
    this.#node = options.node
    this.nodeId = options.node.nodeId
    this.#host = options.host
    this.eras = options.node.eras
    this.#logEras = new LogEraReader({
      nodeId: this.nodeId,
      calls: options.node.cluster.calls,
      leaderOf: (id) => this.leaderOf(id)?.nodeId,
      readLocal: (id) => erasAsLeader(this.#logs.get(id)),
    })
    if (options.metrics === undefined) return
    const { clock } = options.node.services
    this.#metrics = new LogMetrics(options.metrics, { clock, isUp: (node) => this.isUp(node) })
    declareReplicationMetrics(options.metrics, options.node)
  }

  get directoryId(): string {
    return this.#node.store.directoryId
  }

  isUp(node: NodeId): boolean {
    return node === this.nodeId || this.#node.cluster.isUp(node)
  }

  leaderOf(id: LogId): Leader | undefined {
    return this.#node.leaderOf(id)
  }

  doubtOf(node: NodeId): PeerDoubt | undefined {
    return this.#node.cluster.doubts.doubtOf(node)
  }

  /** `silent` means that requests to some peer may hang: it is unhealthy, or unreachable without being proven down. */
  peerCondition(): PeerCondition {
    const { cluster } = this.#node
    if (cluster.peers.length === 0) return 'none'
    const responds = (peer: NodeId): boolean =>
      cluster.isUp(peer)
        ? cluster.isLeaderEligible(peer) && !cluster.isDemoted(peer) && !cluster.isOverdue(peer)
        : cluster.refusesConnections(peer) && this.doubtOf(peer) === undefined
    return cluster.peers.every(responds) ? 'responsive' : 'silent'
  }

  lastLeaderOf(id: LogId): LastLeader {
    return this.#node.lastLeaderOf(id)
  }

  lastLagging(id: LogId, leader: NodeId): readonly NodeId[] {
    return this.#node.isr.lastLagging(id, leader)
  }

  inSync(id: LogId, replicas: readonly NodeId[]): readonly NodeId[] {
    return this.#node.isr.inSync(id, replicas)
  }

  onReplicaChanged(listener: (id: LogId) => void): () => void {
    return this.#node.onReplicaChanged(listener)
  }

  holdElections(): () => void {
    return this.#node.services.holdElections()
  }

  expediteElection(id: LogId): void {
    const group = this.#node.get(id)
    if (group !== undefined) this.#node.services.expedite(group)
  }

  isLeaderEligible(node: NodeId): boolean {
    return this.#node.cluster.isLeaderEligible(node)
  }

  isDemoted(node: NodeId): boolean {
    return this.#node.cluster.isDemoted(node)
  }

  transferLeadership(id: LogId, to: NodeId): Promise<TransferOutcome> {
    return this.#node.transfers.transfer(id, to)
  }

  describeQuorum(id: LogId): Promise<QuorumDescription | undefined> {
    return this.#node.quorums.describe(id)
  }

  readEras(ids: Iterable<LogId>): Promise<ReadonlyMap<LogId, LogEras>> {
    return this.#logEras.read(ids)
  }

  describeCatchUps(): Promise<readonly CatchUp[]> {
    return this.#node.catchUps.describe()
  }

  get storageFull(): boolean {
    return this.#node.store.full
  }

  get peerStorageFull(): boolean {
    return this.#node.cluster.fullPeers.size > 0
  }

  isShortOfDisk(nodes: readonly NodeId[]): boolean {
    const { store, cluster } = this.#node
    return store.nearlyFull || nodes.some((node) => cluster.fullPeers.has(node))
  }

  /** True if this node is about to stop. */
  get leaves(): boolean {
    return this.#node.cluster.leaves
  }

  logs(): Iterable<ReplicatedLog> {
    return this.#logs.values()
  }

  get(id: LogId): ReplicatedLog | undefined {
    return this.#logs.get(id)
  }

  /**
   * Fails with StoreError `storage-full` if a new log cannot be created. A sole voter is the leader when this resolves.
   */
  open(spec: LogSpec): Promise<ReplicatedLog> {
    // The call may have been queued before the node began to stop.
    if (this.#closed) return Promise.reject(new StoreError('closed', `${spec.id} is opened on a closed host`))
    const open = this.#logs.get(spec.id)
    if (open !== undefined) return Promise.resolve(open)
    return this.#opening.getOrInsertComputed(spec.id, () => this.#open(spec))
  }

  async #open({ voters, clusterId, ...spec }: LogSpec): Promise<ReplicatedLog> {
    const { id } = spec
    try {
      const descriptor = { voters, ...(clusterId === undefined ? {} : { clusterId }) }
      const logs: RaftLog[] = []
      const group = await this.#node.open({ ...spec, descriptor }, (made) => {
        const log = new RaftLog(made, this.#host, this.#metrics)
        logs.push(log)
        return log
      })
      const [log] = logs
      assert(log !== undefined, () => `${id} opened without a listener`)
      this.#logs.set(id, log)
      // Do not wait for leadership if the sole voter is suspect, because such a replica never becomes leader (law R5 in
      // docs/laws.md).
      if (group.isSoleVoter && !group.raft.suspect) await whenEstablishedLeader(log)
      return log
    } finally {
      this.#opening.delete(id)
    }
  }

  configure(id: LogId, config: LogSpec['config']): void {
    this.#node.store.get(id)?.configure(config)
  }

  isStored(id: LogId): boolean {
    return this.#node.store.get(id) !== undefined
  }

  async remove(id: LogId, epoch: LeaderEpoch): Promise<void> {
    const group = this.#node.get(id)
    assert(group !== undefined && this.#logs.has(id), () => `${id} is removed but not open`)
    const { stored, raft } = group
    assert(
      mayDeleteReplica(stored.end, epoch),
      () => `${id} ends in epoch ${stored.end.epoch}, after its removal in ${epoch}`,
    )
    assert(
      stored.end.epoch < epoch || !raft.isVoter,
      () => `${id} is a voter in epoch ${epoch}, which is recorded without it`,
    )
    const hardState = { ...stored.hardState, term: raft.term }
    this.#shut(id)
    this.#node.store.drop(id, hardStateAfterRemoval({ self: this.nodeId, epoch, hardState }))
    await stored.settled()
  }

  #shut(id: LogId): void {
    this.#logs.get(id)?.end()
    this.#logs.delete(id)
    this.#node.shut(id)
  }

  async drop(id: LogId): Promise<void> {
    const opening = this.#opening.get(id)
    if (opening !== undefined) await Promise.allSettled([opening])
    this.#shut(id)
    const stored = this.#node.store.get(id)
    if (stored === undefined) return this.#node.store.removeTombstone(id)
    this.#node.store.drop(id)
    await stored.settled()
  }

  /**
   * Flushes accepted appends and closes the logs. Appends that a majority acknowledges in time still commit. The store
   * stays open.
   */
  async close(): Promise<void> {
    if (this.#closed) return
    this.#closed = true
    await Promise.allSettled(this.#opening.values())
    for (const log of this.#logs.values()) log.refuseAppends()
    await this.#node.store.flush()
    for (const log of this.#logs.values()) log.end()
    this.#logs.clear()
  }
}

/**
 * Returns the log's eras, or null unless this node leads and has committed in its epoch. Before that, the offset at
 * which the newest era begins could still change.
 */
async function erasAsLeader(log: RaftLog | undefined): Promise<LogEras | null> {
  if (log?.role.kind !== 'leader' || (await log.readBarrier()).kind !== 'committed') return null
  const { role, epochs, logStart, logEnd } = log
  if (role.kind !== 'leader' || !role.established) return null
  return { eraStarts: eraStartsOf(epochs.entries), logStart, logEnd: logEnd.offset }
}

/** Resolves when this replica is leader and has committed its epoch start, or when the log closes. */
function whenEstablishedLeader(log: RaftLog): Promise<void> {
  return new Promise((resolve) => {
    const established = (): boolean => log.role.kind === 'leader' && log.role.established
    if (established()) return resolve()
    const stop = log.observe({
      onRoleChanged: () => {
        if (!established()) return
        stop()
        resolve()
      },
      onClosed: resolve,
    })
  })
}
