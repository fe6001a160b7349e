// Detects a rollback (law R16 in docs/laws.md). A rolled-back node has forgotten votes and acknowledged records, so its
// vote could elect a leader that lacks committed data. Its own disk looks consistent, so only its peers can notice.
// They remember how far each node has got. A node's witnesses are the peers that may hold a later copy of its history.
//
// Two nodes compare histories when they connect. A peer is admitted once they agree, and until then its heartbeats and
// Raft messages are dropped. A node that finds itself rolled back restarts as a suspect. If it has already begun a new
// run, its history has forked, and nodes on different branches store a separation and refuse each other. A node that is
// told to drop committed records has a commit conflict, and refuses all peers.
//
// Only a node itself decides that it was rolled back. A peer can't, because what the node has told it may be older than
// what it has heard from a third node meanwhile.

import { assert } from '#foundation/base/assert.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { Env } from '#foundation/env/env.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Store } from '#log/storage/store.ts'
import { CallError, type RpcTransport } from '../rpc.ts'
import type { NodeIdentity } from '../transport/transport.ts'
import { ConflictTracker } from './conflict-tracker.ts'
import { describeConflict, describeSeparation, HistoryCheck, type HistoryCheckOptions } from './history-check.ts'
import type { CommitConflict, StoredRollback } from './history-file.ts'
import { decodeProgress, encodeProgress, HISTORY_RPC, type HistoryMessage } from './history-messages.ts'
import type { HistoryStore } from './history-store.ts'
import { StoredCommits } from './stored-commits.ts'

/**
 * How long a starting node waits for its other peers after the first has responded, because any of them may know of a
 * rollback.
 */
export const WITNESS_WAIT_MS = 3_000
/** After this long, the node asks the peers that it reaches to *relay*: to fetch the histories of the others. */
const RELAY_AFTER_MS = 1_000
const RPC_TIMEOUT_MS = 5_000
/** A quiet peer (`../partners.ts`) is sent the progress only once in this many heartbeat intervals. */
const QUIET_PROGRESS_TICKS = 100
const LOG_INTERVAL_MS = 60_000

/** What the server provides. `isRecovering` is true if every replica was a suspect when this process started. */
export interface RollbackGuardSetup extends Pick<HistoryCheckOptions, 'isRecovering'> {
  readonly histories: HistoryStore
  /** `writeBackTails` copies records from the journal to their segments. */
  readonly store: Pick<Store, 'advertisedId' | 'durableLsn' | 'writeBackTails' | 'logs'>
}

export interface RollbackGuardOptions extends RollbackGuardSetup {
  readonly env: Pick<Env, 'clock' | 'random' | 'log' | 'host'>
  readonly cluster: {
    readonly nodeId: NodeId
    readonly peers: readonly NodeId[]
    readonly calls: RpcTransport
    readonly liveness: { isQuiet(peer: NodeId): boolean } | undefined
    isUp(peer: NodeId): boolean
    isCurrentDirectory(directoryId: string): boolean
    directoryOf(peer: NodeId): string | undefined
    refusesConnections(peer: NodeId): boolean
    send(to: NodeId, lane: 'control', frame: readonly Uint8Array[]): boolean
  }
  readonly onAdmitted: (peer: NodeIdentity) => void
  /** Called when a peer that was admitted is refused after all. */
  readonly onRefused: (peer: NodeId) => void
  /** Ends the session with the peer, so that a new one begins. */
  readonly reconnect: (peer: NodeId) => void
}

interface Session {
  readonly identity: NodeIdentity
  /** `checking` → `agreed` → `admitted`. Each may lead to `refused`, which lasts as long as the session. */
  state: 'checking' | 'agreed' | 'admitted' | 'refused'
  refusal: string | undefined
  /** Whether the peer must be sent this node's histories. */
  isDue: boolean
  /** Whether that request must ask the peer to compare with the nodes that this one has not heard. */
  isRelayDue: boolean
  isCalling: boolean
  /** Whether the peer has responded to a request that had this process's run. */
  knowsRun: boolean
  /** Whether the peer has said that it takes part in Raft groups. Undefined until it has sent its histories. */
  isActive: boolean | undefined
  /**
   * Whether the peer's directory has ever taken part in a Raft group. Undefined until the peer has sent its histories.
   */
  hasServed: boolean | undefined
  /** The progress that the peer was last sent. */
  sentLsn: number
}

export class RollbackGuard {
  /** Remembers across restarts how much of each log is committed. */
  readonly commits: StoredCommits
  readonly #options: RollbackGuardOptions
  readonly #check: HistoryCheck
  readonly #conflicts: ConflictTracker
  readonly #sessions = new Map<NodeId, Session>()
  readonly #quietLog: QuietLog
  readonly #rolledBack = Promise.withResolvers<void>()
  readonly #checked = Promise.withResolvers<void>()
  /**
   * `waiting` for witnesses → `open` to peers → `active` in Raft groups. Each may lead to `rolled-back` and to
   * `closed`.
   */
  #phase: 'waiting' | 'open' | 'active' | 'rolled-back' | 'closed' = 'waiting'
  #waitUntilMs = Infinity
  #hasAskedForRelay = false
  #isRunAnnounced = false
  /** Limits the writes of the peers' progress to two in a heartbeat interval. */
  #hasSavedSinceTick = false
  #ticks = 0

  constructor(options: RollbackGuardOptions) {
    const { env, cluster, store, histories, isRecovering } = options
    this.#options = options
    this.#quietLog = new QuietLog({ clock: env.clock, log: env.log, intervalMs: LOG_INTERVAL_MS })
    assert(!histories.state.isRunOpen, "the last process's run is closed before this one meets a peer (law R16.1)")
    assert(histories.state.rollback?.stage !== 'detected', 'a rolled-back node starts only as a suspect (law R16.3)')
    const self = { node: cluster.nodeId, directory: store.advertisedId }
    const isPeer: HistoryCheckOptions['isPeer'] = ({ node, directory }) =>
      cluster.peers.includes(node) && cluster.isCurrentDirectory(directory)
    this.commits = new StoredCommits({ log: env.log, histories, store })
    this.#check = new HistoryCheck({ self, store: histories, isRecovering, isPeer })
    this.#conflicts = new ConflictTracker({
      self,
      store: histories,
      isPeer,
      peers: () => cluster.peers,
      directoryOf: (peer) => cluster.directoryOf(peer),
      isUnused: (peer) => this.#sessions.get(peer)?.hasServed === false,
    })
    HISTORY_RPC.serve(cluster.calls, (request, from) => {
      const session = this.#sessions.get(from)
      if (session === undefined) throw new CallError(`node ${from} is not connected`)
      this.#receive(session, request)
      return this.#messageFor(session)
    })
    if (isRecovering) this.#open()
  }

  /**
   * Resolves when a rollback is durably recorded before the node has taken part in any group. Its startup must then
   * begin again.
   */
  get rolledBack(): Promise<void> {
    return this.#rolledBack.promise
  }

  /**
   * Resolves when the peers have had their time to report a rollback. It is for a node that could lead without any of
   * them.
   */
  awaitWitnesses(): Promise<void> {
    this.#startWait()
    this.#admitAgreed()
    return this.#checked.promise
  }

  admits(peer: NodeId): boolean {
    return this.#sessions.get(peer)?.state === 'admitted'
  }

  /**
   * Whether a vote or a vote request may be sent to the peer. While some witness has not responded, this node may be
   * rolled back without knowing it. The peer must then know this run first, so that a fork can be detected later.
   */
  mayVoteWith(peer: NodeId): boolean {
    this.activate()
    if (this.#sessions.get(peer)?.knowsRun === true) return true
    return this.#options.isRecovering || this.#unheard.length === 0
  }

  get #unheard(): NodeId[] {
    const isHeard = (session: Session | undefined): boolean =>
      session?.state === 'agreed' || session?.state === 'admitted'
    return this.#options.cluster.peers.filter((peer) => !isHeard(this.#sessions.get(peer)))
  }

  /** Why this node and the peer do not replicate to each other until an operator acts. */
  refusalOf(peer: NodeId): string | undefined {
    const separation = this.#check.separations.find(({ node }) => node === peer)
    const stored = separation && describeSeparation(this.#options.cluster.nodeId, separation)
    const conflict = this.#conflicts.current
    if (conflict === undefined) return stored ?? this.#sessions.get(peer)?.refusal
    return describeConflict(this.#options.cluster.nodeId, conflict, this.#conflicts.remainingPeers())
  }

  refusalAmong(nodes: readonly NodeId[] = this.#options.cluster.peers): string | undefined {
    return nodes.map((node) => this.refusalOf(node)).find((refusal) => refusal !== undefined)
  }

  peerConnected(identity: NodeIdentity): void {
    const { cluster } = this.#options
    assert(cluster.isCurrentDirectory(identity.directoryId), 'a replaced directory gets no session (law R6.7)')
    const session: Session = {
      identity,
      state: 'checking',
      refusal: undefined,
      isDue: true,
      isRelayDue: false,
      isCalling: false,
      knowsRun: false,
      isActive: undefined,
      hasServed: undefined,
      sentLsn: 0,
    }
    this.#sessions.set(identity.nodeId, session)
    const conflict = this.#conflicts.current
    if (conflict !== undefined) this.#refuse(session, describeConflict(cluster.nodeId, conflict))
    this.#callIfDue(session)
    this.#admitAgreed()
  }

  peerDisconnected(peer: NodeId): void {
    this.#sessions.delete(peer)
  }

  /** Makes the peers' progress durable now, because the peer will be checked against it when it returns. */
  peerDown(): void {
    this.#options.histories.expediteSync()
    this.#options.histories.saveInBackground()
  }

  /**
   * Called when a replica votes or learns of a leader. From then on, a rollback of this directory may have done harm.
   */
  activate(): void {
    if (this.#phase !== 'open' && this.#phase !== 'waiting') return
    this.#open()
    this.#phase = 'active'
    this.#beginRun()
  }

  /**
   * Called when a leader tells a replica to drop committed records. Stops replication for all logs, because other
   * replicas may also hold committed records without knowing that they are committed.
   */
  keepCommitted(conflict: Omit<CommitConflict, 'peers'>): void {
    const { env, histories, cluster } = this.#options
    if (this.#conflicts.current !== undefined) return
    this.#conflicts.begin(conflict)
    histories.saveInBackground()
    const reason = describeConflict(cluster.nodeId, conflict)
    env.log.error('a leader told this node to drop committed records; it keeps them', {
      event: 'damage',
      ...conflict,
      reason,
    })
    for (const session of this.#sessions.values()) {
      this.#refuse(session, reason)
      session.isDue = true
    }
    assert(!cluster.peers.some((peer) => this.admits(peer)), 'a node with a conflict refuses all peers (law R16.6)')
  }

  /** Called just before each round of heartbeats, so that the progress shares their socket writes. */
  tick(): void {
    const { cluster, histories, store } = this.#options
    this.#beginRun()
    this.#announceRun()
    if (this.#conflicts.review()) this.#rejoin()
    const waitedMs = WITNESS_WAIT_MS - (this.#waitUntilMs - this.#options.env.clock.monotonicMs())
    if (this.#phase === 'waiting' && !this.#hasAskedForRelay && waitedMs >= RELAY_AFTER_MS) {
      this.#hasAskedForRelay = true
      this.#callAllAndRelay()
    }
    const { run } = this.#check
    const lsn = store.durableLsn
    this.#ticks++
    for (const [peer, session] of this.#sessions) {
      this.#callIfDue(session)
      if (run === undefined || session.isActive === undefined || session.sentLsn === lsn || !cluster.isUp(peer))
        continue
      if ((this.#ticks + peer) % QUIET_PROGRESS_TICKS !== 0 && cluster.liveness?.isQuiet(peer) === true) continue
      // Advance this node's history only when progress is sent. Otherwise a process that resumes from a memory snapshot
      // could catch up with its peers' copies by local writes alone, which would hide the rollback.
      assert(lsn >= session.sentLsn, 'the durable progress of a process never goes back (law R16.1)')
      const isLastRun = histories.advance({ ...run, node: cluster.nodeId, lsn })
      assert(isLastRun, 'progress is sent only for the run that ends the own history (law R16.1)')
      if (cluster.send(peer, 'control', encodeProgress({ ...run, lsn }))) session.sentLsn = lsn
    }
    this.#admitAgreed()
    this.#hasSavedSinceTick = false
    this.commits.tick()
    histories.saveInBackground()
  }

  /** Reconnects to all peers, because both ends keep a refusal for as long as their session lasts. */
  #rejoin(): void {
    const { env, histories, reconnect } = this.#options
    assert(histories.durable.conflict === null, 'a node rejoins only after its conflict has durably ended (law R16.6)')
    env.log.warn('all other nodes run on unused disks, so this node replicates with them again', { event: 'damage' })
    for (const peer of [...this.#sessions.keys()]) reconnect(peer)
  }

  /** Handles a PROGRESS frame of an admitted peer. Throws ProtocolError. */
  onProgress(node: NodeId, reader: Reader): void {
    const { histories } = this.#options
    assert(this.admits(node), 'progress is taken only from an admitted peer (law R16.2)')
    if (!histories.advance({ node, ...decodeProgress(reader) })) this.#sessions.get(node)!.isDue = true
    if (!this.#hasSavedSinceTick) histories.saveInBackground()
    this.#hasSavedSinceTick = true
  }

  close(): void {
    this.#phase = 'closed'
    this.#sessions.clear()
  }

  #beginRun(): void {
    const { env, histories, store } = this.#options
    if (this.#phase !== 'active' || histories.state.isRunOpen) return
    this.#check.beginRun({ id: env.random.below(2 ** 32), lsn: store.durableLsn })
    void histories.save().then(() => this.#announceRun())
  }

  #announceRun(): void {
    if (this.#isRunAnnounced || this.#check.run === undefined) return
    assert(this.#options.histories.durable.isRunOpen, 'a run is announced only once it is durable (law R16.1)')
    this.#isRunAnnounced = true
    this.#callAllAndRelay()
  }

  #callAllAndRelay(): void {
    for (const session of this.#sessions.values()) {
      session.isDue = true
      session.isRelayDue = true
      this.#callIfDue(session)
    }
  }

  #callIfDue(session: Session): void {
    if (!session.isDue || session.isCalling) return
    session.isDue = false
    session.isCalling = true
    this.#call(session).catch((error: unknown) =>
      this.#options.env.host.fatal('histories could not be compared', error),
    )
  }

  async #call(session: Session): Promise<void> {
    const { cluster } = this.#options
    const { nodeId } = session.identity
    assert(session.isCalling, 'a session has one request at a time')
    const hasRun = this.#check.run !== undefined
    const request = this.#messageFor(session, session.isRelayDue ? this.#unheard : [])
    session.isRelayDue = false
    const response = await HISTORY_RPC.tryCall(cluster.calls, nodeId, request, RPC_TIMEOUT_MS)
    session.isCalling = false
    if (this.#sessions.get(nodeId) !== session) return
    if (response === undefined) {
      session.isDue = true
      session.isRelayDue ||= request.unheard.length > 0
      return
    }
    this.#receive(session, response)
    session.knowsRun = hasRun
    if (session.state === 'checking' && !session.isDue) session.state = 'agreed'
    this.#startWait()
    this.#admitAgreed()
    this.#callIfDue(session)
  }

  #messageFor({ refusal }: Session, unheard: NodeId[] = []): HistoryMessage {
    return { histories: this.#check.histories, isActive: this.#phase === 'active', unheard, refusal: refusal ?? null }
  }

  #receive(session: Session, message: HistoryMessage): void {
    const { cluster, histories } = this.#options
    const { nodeId: node, directoryId: directory } = session.identity
    session.hasServed ||= message.isActive || message.histories.some((history) => history.directory === directory)
    if (this.#phase === 'rolled-back') return this.#refuse(session, describeRestart(cluster.nodeId))
    if (session.state === 'refused') return
    session.isActive = message.isActive
    const verdict = this.#check.compareAndAdopt({ node, directory }, message.histories)
    if (verdict.kind === 'rolled-back') return this.#onRolledBack(node)
    if (verdict.kind === 'forked') {
      if (verdict.isNew && verdict.separation.forked.node === cluster.nodeId) this.#recordRollback('late', node)
      this.#refuse(session, describeSeparation(cluster.nodeId, verdict.separation))
      // Any other peer may be on that branch too.
      for (const other of verdict.isNew ? this.#sessions.values() : [session]) other.isDue = true
    } else if (message.refusal !== null) {
      this.#refuse(session, message.refusal)
    } else {
      // Pass later histories on to the starting nodes that they describe, which may not reach this witness.
      const starting = verdict.advanced.filter((id) => this.#sessions.get(id)?.isActive !== true)
      for (const other of [...starting, ...message.unheard].map((id) => this.#sessions.get(id))) {
        if (other === undefined || other === session) continue
        other.isDue = true
        this.#callIfDue(other)
      }
    }
    histories.saveInBackground()
  }

  #refuse(session: Session, reason: string): void {
    if (session.state === 'refused') return
    const wasAdmitted = session.state === 'admitted'
    const node = session.identity.nodeId
    session.state = 'refused'
    session.refusal = reason
    if (wasAdmitted) this.#options.onRefused(node)
    if (this.#phase === 'rolled-back') return
    // An operator may need `chronik dump` to salvage the records of this side.
    this.#options.store.writeBackTails()
    this.#quietLog.write('error', reason, 'replication with a node is refused because of a rollback', {
      event: 'damage',
      node,
      reason,
    })
  }

  #onRolledBack(witness: NodeId): void {
    const { env, cluster, histories } = this.#options
    assert(this.#phase !== 'rolled-back', 'a process detects its rollback once (law R16.3)')
    const wasActive = this.#phase === 'active'
    this.#phase = 'rolled-back'
    for (const session of this.#sessions.values()) this.#refuse(session, describeRestart(cluster.nodeId))
    this.#recordRollback('detected', witness)
    void histories.save().then((isSaved) => {
      const what = `this node was rolled back: node ${witness} has seen it in a later state`
      if (!isSaved) env.host.fatal(`${what}. That could not be recorded; check the disk, and start the node again`)
      else if (wasActive) env.host.fatal(`${what}. Start it again, and it recovers from the other nodes`)
      else this.#rolledBack.resolve()
    })
  }

  /** The stage is `late` if the node served before the rollback was noticed. `shortened` later lists lost data. */
  #recordRollback(stage: StoredRollback['stage'], detectedBy: NodeId): void {
    const { env, histories } = this.#options
    histories.update({
      rollback: { stage, report: { detectedAtMs: Math.floor(env.clock.nowMs()), detectedBy, shortened: null } },
    })
  }

  #startWait(): void {
    this.#waitUntilMs = Math.min(this.#waitUntilMs, this.#options.env.clock.monotonicMs() + WITNESS_WAIT_MS)
  }

  #open(): void {
    assert(this.#phase === 'waiting' || this.#phase === 'open', 'a rolled-back node never opens again (law R16.3)')
    this.#phase = 'open'
    this.#checked.resolve()
  }

  /**
   * Whether the wait for witnesses is over. A peer without a process is waited for only while all nodes are starting.
   */
  hasHeardWitnesses(): boolean {
    const { env, cluster } = this.#options
    if (env.clock.monotonicMs() >= this.#waitUntilMs) return true
    const isClusterRunning = [...this.#sessions.values()].some(({ isActive }) => isActive === true)
    return cluster.peers.every((peer) => {
      const state = this.#sessions.get(peer)?.state
      return state === undefined ? isClusterRunning && cluster.refusesConnections(peer) : state !== 'checking'
    })
  }

  #admitAgreed(): void {
    if (this.#phase === 'waiting' && this.hasHeardWitnesses()) this.#open()
    if (this.#phase !== 'open' && this.#phase !== 'active') return
    for (const session of this.#sessions.values()) {
      if (session.state !== 'agreed') continue
      assert(session.refusal === undefined, 'a refused peer is never admitted (law R16.5)')
      assert(this.#conflicts.current === undefined, 'a node with a conflict admits no peer (law R16.6)')
      session.state = 'admitted'
      this.#options.onAdmitted(session.identity)
    }
  }
}

const describeRestart = (node: NodeId): string =>
  `node ${node} was rolled back to an older copy of its data directory, and starts again as a suspect`
