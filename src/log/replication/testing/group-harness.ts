// Test support: one replica of a group on a fake node, driven event by event. The test plays the other replicas, the
// disk and the clock. The replica's calls to its log, node and listener are recorded as short strings in one trace.

import { assert } from '#foundation/base/assert.ts'
import { asLeaderEpoch, asNodeId, asOffset, type NodeId, type Offset } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import type { AppendAck, AppendRequest, Message } from '#log/raft/messages.ts'
import type { SegmentRange } from '#log/storage/store.ts'
import { readEntry } from '../batched/entry-codec.ts'
import { UNTHROTTLED } from '../catch-up/catch-up-throttle.ts'
import { CatchUpReadScheduler } from '../catch-up/disk-reads.ts'
import { FollowerGains } from '../catch-up/follower-gains.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { RaftGroup } from '../group/group.ts'
import { decodeGroupMessage, encodeGroupMessage, type WireBatch } from '../group/group-codec.ts'
import type { GroupListener } from '../group/group-listener.ts'
import type { RaftGroupServices } from '../group/group-services.ts'
import { DEFAULT_TIMING } from '../options.ts'
import { type FrameSendOptions, payloadCrc } from '#log/peers/transport/frames.ts'
import type { Lane } from '#log/peers/transport/transport.ts'
import { ExpressBudget } from '../leader/express-budget.ts'
import type { DamagedActivity } from '../loss/replica-repair.ts'
import { fixedDistances } from './distances.ts'
import { at, FakeLog, type FakeLogOptions, buildSingleRecordBatch, formatLogPosition } from './fake-log.ts'

export interface RaftGroupHarnessOptions extends FakeLogOptions {
  readonly voters?: number
  /** The peers that are reachable when the group starts. */
  readonly up?: readonly number[]
  /** Set to false if the test starts the group itself. */
  readonly started?: boolean
  readonly commitMayWait?: boolean
}

export interface SentRaftMessage {
  readonly to: number
  readonly lane: Lane
  readonly message: Message<WireBatch>
  readonly bytes: Uint8Array
  /** Call this to simulate that the connection has consumed the frame. */
  readonly onTaken: FrameSendOptions['onTaken']
}

/** A replica under test on node 1. Its log holds epoch 1 from offset 0, all of it durable. */
export class RaftGroupHarness {
  readonly log: FakeLog
  readonly group: RaftGroup
  /** The calls to the log, the node and the listener, in order. */
  readonly trace: string[] = []
  /** Whether the peers accept batched frames. */
  batches = false
  /** The number of messages that were sent as entries of batched frames. */
  entries = 0
  /** The messages sent since `takeSent`. They are decoded lazily, because an entry is filled after it was added. */
  readonly #sent: (() => SentRaftMessage)[] = []
  nowMs = 1_000
  /** The group's deadline, as last reported to the node. */
  deadlineMs = Infinity
  /** The fake node's view of live peers, disk space, lanes and leadership confirmation. Tests may override these. */
  readonly up = new Set<number>()
  admits: RaftGroupServices['store']['admits'] = () => true
  takes: (lane: Lane) => boolean = () => true
  confirms: () => Promise<boolean> = () => Promise.resolve(true)
  lacksSpace = false
  mayVoteWith: RaftGroupServices['mayVoteWith'] = () => true
  /** What the replica may do although its log is damaged. */
  readonly tolerated = new Set<DamagedActivity>()
  toleratesDamage = (activity: DamagedActivity): boolean => this.tolerated.has(activity)
  /** Returned by the listener's `beforeLogStart`, so that a test can delay a log start. */
  keeps: Promise<void> | undefined
  /** Limits concurrent snapshot transfers. */
  readonly installs = new Limiter(1)
  readonly throttle: RaftGroupServices['throttle'] = {
    acquire: () => ({ maxBytes: 1 << 20, sent: () => {}, release: () => {} }),
    config: { rate: () => Number.MAX_SAFE_INTEGER, sidesOf: () => UNTHROTTLED },
    hasProduced: false,
  }
  /** The response of a learner's node when it is asked to verify tiered storage. */
  remoteStart = ({ to }: SegmentRange): Promise<Offset | undefined> => Promise.resolve(to)
  /** The result of the listener's `remoteEnd`. */
  remoteEnd: Offset | undefined

  /** The followers whose data lane has a backlog. */
  readonly backlogged = new Set<number>()
  /** Whether the writes come from a quiet client. */
  isClientQuiet = false
  readonly express = new ExpressBudget()

  constructor(options: RaftGroupHarnessOptions = {}) {
    const tell = (what: string): void => void this.trace.push(what)
    const { voters = 3, up = [2, 3], started = true } = options
    for (const peer of up) this.up.add(peer)
    this.log = new FakeLog(options, tell)
    this.group = new RaftGroup({
      node: this.#node(tell),
      stored: this.log,
      initialVoters: new VoterSet(
        Array.from({ length: voters }, (_, i) => ({ nodeId: asNodeId(i + 1), directoryId: `d${i + 1}` })),
      ),
      commitMayWait: options.commitMayWait ?? false,
      listenerOf: (group) => this.#listener(group, tell),
    })
    if (started) this.group.start()
  }

  get raft(): RaftGroup['raft'] {
    return this.group.raft
  }

  /** Returns the trace since the last call. */
  takeTrace(): string[] {
    return this.trace.splice(0)
  }

  takeSent(): SentRaftMessage[] {
    return this.#sent.splice(0).map((decode) => decode())
  }

  /** Returns the messages sent since the last call, as `kind to node`. */
  takeKinds(): string[] {
    return this.takeSent().map(({ to, message }) => `${message.kind} to ${to}`)
  }

  /** Makes all accepted writes durable. */
  sync(): void {
    this.log.sync()
  }

  comesUp(peer: number): void {
    this.up.add(peer)
    this.group.peerUp(asNodeId(peer))
  }

  goesDown(peer: number): void {
    this.up.delete(peer)
    this.group.peerDown(asNodeId(peer))
  }

  tick(): void {
    this.nowMs = this.deadlineMs
    this.group.tick()
  }

  /** Delivers a message from another replica, through the wire codec. */
  receive(from: number, message: Message, batches: readonly Uint8Array[] = []): void {
    const writer = new Writer(160)
    encodeGroupMessage(writer, this.group.id, message, batches)
    this.group.receive(asNodeId(from), decodeGroupMessage(new Reader(Buffer.concat(writer.finish()))))
  }

  /** Delivers an append from leader 2 in epoch 2, which starts at offset 6. */
  append(changes: Partial<AppendRequest<never>> = {}, batches: readonly Uint8Array[] = []): void {
    this.receive(2, { ...APPEND, ...changes }, batches)
  }

  ack(from: number, changes: Partial<AppendAck> = {}): void {
    const position = changes.durable ?? this.raft.end
    const round = this.raft.appendFields.round
    const ack = { kind: 'ack', term: this.raft.term, durable: position, accepted: position } as const
    this.receive(from, { ...ack, logStart: asOffset(0), round, suspect: false, begunBelow: asOffset(0), ...changes })
  }

  /** Becomes a candidate for epoch 2. Its own vote is not durable yet. */
  campaign(): void {
    this.tick()
    const reply = { kind: 'pre-vote-reply', term: asLeaderEpoch(this.raft.term) } as const
    const forTerm = asLeaderEpoch(this.raft.term + 1)
    for (const peer of this.up) this.receive(peer, { ...reply, forTerm, granted: true })
    assert(this.raft.role === 'candidate', `a ${this.raft.role}`)
  }

  /** Becomes the leader of the next epoch. The epoch start is not durable anywhere yet. */
  lead(): this {
    this.campaign()
    this.sync()
    const request = this.takeSent().find(({ message }) => message.kind === 'vote')?.message
    assert(request?.kind === 'vote', 'it asked for votes')
    const { term, candidacy } = request
    const grant = { kind: 'vote-grant', term, candidacy, logStart: asOffset(0) } as const
    for (const peer of this.up) this.receive(peer, grant)
    assert(this.raft.role === 'leader', `a ${this.raft.role}`)
    return this
  }

  /** Becomes the leader, and has all reachable followers acknowledge the log, so that the epoch start is committed. */
  established(): this {
    this.lead()
    this.sync()
    this.group.pump()
    for (const peer of this.up) this.ack(peer)
    this.group.pump()
    assert(this.raft.established, 'established')
    this.takeTrace()
    this.takeSent()
    return this
  }

  write(payloadBytes = 20): ReturnType<RaftGroup['append']> {
    return this.group.append(buildSingleRecordBatch(-1, 0, payloadBytes), undefined)
  }

  /** The result of the listener's `snapshotWanted`. */
  snapshotComes = false

  #listener(group: RaftGroup, tell: (what: string) => void): GroupListener {
    return {
      onReplicated: (_, baseOffset) => tell(`replicated ${baseOffset}`),
      onTruncated: (to) => tell(`truncated to ${formatLogPosition(to)}`),
      beforeLogStart: () => this.keeps,
      onLogStart: (logStart) => tell(`log start ${logStart}`),
      snapshotWanted: () => {
        tell('snapshot wanted')
        return this.snapshotComes
      },
      remoteEnd: () => this.remoteEnd,
      onSnapshot: () => tell('snapshot'),
      onCommitted: (commit) => tell(`committed ${formatLogPosition(commit)}`),
      onAcknowledged: () => tell('acknowledged'),
      onRole: () => tell(`${group.raft.role} in ${group.raft.term}`),
    }
  }

  #node(tell: (what: string) => void): RaftGroupServices {
    return {
      nodeId: asNodeId(1),
      store: { admits: (bytes, priority) => this.admits(bytes, priority), directoryId: 'd1' },
      throttle: this.throttle,
      remoteStarts: { ask: (_, __, range) => this.remoteStart(range) },
      roleChanged: () => {},
      preVoteReceived: () => {},
      hasRoom: () => true,
      hasBacklog: (to) => this.backlogged.has(to),
      peerEventCount: 0,
      deliverPeerEvents: () => {},
      awaitDrain: () => tell('awaits drain'),
      clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      jitter: () => 0.5,
      timing: DEFAULT_TIMING,
      distances: fixedDistances({ monotonicMs: () => this.nowMs }),
      diskReads: new CatchUpReadScheduler({ pace: () => Promise.resolve() }),
      gains: new FollowerGains(),
      express: this.express,
      isClientQuiet: () => this.isClientQuiet,
      installs: this.installs,
      observer: { stepped: () => {}, closed: () => tell('closed') },
      addPartner: () => {},
      isUp: (node) => node === 1 || this.up.has(node),
      lacksSpace: () => this.lacksSpace,
      mayLead: (node) => this.up.has(node),
      send: (to, lane, frame, notes) => this.#send({ to, lane, ...notes }, frame, tell),
      addEntry: (to, lane, bytes) => this.#addEntry(to, lane, bytes),
      markDirty: () => tell('dirty'),
      commitWaits: () => tell('commit waits'),
      deadlineMoved: ({ deadlineMs }) => {
        this.deadlineMs = deadlineMs
      },
      claim: (_, epoch) => tell(`claim ${epoch}`),
      unclaim: () => tell('unclaim'),
      termChanged: () => tell(`term changed to ${this.group.trustedEpoch}`),
      confirm: (_, voters, epoch) => {
        tell(`confirm ${epoch} with ${voters.nodes.join(' ')}`)
        return this.confirms()
      },
      mayVoteWith: (peer) => this.mayVoteWith(peer),
      keepCommitted: () => tell('keep committed'),
      heal: () => tell('heal'),
      toleratesDamage: (_, activity) => this.toleratesDamage(activity),
      failed: (what, error) => {
        tell(`${what} failed: ${String(error)}`)
        // A real node would exit here. Throwing would only cause an unhandled rejection.
        return undefined as never
      },
    }
  }

  #addEntry(to: NodeId, lane: Lane, length: number): ReturnType<RaftGroupServices['addEntry']> {
    if (!this.batches || !this.takes(lane)) return undefined
    const frame = new Uint8Array(length).fill(0xee)
    this.entries++
    this.#sent.push(() => {
      const { message, bytes, end } = readEntry(frame, 0)
      assert(end === length, 'the entry fills its space')
      return { to, lane, message, bytes, onTaken: undefined }
    })
    return { bytes: frame, at: 0 }
  }

  #send(
    { to, lane, crc, onTaken }: { readonly to: NodeId; readonly lane: Lane } & FrameSendOptions,
    frame: readonly Uint8Array[],
    tell: (what: string) => void,
  ): boolean {
    assert(crc === undefined || crc === payloadCrc(frame), 'the checksum of the frame')
    const reader = new Reader(Buffer.concat(frame))
    assert(reader.uint8() === FrameKind.GROUP, 'a frame of the groups')
    const { message, bytes } = decodeGroupMessage(reader)
    if (!this.takes(lane)) return false
    tell(`send ${message.kind} to ${to}`)
    this.#sent.push(() => ({ to, lane, message, bytes, onTaken }))
    return true
  }
}

export const APPEND: AppendRequest<never> = {
  kind: 'append',
  term: asLeaderEpoch(2),
  prev: at(1, 6),
  starts: [{ epoch: asLeaderEpoch(2), start: asOffset(6) }],
  batches: [],
  commit: at(1, 0),
  logStart: asOffset(0),
  probe: true,
  round: 0,
}
