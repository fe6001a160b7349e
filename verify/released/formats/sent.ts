// The continuous traffic between nodes: frames, heartbeats and Raft messages. RPCs are in `calls.ts`.

import { asLeaderEpoch, asLogId, asNodeId, asOffset, type LogId } from '#foundation/base/brand.ts'
import type { Position } from '#foundation/base/position.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { DiskHealth } from '#log/peers/disk-health.ts'
import { decodeGroupMessage, encodeGroupMessage } from '#log/replication/group/group-codec.ts'
import { readGroupId } from '#log/replication/group/group-id.ts'
import {
  decodeLaggingReplicas,
  encodeLaggingReplicas,
  type LaggingReplicasByGroup,
} from '#log/replication/leader/in-sync.ts'
import { decodeHeartbeat, encodeHeartbeat, type Heartbeat } from '#log/peers/liveness/heartbeat.ts'
import { FrameReader, frameHeader } from '#log/peers/transport/frames.ts'
import { UncreatedRaftGroupTracker } from '#log/replication/unknown-groups.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import type { Message } from '#log/raft/messages.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { type Format, format } from './format.ts'

const LARGE = 2 ** 40 + 77
const [one, two] = [asNodeId(1), asNodeId(2 ** 31 - 1)]
const GROUP = asLogId('kX3tPq9WQ0mZr5uYf2bN1A-0')

const frame = format<Uint8Array>({
  name: 'frame',
  values: [Uint8Array.of(1), new Uint8Array(100_000).fill(7)],
  write: (payload) => Buffer.concat([frameHeader([payload]), payload]),
  read: (bytes) => new FrameReader({ frameBytesMax: 1 << 20 }).push(bytes)[0],
})

const quietHeartbeat: Heartbeat = {
  fromBoot: 'a',
  toBoot: 'b',
  session: 1,
  echoSession: 0,
  seq: 127,
  round: 128,
  urgent: false,
  objectionsVersion: LARGE,
  receipt: { seq: 2, claims: 3, objections: 4, status: 5, round: LARGE },
  claims: undefined,
  objections: undefined,
  status: undefined,
}

const heartbeat = format<Heartbeat>({
  name: 'heartbeat',
  values: [
    quietHeartbeat,
    {
      ...quietHeartbeat,
      urgent: true,
      claims: {
        after: 3,
        through: 300,
        entries: [
          { version: 4, group: GROUP, epoch: asLeaderEpoch(2 ** 31 - 1) },
          { version: 299, group: GROUP, epoch: undefined },
        ],
      },
      objections: {
        after: 0,
        through: 3,
        entries: [
          { version: 1, claim: 8, objection: 'unknown' },
          { version: 2, claim: LARGE, objection: 'withdrawn' },
          { version: 3, claim: 9, objection: asLeaderEpoch(0) },
        ],
      },
      status: { version: 2, bytes: Uint8Array.of(1, 7) },
    },
  ],
  write: encodeHeartbeat,
  read: decodeHeartbeat,
})

interface Fit {
  readonly isFull: boolean
  readonly isSuspect: boolean
  readonly isLeaving: boolean
}

/** The disk status that a node reports in its heartbeats, as the other nodes interpret it. */
const fitness = format<Fit>({
  name: 'status of a node',
  values: [
    { isFull: false, isSuspect: false, isLeaving: false },
    { isFull: true, isSuspect: false, isLeaving: false },
    { isFull: false, isSuspect: true, isLeaving: false },
    { isFull: false, isSuspect: false, isLeaving: true },
  ],
  write: (fit) => {
    const said: Uint8Array[] = []
    const node = fitnessOf(fit, (status) => said.push(status))
    node.start()
    if (fit.isLeaving) node.leave()
    node.close()
    return said.at(-1)!
  },
  read: (bytes) => {
    const node = fitnessOf({ isFull: false, isSuspect: false, isLeaving: false }, () => undefined)
    node.onStatus(two, bytes)
    return { takesOver: node.mayPeerTakeOver(two), isTrusted: node.isPeerTrusted(two) }
  },
  means: ({ isFull, isSuspect, isLeaving }) => ({ takesOver: !isFull && !isLeaving, isTrusted: !isSuspect }),
})

function fitnessOf({ isFull, isSuspect }: Fit, say: (status: Uint8Array) => void): DiskHealth {
  const time = new FakeClock()
  return new DiskHealth({
    clock: time,
    timers: time,
    say,
    isFull: () => isFull,
    isSuspect: () => isSuspect,
    flush: () => Promise.resolve(),
    syncs: () => 0,
    onChanged: () => undefined,
    onHandOver: () => undefined,
  })
}

const at = (epoch: number, offset: number): Position => ({ epoch: asLeaderEpoch(epoch), offset: asOffset(offset) })
const epochs = [
  { epoch: asLeaderEpoch(2), start: asOffset(0) },
  { epoch: asLeaderEpoch(5), start: asOffset(LARGE) },
]
const term = asLeaderEpoch(2 ** 31 - 1)
const logStart = asOffset(LARGE + 1)
const round = 0xffff_ffff
const install = {
  term,
  logStart,
  begin: logStart,
  keep: at(5, LARGE),
  tombstonesRemovedBelow: asOffset(LARGE + 2),
  epochs,
}

const groupMessages: { readonly [Kind in Message['kind']]: readonly (Message & { readonly kind: Kind })[] } = {
  'pre-vote': [{ kind: 'pre-vote', term, end: at(-1, 0) }],
  'pre-vote-reply': [
    { kind: 'pre-vote-reply', term, forTerm: asLeaderEpoch(3), granted: true },
    { kind: 'pre-vote-reply', term, forTerm: asLeaderEpoch(3), granted: false },
  ],
  vote: [{ kind: 'vote', term, end: at(4, LARGE), candidacy: round }],
  'vote-grant': [{ kind: 'vote-grant', term, candidacy: round, logStart }],
  'vote-refusal': [{ kind: 'vote-refusal', term }],
  append: [true, false].map((probe) => ({
    kind: 'append',
    term,
    prev: at(4, 8),
    commit: at(3, 7),
    logStart,
    probe,
    round,
    starts: epochs,
    batches: [],
  })),
  ack: [true, false].map((suspect) => ({
    kind: 'ack',
    term,
    durable: at(4, 9),
    accepted: at(4, 10),
    logStart,
    round,
    suspect,
    begunBelow: asOffset(LARGE + 3),
  })),
  mismatch: [{ kind: 'mismatch', term, prev: at(3, 1), end: at(4, 2), logStart, epochs }],
  deferred: [{ kind: 'deferred', term }],
  install: [
    { kind: 'install', ...install, snapshot: undefined },
    { kind: 'install', ...install, snapshot: { at: at(5, LARGE), totalBytes: 900, from: 0 } },
  ],
  clear: [{ kind: 'clear', term, at: at(4, 5), round }],
  'timeout-now': [{ kind: 'timeout-now', term }],
  'higher-term': [{ kind: 'higher-term', term }],
}

const groupMessage = format<Message>({
  name: 'message of a group',
  values: Object.values(groupMessages).flat(),
  write: (message) => written((writer) => encodeGroupMessage(writer, GROUP, message, tailOf(message))),
  read: (bytes) => withoutSource(decodeGroupMessage(new Reader(bytes))),
  means: (message) => {
    const bytes = Buffer.concat(tailOf(message))
    const batch = { baseOffset: 0, nextOffset: 1, at: 0 }
    const summary = { baseOffset: 0, lastOffset: 0, bytes: bytes.length, maxTimestampMs: LARGE }
    const batches = message.kind === 'append' ? { batches: [{ ...batch, summary }] } : {}
    return { group: GROUP, message: { ...carried(message), ...batches }, bytes }
  },
})

/** Returns the message's fields that go on the wire. An install message's `begin` is not sent, because it equals the log start offset. */
function carried(message: Message): object {
  if (message.kind !== 'install') return message
  const { begin: _, ...fields } = message
  return fields
}

/** Drops the batches' buffer, which is an implementation detail of the decoder. */
function withoutSource({ message, ...rest }: ReturnType<typeof decodeGroupMessage>): unknown {
  if (message.kind !== 'append') return { message: carried(message), ...rest }
  const batches = message.batches.map(({ baseOffset, nextOffset, at, summary }) => ({
    baseOffset,
    nextOffset,
    at,
    summary,
  }))
  return { message: { ...message, batches }, ...rest }
}

/** Returns the payload that follows a message's fields. */
function tailOf(message: Message): Uint8Array[] {
  if (message.kind === 'append') {
    return [buildBatch([{ key: null, value: Uint8Array.of(1), timestampMs: LARGE }])]
  }
  const hasPiece = message.kind === 'install' && message.snapshot !== undefined
  return hasPiece ? [Uint8Array.of(1, 2), Uint8Array.of(3)] : []
}

function written(write: (writer: Writer) => void): Uint8Array {
  const writer = new Writer()
  write(writer)
  return Buffer.concat(writer.finish())
}

/** The message by which a node tells a peer that a previously missing replica now exists. */
const groupHere = format<LogId>({
  name: 'word that a replica is here now',
  values: [GROUP],
  write: (group) => {
    const sent: Uint8Array[] = []
    const unknown = new UncreatedRaftGroupTracker((_, chunks) => void sent.push(Buffer.concat(chunks)))
    unknown.onMessage(one, group, { kind: 'pre-vote', term })
    unknown.opened(group)
    return sent[0]!
  },
  read: (bytes) => readGroupId(new Reader(bytes.subarray(1))),
})

const lagging = format<LaggingReplicasByGroup>({
  name: 'replicas that are not in sync',
  values: [new Map(), new Map([[GROUP, [one, two]]])],
  write: (groups) => written((writer) => encodeLaggingReplicas(writer, groups)),
  read: (bytes) => decodeLaggingReplicas(new Reader(bytes)),
})

export const sent: readonly Format[] = [frame, heartbeat, fitness, groupMessage, groupHere, lagging]
