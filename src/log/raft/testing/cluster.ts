// An in-memory Raft group in which the test scripts every step: deliveries, syncs and crashes. Each core has a minimal
// driver that executes `RaftEffects` in the required order. The invariants are checked throughout.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asNodeId, asOffset, type NodeId, type Offset } from '#foundation/base/brand.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import { type HardState, EMPTY_LOG_POSITION } from '../durability.ts'
import type { RaftEffects, RaftEvent } from '../events.ts'
import type { Message } from '../messages.ts'
import { Raft, type RaftTiming } from '../raft.ts'
import { type JournalOp, type TestBatch } from './disk-model.ts'
import { Invariants } from './invariants.ts'
import { type Envelope, NetworkModel } from './network-model.ts'
import { showMessage, showOperation } from './trace.ts'
import { NO_VOTE, TestNode, TIMING, type PlantedRaftBug } from './test-node.ts'
import { testDirectoryIdOf, voterSetOfSize } from './voters.ts'

/** `settle` fails if the group is still busy after this many rounds. */
const ROUNDS_MAX = 10_000
/** `pump` fails if the leader sends one follower this many messages in a row. */
const MESSAGES_MAX = 1_000
/** The number of distinct keys. Each key is alternately written and deleted. */
const KEYS = 6

export interface ClusterOptions {
  readonly voters: number
  /** The number of additional nodes, which start as learners. */
  readonly spares?: number
  readonly random?: () => number
  readonly variant?: PlantedRaftBug
  readonly traced?: boolean
  readonly timing?: Partial<RaftTiming>
}

export class Cluster {
  readonly nodes: readonly TestNode[]
  readonly network = new NetworkModel()
  readonly invariants: Invariants
  readonly trace: string[] = []
  /** Batches that some replica has compacted away. */
  readonly compacted = new Set<Offset>()
  readonly initialVoters: VoterSet
  readonly #random: () => number
  readonly #variant: PlantedRaftBug
  readonly #traced: boolean
  readonly #timing: RaftTiming
  nowMs = 0
  #values = 0

  constructor(options: ClusterOptions) {
    this.#random = options.random ?? (() => 0.5)
    this.#variant = options.variant ?? { name: 'none' }
    this.#traced = options.traced ?? true
    this.#timing = { ...TIMING, ...options.timing }
    const length = options.voters + (options.spares ?? 0)
    this.nodes = Array.from({ length }, (_, i) => new TestNode(asNodeId(i + 1)))
    this.initialVoters = voterSetOfSize(options.voters)
    this.invariants = new Invariants(() => this.nodes, this.initialVoters)
    for (const { id } of this.nodes) this.start(id)
  }

  node(id: number): TestNode {
    const node = this.nodes[id - 1]
    assert(node !== undefined, `no node ${id}`)
    return node
  }

  core(id: number): Raft<TestBatch> {
    return this.node(id).raft
  }

  note(line: string): void {
    if (this.#traced) this.trace.push(line)
  }

  // Processes

  start(id: number): void {
    const node = this.node(id)
    assert(node.core === undefined, `node ${id} runs`)
    node.boot++
    node.wantsPump = false
    const { hardState } = node.durable
    node.core = new Raft<TestBatch>({
      self: node.id,
      directoryId: testDirectoryIdOf(node.id),
      voters: this.initialVoters,
      hardState,
      log: node.durable,
      timing: this.#timing,
      mayLead: () => true,
      random: this.#random,
      nowMs: this.nowMs,
    })
    this.invariants.restarted(node.id)
    const nodes = this.nodes.map((each) => each.id)
    if (nodes.length > this.initialVoters.nodes.length) this.step(node, { kind: 'learners', nodes })
  }

  /** Crashes a node. The first `kept` unsynced operations survive. */
  crash(id: number, { kept = 0 }: { readonly kept?: number } = {}): void {
    const node = this.node(id)
    this.note(`${id} crashes${kept > 0 ? `, ${kept} operations survive unsynced` : ''}`)
    node.core = undefined
    node.disk.crash(kept)
    for (const peer of this.#peers(node.id)) {
      this.network.cut(node.id, peer, (envelope) => envelope.to === node.id || this.#lost())
      this.network.forget(node.id, peer)
    }
  }

  /** Simulates data loss on a stopped node: wipes its disk and sets its `suspect` flag (law R5). */
  damage(id: number): void {
    const node = this.node(id)
    assert(node.core === undefined, 'damage is found at a start')
    this.note(`${id} is damaged`)
    const state = { ...NO_VOTE, suspect: true }
    node.disk.wipe(this.#variant.damaged?.(state) ?? state)
    node.damaged = true
  }

  /** Deletes a replica and leaves only its tombstone, from which the next start recreates it (law R7). */
  deleteReplica(id: number, tombstone: HardState): void {
    const node = this.node(id)
    if (node.core !== undefined) this.crash(id)
    this.note(`${id} deletes its replica`)
    node.disk.wipe(this.#variant.tombstone?.(tombstone) ?? tombstone)
  }

  /** Makes a running node discard its log as unreliable (law R5). */
  distrust(id: number): void {
    const node = this.node(id)
    this.note(`${id} distrusts its log`)
    node.damaged = true
    this.step(node, { kind: 'distrust' })
  }

  #lost(): boolean {
    return this.#random() < 0.5
  }

  // Connections

  #peers(id: NodeId): readonly NodeId[] {
    return this.nodes.map((node) => node.id).filter((peer) => peer !== id)
  }

  connectAll(): void {
    for (const { id } of this.nodes) for (const peer of this.#peers(id)) this.connect(id, peer)
  }

  /** Connects two nodes and notifies both immediately. */
  connect(a: number, b: number): void {
    if (this.node(a).core === undefined || this.node(b).core === undefined) return
    this.network.connect(this.node(a).id, this.node(b).id)
    this.tell(a, b)
    this.tell(b, a)
  }

  /** Disconnects two nodes and notifies both immediately. Messages in flight are lost. */
  cut(a: number, b: number): void {
    this.network.cut(this.node(a).id, this.node(b).id, () => true)
    this.tell(a, b)
    this.tell(b, a)
  }

  isolate(id: number): void {
    for (const peer of this.#peers(this.node(id).id)) this.cut(id, peer)
  }

  /** Delivers all pending `peer-up` and `peer-down` events for the node's connection to `peer`. */
  tell(id: number, peer: number): void {
    const node = this.node(id)
    if (node.core === undefined) return
    for (;;) {
      const kind = this.network.tell(node.id, this.node(peer).id)
      if (kind === undefined) return
      this.step(node, { kind, peer: this.node(peer).id, nowMs: this.nowMs })
    }
  }

  /** Delivers a node heartbeat, which announces whether the sender leads the group (law R8). */
  heartbeat(from: number, to: number): boolean {
    const [sender, node] = [this.node(from), this.node(to)]
    if (sender.core === undefined || node.core === undefined) return false
    const { network } = this
    if (!network.knowsUp(node.id, sender.id) || !network.connected(sender.id, node.id)) return false
    const { role, term } = sender.core
    if (role === 'leader') {
      this.step(node, { kind: 'leader-claim', leader: sender.id, epoch: term, nowMs: this.nowMs })
    } else if (node.core.leader === sender.id) {
      this.step(node, { kind: 'leader-unsupported', nowMs: this.nowMs })
    }
    return true
  }

  heartbeats(): void {
    for (const { id } of this.nodes) for (const peer of this.#peers(id)) this.heartbeat(id, peer)
  }

  // Messages

  deliver(envelope: Envelope, { again = false } = {}): void {
    const at = this.network.inFlight.indexOf(envelope)
    assert(at >= 0, 'not in flight')
    if (!again) this.network.inFlight.splice(at, 1)
    const node = this.node(envelope.to)
    if (node.core === undefined || node.boot !== envelope.toBoot) return
    if (this.network.outdated(node.id, envelope)) this.tell(node.id, envelope.from)
    const sender = this.node(envelope.from)
    if (sender.boot !== envelope.fromBoot && this.network.superseded(node.id, envelope)) return
    const { from } = envelope
    const message = this.#variant.incoming?.(node, envelope.message) ?? envelope.message
    this.note(`${from}→${node.id} ${showMessage(message)}`)
    if (node.full && message.kind === 'append' && message.batches.length > 0 && message.term >= node.raft.term) {
      this.post(node, from, { kind: 'deferred', term: message.term })
      return
    }
    this.step(node, { kind: 'message', from, message, nowMs: this.nowMs })
  }

  inFlight(wanted: { readonly from?: number; readonly to?: number; readonly kind?: string } = {}): Envelope[] {
    const { from, to, kind } = wanted
    return this.network.inFlight.filter(
      (envelope) =>
        (from === undefined || envelope.from === from) &&
        (to === undefined || envelope.to === to) &&
        (kind === undefined || envelope.message.kind === kind),
    )
  }

  post(node: TestNode, to: NodeId, original: Message<TestBatch>): void {
    const message = this.#variant.outgoing?.(node, to, original) ?? original
    if (this.#variant.blind !== true) this.invariants.sent(node, to, message)
    const session = this.network.sessionFrom(node.id, to)
    if (session === undefined) return
    const toBoot = this.node(to).boot
    this.network.inFlight.push({ from: node.id, to, message, fromBoot: node.boot, toBoot, session })
  }

  // Events

  /** Advances the clock to the node's next deadline and delivers a tick. */
  tick(id: number): void {
    const node = this.node(id)
    if (node.core === undefined || node.core.deadlineMs === Infinity) return
    this.nowMs = Math.max(this.nowMs, node.core.deadlineMs)
    this.note(`${id} at ${this.nowMs} ms`)
    this.step(node, { kind: 'tick', nowMs: this.nowMs })
  }

  append(id: number, values = 1): void {
    const node = this.node(id)
    assert(node.raft.acceptsAppends, `node ${id} takes no appends`)
    for (let i = 0; i < values; i++) {
      const { epoch, offset } = node.accepted.end
      const nextOffset = asOffset(offset + 1 + (this.#values % 3))
      const value = ++this.#values
      const key = value % KEYS
      const tombstone = Math.floor(value / KEYS) % 2 === 1
      const batch = { epoch, baseOffset: offset, nextOffset, value: `v${value}`, key, tombstone }
      this.invariants.ownAppend(batch)
      this.#accept(node, { kind: 'append', batches: [batch] })
    }
    this.step(node, { kind: 'appended', end: node.accepted.end })
  }

  sync(id: number, count = Infinity): void {
    const node = this.node(id)
    if (node.core === undefined || !node.disk.sync(count)) return
    this.note(`${id} syncs`)
    this.durable(node)
  }

  durable(node: TestNode): void {
    const { end, logStart, hardState } = this.#variant.durable?.(node) ?? node.durable
    // As in real storage, no part of the log is durable while an install is pending.
    const log = node.disk.pending.some(({ kind }) => kind === 'install') ? EMPTY_LOG_POSITION : end
    this.step(node, { kind: 'durable', log, logStart, hardState, nowMs: this.nowMs })
  }

  step(node: TestNode, event: RaftEvent<TestBatch>): void {
    const { core } = node
    assert(core !== undefined, `node ${node.id} is down`)
    if (event.kind === 'advance-log-start') this.invariants.deleted(event.offset)
    if (event.kind === 'accept-loss' && event.voters) this.invariants.epochRestored(node, event.term, event.voters)
    const before = { role: core.role, end: core.end, commit: core.commit }
    const effects = core.step(this.#variant.event?.(event) ?? event)
    if (core.role === 'leader' && before.role !== 'leader') {
      this.note(`${node.id} leads ${core.term}`)
      this.invariants.leaderElected(node, asLeaderEpoch(core.term), before.end)
      this.invariants.epochBegun(node, core)
    }
    this.#carryOut(node, effects)
    if (core.established) {
      this.invariants.deletionAnswered(core.logStartOnMajority(node.durable.logStart), core.term)
    }
    this.#variant.after?.(node, this, event)
  }

  #carryOut(node: TestNode, effects: RaftEffects<TestBatch>): void {
    const core = node.raft
    if (effects.hardState !== undefined) {
      this.#variant.hardState?.(node, effects.hardState)
      this.#accept(node, { kind: 'hard-state', state: effects.hardState })
    }
    for (const op of effects.log) this.#accept(node, op)
    for (const { to, message } of effects.send) this.post(node, to, message)
    assert(
      effects.conflictWith === undefined,
      `${node.id} is told to truncate below the commit, or sees two nodes lead epoch ${core.term}`,
    )
    if (effects.committed !== undefined) {
      this.note(`${node.id} commits (${effects.committed.epoch}, ${effects.committed.offset})`)
      this.invariants.commitKnown(node, effects.committed, core.role === 'leader')
    }
    if (effects.replicate) node.wantsPump = true
  }

  #accept(node: TestNode, original: JournalOp): void {
    const op = this.#variant.operation?.(node, original) ?? original
    this.note(`${node.id} ${showOperation(op)}`)
    this.invariants.operation(node, op)
    node.disk.accept(op)
  }

  /** Sends the leader's pending messages: at most `messages` per follower, each with at most `batches` batches. */
  pump(id: number, { messages = Infinity, batches = Infinity } = {}): void {
    const node = this.node(id)
    node.wantsPump = false
    for (const [follower] of node.raft.followers) {
      for (let sent = 0; sent < messages; sent++) {
        assert(sent < MESSAGES_MAX, 'there is always more to send')
        if (!this.#sendNext(node, follower, batches)) break
        if (sent + 1 === messages) node.wantsPump = true
      }
    }
  }

  #sendNext(node: TestNode, to: NodeId, count: number): boolean {
    const core = node.raft
    const plan = core.nextFor(to, { ...node.accepted, ...this.#variant.local })
    if (plan === undefined) return false
    const { term } = core
    if (plan.kind === 'install') {
      const { begin, epochs } = plan
      this.post(node, to, { ...plan, term, snapshot: undefined })
      core.sent(to, { epoch: epochs.at(-1)!.epoch, offset: begin })
      return true
    }
    const { prev, starts, from, probe } = plan
    const batches = node.accepted.read(from, plan.below, count)
    this.post(node, to, { kind: 'append', ...core.appendFields, prev, starts, batches, probe })
    const epoch = starts.at(-1)?.epoch ?? prev.epoch
    core.sent(to, { epoch, offset: batches.at(-1)?.nextOffset ?? from })
    return true
  }

  compact(id: number, baseOffset: Offset): void {
    const node = this.node(id)
    if (node.disk.pending.length > 0) return
    if (!node.accepted.removeBatch(baseOffset)) return
    node.durable.removeBatch(baseOffset)
    this.compacted.add(baseOffset)
  }

  /** Deletes the node's local records below `to`, as after an upload to tiered storage. They must be committed. */
  release(id: number, to: Offset): void {
    this.#accept(this.node(id), { kind: 'release', to })
  }

  // Shortcuts for scripts

  /** Pumps, syncs and delivers until nothing is left to do. */
  settle({ except = [] as readonly number[] } = {}): void {
    for (let rounds = 0; rounds < ROUNDS_MAX; rounds++) {
      let busy = false
      for (const node of this.nodes) {
        if (node.core === undefined || except.includes(node.id)) continue
        if (node.disk.pending.length > 0) {
          this.sync(node.id)
          busy = true
        }
        if (node.wantsPump) {
          this.pump(node.id)
          busy = true
        }
      }
      const [next] = this.network.inFlight.filter(({ from, to }) => !except.includes(to) && !except.includes(from))
      if (next !== undefined) {
        this.deliver(next)
        busy = true
      }
      if (!busy) return
    }
    assert(false, 'it never comes to rest')
  }

  /** Makes the node leader by firing its election timeout and letting the group settle. */
  elect(id: number): void {
    this.tick(id)
    this.settle()
    assert(this.core(id).role === 'leader', `node ${id} does not lead`)
    this.heartbeats()
  }

  leaders(): TestNode[] {
    return this.nodes.filter(({ core }) => core?.role === 'leader')
  }
}
