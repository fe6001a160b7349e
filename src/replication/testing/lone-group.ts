// Test support: one replica of a group on a node that is made of nothing, event by event. The test plays the other replicas, the
// disk and the time; what the replica asks of its log, its node and its listener is kept as short texts in one order.

import { assert } from '../../base/assert.ts'
import { asLeaderEpoch, asNodeId, asOffset, type NodeId, type Offset } from '../../base/brand.ts'
import { KNOWN_LEVELS } from '../../base/format-level.ts'
import { Limiter } from '../../env/limiter.ts'
import { Reader } from '../../protocol/reader.ts'
import { Writer } from '../../protocol/writer.ts'
import type { AppendAck, AppendRequest, Message } from '../../raft/messages.ts'
import type { SegmentRange } from '../../storage/store.ts'
import { readEntry } from '../batched/entry-codec.ts'
import { UNTHROTTLED } from '../catch-up/catch-up-throttle.ts'
import { DiskReads } from '../catch-up/disk-reads.ts'
import { FrameKind } from '../../peers/frame-kinds.ts'
import { RaftGroup } from '../group/group.ts'
import { decodeGroupMessage, encodeGroupMessage, type WireBatch } from '../group/group-codec.ts'
import type { GroupListener } from '../group/group-listener.ts'
import type { GroupNode } from '../group/group-node.ts'
import { DEFAULT_TIMING } from '../options.ts'
import { type FrameNotes, payloadCrc } from '../../peers/transport/frames.ts'
import type { Lane } from '../../peers/transport/transport.ts'
import { at, FakeLog, type FakeLogOptions, oneRecord, show } from './fake-log.ts'

export interface LoneGroupOptions extends FakeLogOptions {
  readonly voters?: number
  /** Others that can be reached when the group starts. */
  readonly up?: readonly number[]
  readonly level?: number
  /** Named by the test where it starts the group itself. */
  readonly started?: boolean
  readonly commitMayWait?: boolean
}

export interface Sent {
  readonly to: number
  readonly lane: Lane
  readonly message: Message<WireBatch>
  readonly bytes: Uint8Array
  /** The connection says that it has the frame. */
  readonly onTaken: FrameNotes['onTaken']
}

/** Replica 1. Its log holds epoch 1 from 0 on, all of it durable. */
export class LoneGroup {
  readonly log: FakeLog
  readonly group: RaftGroup
  /** What was asked of the log, the node and the listener, in order. */
  readonly trace: string[] = []
  /** Whether the peers take batched frames. */
  batches = false
  /** How many messages were entries of such frames. */
  entries = 0
  /** Since `takeSent`. An entry is filled after it was added, so it is decoded later. */
  readonly #sent: (() => Sent)[] = []
  nowMs = 1_000
  /** As the node knows it. */
  deadlineMs = Infinity
  /** What the node answers. */
  readonly up = new Set<number>()
  admits: GroupNode['store']['admits'] = () => true
  takes: (lane: Lane) => boolean = () => true
  confirms: () => Promise<boolean> = () => Promise.resolve(true)
  /** What a listener wants to keep before a log start moves on. */
  keeps: Promise<void> | undefined
  /** Of the formats in this node's directory. */
  readonly level: number
  /** The latest level that the build of another node knows, where it is not this one. */
  readonly knows = new Map<number, number>()
  /** Snapshots that are sent at a time. */
  readonly installs = new Limiter(1)
  readonly throttle: GroupNode['throttle'] = {
    acquire: () => ({ maxBytes: 1 << 20, sent: () => {}, release: () => {} }),
    config: { rate: () => Number.MAX_SAFE_INTEGER, sidesOf: () => UNTHROTTLED },
    hasProduced: false,
  }
  /** What a learner's node answers when it is asked to verify the bucket. */
  remoteStart = ({ to }: SegmentRange): Promise<Offset | undefined> => Promise.resolve(to)
  /** As the listener says it. */
  remoteEnd: Offset | undefined
  #flushes: (() => void)[] = []

  constructor(options: LoneGroupOptions = {}) {
    const tell = (what: string): void => void this.trace.push(what)
    const { voters = 3, up = [2, 3], started = true, level = KNOWN_LEVELS.max } = options
    this.level = level
    for (const peer of up) this.up.add(peer)
    this.log = new FakeLog(options, tell)
    this.group = new RaftGroup({
      node: this.#node(tell),
      stored: this.log,
      descriptor: {
        voters: Array.from({ length: voters }, (_, i) => ({ nodeId: asNodeId(i + 1), directoryId: `d${i + 1}` })),
      },
      commitMayWait: options.commitMayWait ?? false,
      listenerOf: (group) => this.#listener(group, tell),
    })
    if (started) this.group.start()
  }

  get raft(): RaftGroup['raft'] {
    return this.group.raft
  }

  /** What was told since the last call. */
  takeTrace(): string[] {
    return this.trace.splice(0)
  }

  takeSent(): Sent[] {
    return this.#sent.splice(0).map((decode) => decode())
  }

  /** `kind to node`, of what was sent since the last call. */
  takeKinds(): string[] {
    return this.takeSent().map(({ to, message }) => `${message.kind} to ${to}`)
  }

  /** What was accepted is durable. */
  sync(): void {
    this.log.sync()
  }

  /** Whoever asked the store for a flush hears of it, in the next turn. */
  flush(): void {
    for (const resolve of this.#flushes.splice(0)) resolve()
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

  /** From another replica, as it comes off the wire. */
  receive(from: number, message: Message, batches: readonly Uint8Array[] = []): void {
    const writer = new Writer(160)
    encodeGroupMessage(writer, this.group.id, message, batches)
    this.group.receive(asNodeId(from), decodeGroupMessage(new Reader(Buffer.concat(writer.finish()))))
  }

  /** An append of the leader 2 in epoch 2, which starts at 6. */
  append(changes: Partial<AppendRequest<never>> = {}, batches: readonly Uint8Array[] = []): void {
    this.receive(2, { ...APPEND, ...changes }, batches)
  }

  ack(from: number, changes: Partial<AppendAck> = {}): void {
    const position = changes.durable ?? this.raft.end
    const round = this.raft.appendFields.round
    const ack = { kind: 'ack', term: this.raft.term, durable: position, accepted: position } as const
    this.receive(from, { ...ack, logStart: asOffset(0), round, suspect: false, begunBelow: asOffset(0), ...changes })
  }

  /** Stands for epoch 2, its vote is not durable yet. */
  campaign(): void {
    this.tick()
    const reply = { kind: 'pre-vote-reply', term: asLeaderEpoch(this.raft.term) } as const
    const forTerm = asLeaderEpoch(this.raft.term + 1)
    for (const peer of this.up) this.receive(peer, { ...reply, forTerm, granted: true })
    assert(this.raft.role === 'candidate', `a ${this.raft.role}`)
  }

  /** Leads the next epoch; its start is durable nowhere. */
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

  /** Leads, and every follower that can be reached holds everything, as it has said. */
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

  /** One batch of one record, as leader. */
  write(payloadBytes = 20): ReturnType<RaftGroup['append']> {
    return this.group.append(oneRecord(-1, 0, payloadBytes), undefined)
  }

  /** What the listener says when a follower needs a snapshot that is not there. */
  snapshotComes = false

  #listener(group: RaftGroup, tell: (what: string) => void): GroupListener {
    return {
      onReplicated: (_, baseOffset) => tell(`replicated ${baseOffset}`),
      onTruncated: (to) => tell(`truncated to ${show(to)}`),
      beforeLogStart: () => this.keeps,
      onLogStart: (logStart) => tell(`log start ${logStart}`),
      snapshotWanted: () => {
        tell('snapshot wanted')
        return this.snapshotComes
      },
      remoteEnd: () => this.remoteEnd,
      onSnapshot: () => tell('snapshot'),
      onCommitted: (commit) => tell(`committed ${show(commit)}`),
      onAcknowledged: () => tell('acknowledged'),
      onRole: () => tell(`${group.raft.role} in ${group.raft.term}`),
    }
  }

  #node(tell: (what: string) => void): GroupNode {
    return {
      nodeId: asNodeId(1),
      store: {
        admits: (bytes, priority) => this.admits(bytes, priority),
        flush: () => new Promise<void>((resolve) => this.#flushes.push(resolve)),
        level: this.level,
        directoryId: 'd1',
      },
      throttle: this.throttle,
      remoteStarts: { ask: (_, __, range) => this.remoteStart(range) },
      established: () => {},
      raiseLevel: (level) => tell(`raise level to ${level}`),
      knowsLevel: (node, level) => level <= (this.knows.get(node) ?? KNOWN_LEVELS.max),
      clock: { nowMs: () => this.nowMs, monotonicMs: () => this.nowMs },
      random: { float: () => 0.5, below: () => 0, bytes: (count) => new Uint8Array(count) },
      timing: DEFAULT_TIMING,
      diskReads: new DiskReads(),
      installs: this.installs,
      observer: { stepped: () => {}, closed: () => tell('closed') },
      isUp: (node) => node === 1 || this.up.has(node),
      lacksSpace: () => false,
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
      termChanged: () => tell(`term changed to ${this.group.vouchedEpoch}`),
      confirm: (_, voters, epoch) => {
        tell(`confirm ${epoch} with ${voters.nodes.join(' ')}`)
        return this.confirms()
      },
      heal: () => tell('heal'),
      failed: (what, error) => {
        tell(`${what} failed: ${String(error)}`)
        // The process has ended; here it would be a rejection that nobody handles.
        return undefined as never
      },
    }
  }

  #addEntry(to: NodeId, lane: Lane, length: number): ReturnType<GroupNode['addEntry']> {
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
    { to, lane, crc, onTaken }: { readonly to: NodeId; readonly lane: Lane } & FrameNotes,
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
