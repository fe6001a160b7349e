// Requests and responses of every RPC between nodes. A sample lists their values, or records a real caller and its handler.

import assert from 'node:assert/strict'
import { ADD_GROUP_LIST_RPC, COPY_GROUP_LISTS_RPC, FIND_GROUP_LIST_RPC } from '#node/admin/callers/sso/group-lists.ts'
import { LagExclusionCounter, type LagExclusionCounterOptions } from '#node/admin/metrics/skipped-offsets.ts'
import { SCRUB_RPC } from '#node/admin/scrub/cluster-scrub.ts'
import { REPLICA_REPORT_RPC } from '#node/admin/survival/replica-report.ts'
import { DISCARD_PERMIT_RPC } from '#log/replication/loss/discard-permits.ts'
import { TRAFFIC_RPC } from '#node/admin/traffic/traffic-report.ts'
import { NodeClusterProbe } from '#node/admin/scaling/cluster-probe.ts'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { FeatureLevel, CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import { RpcMethodId } from '#log/peers/methods.ts'
import type { RawRpcHandler, RpcTransport } from '#log/peers/rpc.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { ReplicatedLog } from '#log/replicated-log/replicated-log.ts'
import { DATA_LANE_PING_RPC, HEALTH_REPORT_RPC, type HealthReport, LINK_TEST_RPC } from '#log/health/health-rpc.ts'
import { BUILD_INFO_RPC } from '#log/peers/peer-build-tracker.ts'
import { LIVE_PEERS_RPC, PEER_CLAIMS_RPC } from '#log/peers/witness-rpc.ts'
import { SHUTDOWN_ORDER_RPC } from '#log/peers/stop-order.ts'
import { LOG_ERAS_RPC } from '#log/replication/loss/log-eras.ts'
import { CATCH_UP_CREDIT_RPC } from '#log/replication/catch-up/catch-up-throttle.ts'
import { LEARNER_PROGRESS_RPC } from '#log/replication/catch-up/learner-progress.ts'
import { VERIFY_TIERED_RANGE_RPC } from '#log/replication/catch-up/remote-starts.ts'
import {
  SCHEDULE_COPY_ONCE_RPC,
  SCHEDULE_COPY_RPC,
  SCHEDULE_FIND_COPIES_RPC,
  SCHEDULE_STATUS_RPC,
} from '#kafka/schedule/schedule-rpc.ts'
import { SCHEMA_REGISTRY_RPC } from '#kafka/schema-registry/rpc.ts'
import { CONTROLLER_RPC } from '#node/server/metadata/open-metadata.ts'
import { SHARE_PAUSE_RPC } from '#kafka/share/fetch/pause-rpc.ts'
import { SHARE_PARTITION_RPC } from '#kafka/share/leader-rpc.ts'
import { WAKE_GATES_RPC } from '#kafka/share/limits/limit-gates.ts'
import { FORWARD_ACKNOWLEDGEMENTS_RPC, HAND_OVER_RPC, LIST_JOBS_RPC } from '#kafka/share/queue-rpc.ts'
import { JOB_PROGRESS_RPC } from '#kafka/share/job-progress.ts'
import { WAITING_COPIES_RPC } from '#kafka/share/waiting-copies.ts'
import {
  ACKNOWLEDGE_RPC,
  ACQUIRE_RPC,
  RECORDS_AVAILABLE_RPC,
  UNDO_ACQUIRE_RPC,
} from '#kafka/share/receipts/receipt-rpc.ts'
import { newStateCommand, SHARE_STATE_RPC, StateCommandKind } from '#kafka/share/state/state-commands.ts'
import {
  TRANSACTION_LOOKUP_RPC,
  ADD_PARTITION_TO_TXN_RPC,
  CLOSE_CUT_RPC,
  HOLD_RPC,
  MARKER_RPC,
  ORPHAN_CHECK_RPC,
} from '#kafka/transactions/rpc/messages.ts'
import { LAG_PROBE_RPC } from '#kafka/lag/probe-rpc.ts'
import { ID_EXCHANGES } from './ids.ts'
import { LOSS_EXCHANGES } from './losses.ts'
import * as today from '../formats/all.ts'
import { plain } from '../formats/format.ts'
import { runRpcConversation } from '../talk.ts'
import { exchange, type WireMessageSample } from './sample.ts'
import { HISTORY_RPC } from '#log/peers/history/history-messages.ts'
import { replicaReportOf, TRAFFIC_QUERY, TRAFFIC_REPORT } from './node-reports.ts'

type MethodName = keyof typeof RpcMethodId

const [one, four] = [asNodeId(1), asNodeId(4)]
const queue = { groupId: 'workers', topicId: 'AAECAwQFBgcICQoLDA0ODw' }
const leader = { nodeId: four, epoch: asLeaderEpoch(1) }

/** A transport that routes calls to the handler registered last. `sent` collects each request and its response. */
function loopback(expected: number) {
  let handler: RawRpcHandler | undefined
  const sent: Uint8Array[] = []
  const calls: RpcTransport = {
    handle: (method, one) => {
      assert.equal(method, expected)
      handler = one
    },
    call: async (_, method, body) => {
      assert.equal(method, expected)
      const response = await handler!(one, body)
      sent.push(body, response)
      return response
    },
  }
  return { calls, sent }
}

/**
 * A sample of the skipped-offsets RPC. The leader has partition 0, with transaction markers at offsets 7 to 9, and does not have
 * partition 1.
 */
const skippedOffsets: WireMessageSample = async () => {
  const { calls, sent } = loopback(18)
  const timers = new FakeClock()
  const position = { topic: 't', partition: 0, offset: 2, readCommitted: true }
  const asking = new LagExclusionCounter({
    timers,
    calls,
    host: { leaderOf: () => leader },
    controller: {
      image: { features: new Map([[CHRONIK_FEATURE_NAME, FeatureLevel.LINK]]), topics: new Map([['t', { id: 'id' }]]) },
    },
    partitions: { getById: () => undefined },
    positions: () => [position, { ...position, partition: 1, readCommitted: false }],
  } as unknown as LagExclusionCounterOptions)
  const partition = {
    log: { logStart: 4, highWatermark: 10 },
    lastStableOffset: 10,
    producers: { state: { transactionIndex: { isUnused: false, recordsEnd: 7 } } },
    countUndelivered: () => Promise.resolve(5),
  }
  const getById = (_: string, index: number): unknown => (index === 0 ? partition : undefined)
  void new LagExclusionCounter({ timers, calls, partitions: { getById } } as unknown as LagExclusionCounterOptions)
  await asking.refresh()
  const counts = [asking.of(position), asking.withDeleted(position), asking.of({ ...position, offset: 8 })]
  assert.deepEqual(counts, [5, 7, 2])
  return sent
}

const scrubPass = {
  number: 2,
  isRequested: true,
  startedMs: 7,
  verifiedBytes: 5,
  findingCount: 1,
  findings: [{ kind: 'segment', file: 'f' }],
} as const

const healthReport: HealthReport = {
  signals: { 'disk-reads': 4000, flapping: 1 },
  urgency: 4,
  verdict: { isDemoted: true, isBackingOff: false, causes: [{ cause: 'disk-reads', detail: 'reads hang' }] },
  isStale: false,
  metadataOffset: 9,
  isController: false,
  loopLagMs: 2,
  peakBytesPerSecond: 1000,
  caller: { backlogMs: 300, outages: 2, backOffMs: 30_000 },
}

const diskUsage: WireMessageSample = async () => {
  const { calls, sent } = loopback(23)
  const { disk, timers } = new Simulation(1).host('node').boot()
  Object.assign(disk, { freeBytes: async () => 30, sizeBytes: async () => 100 })
  const probe = new NodeClusterProbe({
    env: { disk, timers },
    dataDir: '/',
    isTrusted: () => true,
    host: {
      nodeId: one,
      isUp: () => true,
      isLeaderEligible: () => true,
      isDemoted: () => false,
      get: (id) => (id === log ? ({ bytes: 7 } as ReplicatedLog) : undefined),
      leaderOf: () => leader,
    },
    calls,
  })
  assert.deepEqual(await probe.diskOf(four), { freeBytes: 30, totalBytes: 100 })
  assert.deepEqual(await probe.sizesOf([log, asLogId('t-1')]), new Map([[log, 7]]))
  return sent
}

const CALL_METHOD_AT = 5
const CALL_BODY_AT = 7
const ANSWER_BODY_AT = 6
const callIdOf = (frame: Buffer): number => frame.readUInt32BE(1)

/** Returns a sample of one method's request and response frames from a conversation in `formats/`. */
function framesOf(which: number, name: MethodName): WireMessageSample {
  return async () => {
    const { heard, learned } = today.conversations[which]!
    const { said, ...understood } = await runRpcConversation(today, today, which)
    assert.deepEqual(plain(understood), plain({ heard, learned }))
    const frames = said.map((frame) => Buffer.from(frame))
    const isCall = (frame: Buffer): boolean =>
      frame[0] === today.FrameKind.CALL && frame.readUInt16BE(CALL_METHOD_AT) === RpcMethodId[name]
    const ids = new Set(frames.filter(isCall).map(callIdOf))
    return frames.filter((frame) => ids.has(callIdOf(frame)))
  }
}

const build = { min: 1, max: 2, version: '0.2.0', knownForMs: 500, lastCall: 24 }
/** Release 0.8.0 may add a tagged field, which today's build skips. */
const buildWithCoveredCopies: WireMessageSample = async () => {
  const response = Buffer.from('00010001000206302e322e3000000000000001f40200020018030101', 'hex')
  assert.partialDeepStrictEqual(BUILD_INFO_RPC.response.decode(response, null), build)
  return [new Uint8Array(0), response]
}
const log = asLogId('t-0')
const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ'
const producer = { producerId: 7, producerEpoch: 3 }
const transaction = { ...producer, topic: 'a', partition: 5 }
const position = { coordinatorEpoch: 4, offset: 9 }
const marker = { topicId, partition: 5, leaderEpoch: 6, ...producer, committed: true, transactionVersion: 2, position }
const stamp = { clusterId: 'east', stateTopicId: topicId, partition: 7, epoch: 3, offset: 9 }
const hold = { holdId: 2, positions: [{ epoch: 4, offset: 10 }] }
const sharePartition = { groupId: 'workers', topicId, partition: 3 }
const schema = {
  schemaType: 'AVRO',
  schema: '"string"',
  references: [{ name: 'b', subject: 'b', version: 1 }],
} as const

export const rpcSamples: readonly (readonly [name: string, WireMessageSample])[] = [
  ...today.conversations.flatMap(({ methods }, which) =>
    methods.map((name) => [`rpc ${name}`, framesOf(which, name)] as const),
  ),
  ['rpc SKIPPED_OFFSETS', skippedOffsets],
  ['rpc DISK_USAGE', diskUsage],
  exchange(DISCARD_PERMIT_RPC, { log: asLogId('a-0'), term: asLeaderEpoch(3) }, 'granted'),
  exchange(
    SCRUB_RPC,
    { start: true },
    {
      isDirect: true,
      running: { ...scrubPass, totalBytes: 9 },
      last: { ...scrubPass, endedMs: 8 },
      damageCount: 1,
      damage: [{ file: 'f', from: 2, to: 3, state: 'waiting', reason: 'r' }],
    },
  ),
  // Use placeholder bodies, because `commands.ts` covers the controller commands themselves.
  exchange(CONTROLLER_RPC, Uint8Array.of(1), Uint8Array.of(2)),
  exchange(BUILD_INFO_RPC, null, { ...build, replicasMax: 0, founders: 0 }),
  ['rpc BUILD with a replica limit', exchange(BUILD_INFO_RPC, null, { ...build, replicasMax: 87_381, founders: 0 })[1]],
  ['rpc BUILD after 0.6.0', buildWithCoveredCopies],
  ['rpc BUILD of a founder', exchange(BUILD_INFO_RPC, null, { ...build, replicasMax: 0, founders: 3 })[1]],
  exchange(HEALTH_REPORT_RPC, null, healthReport),
  [
    'rpc HEALTH/0 with the newest samples, to a caller that is catching up',
    exchange(HEALTH_REPORT_RPC, null, {
      ...healthReport,
      current: { 'disk-reads': 20 },
      caller: { ...healthReport.caller, isCatchingUp: true },
    })[1],
  ],
  [
    'rpc HEALTH/0 with findings in tiered storage',
    exchange(HEALTH_REPORT_RPC, null, {
      ...healthReport,
      bucket: { damagedPartitions: 1, damaged: [{ topic: 't', partition: 2, from: 3, to: 4 }], uncheckedPartitions: 5 },
    })[1],
  ],
  [
    'rpc HEALTH/0 after a rollback',
    exchange(HEALTH_REPORT_RPC, null, {
      ...healthReport,
      rollback: {
        detectedAtMs: 7,
        detectedBy: 3,
        shortened: { count: 2, partitions: [{ topic: 't', partition: 1, endOffset: 40 }] },
      },
    })[1],
  ],
  exchange(DATA_LANE_PING_RPC, null, null),
  exchange(LINK_TEST_RPC, new Uint8Array(4), null),
  exchange(
    HISTORY_RPC,
    {
      histories: [{ node: four, directory: 'd', runs: [{ number: 2, id: 7, recoveries: 1, lsn: 90 }] }],
      isActive: true,
      unheard: [four],
      refusal: null,
    },
    { histories: [], isActive: false, unheard: [], refusal: 'diverged' },
  ),
  exchange(LIVE_PEERS_RPC, null, [asNodeId(2), asNodeId(3)]),
  exchange(PEER_CLAIMS_RPC, { peer: four, version: null }, { version: 'boot 7', claims: [[log, leader.epoch]] }),
  exchange(SHUTDOWN_ORDER_RPC, { turn: 7, leaves: true, reaches: [] }, { turn: 8, leaves: false, reaches: [2] }),
  exchange(
    ADD_PARTITION_TO_TXN_RPC.rpc,
    { items: [{ transactionalId: 't', ...transaction, topicId, verifyOnly: true }] },
    { items: [{ errorCode: 90, position }] },
  ),
  exchange(
    TRANSACTION_LOOKUP_RPC.rpc,
    { items: [{ shards: [6], abort: true, transactions: [transaction] }] },
    { items: [{ errorCode: 16, verdicts: [105] }] },
  ),
  exchange(MARKER_RPC.rpc, { items: [{ ...marker, stamp: null }] }, { items: [52] }),
  [
    `rpc ${MARKER_RPC.rpc.name} with a stamp`,
    exchange(MARKER_RPC.rpc, { items: [{ ...marker, stamp }] }, { items: [0] })[1],
  ],
  exchange(HOLD_RPC.rpc, { items: [{ partitions: [7], holdMs: 100 }] }, { items: [{ errorCode: 0, ...hold }] }),
  exchange(CLOSE_CUT_RPC.rpc, { items: [hold] }, { items: [{ errorCode: 7, waitsFor: { topic: 't', partition: 5 } }] }),
  exchange(ORPHAN_CHECK_RPC.rpc, { items: [3] }, { items: [true] }),
  exchange(
    SHARE_STATE_RPC,
    { commands: [newStateCommand(StateCommandKind.READ, sharePartition)] },
    { results: [{ errorCode: 15, states: [], grant: null }] },
  ),
  exchange(
    SHARE_PARTITION_RPC,
    { appends: [], describes: [], resumes: [sharePartition] },
    { appended: [], described: [] },
  ),
  exchange(
    ACQUIRE_RPC,
    {
      ...queue,
      partitions: [1, 0],
      holder: 'h',
      membership: 'm/1',
      maxRecords: 2,
      maxBytes: 3,
      startsAtEarliest: true,
    },
    {
      acquired: [
        { partition: 1, leaderEpoch: 2, bytes: 3, spans: [{ firstOffset: 4, lastOffset: 5, deliveryCount: 1 }] },
      ],
      unavailable: [{ partition: 0, errorCode: 6, errorMessage: null }],
    },
  ),
  exchange(
    ACKNOWLEDGE_RPC,
    {
      groupId: 'workers',
      records: [
        {
          topicId: queue.topicId,
          partition: 1,
          offset: 4,
          leaderEpoch: 2,
          holder: 'h',
          type: 1,
          error: '',
          isUnattempted: false,
          result: '',
        },
      ],
    },
    { results: [{ errorCode: 121, errorMessage: 'stale' }] },
  ),
  exchange(UNDO_ACQUIRE_RPC, { ...queue, holder: 'h', partitions: [{ partition: 1, fromOffset: 5 }] }, null),
  exchange(RECORDS_AVAILABLE_RPC, queue, null),
  exchange(HAND_OVER_RPC, { partitions: [{ id: { ...queue, partition: 1 }, leaderEpoch: 2 }] }, null),
  exchange(
    FORWARD_ACKNOWLEDGEMENTS_RPC,
    { id: { ...queue, partition: 1 }, memberId: 'm', acknowledgements: [{ firstOffset: 2, lastOffset: 3, type: 1 }] },
    { errorCode: 121, errorMessage: 'stale' },
  ),
  exchange(
    LIST_JOBS_RPC,
    { id: { ...queue, partition: 1 }, isActive: true, limit: 2 },
    { errorCode: 0, jobs: [{ offset: 3, deliveryCount: 4, memberId: 'm', dueAtMs: 5 }] },
  ),
  exchange(WAKE_GATES_RPC, { ...queue, partitions: [2, 1] }, null),
  exchange(SHARE_PAUSE_RPC, { groupId: 'workers', memberId: 'm', durationMs: 3000 }, { isIdle: true }),
  exchange(
    SCHEMA_REGISTRY_RPC,
    {
      command: { kind: 'lookUp', subject: 'a', input: schema, normalize: false, deleted: true },
      asker: { principal: { type: 'User', name: 'alice' }, clientHost: '::1', listener: 'HTTP', via: 'http' },
      timeoutMs: 1,
    },
    {
      kind: 'result',
      result: { subject: 'a', version: 1, id: 2, guid: 'g', ...schema, ts: 3, deleted: false },
      appliedTo: 4,
    },
  ),
  [
    'rpc SCHEMA_REGISTRY with hidden groups',
    exchange(
      SCHEMA_REGISTRY_RPC,
      {
        command: { kind: 'lookUp', subject: 'a', input: schema, normalize: false, deleted: true },
        asker: {
          principal: {
            type: 'User',
            name: 'alice',
            groups: ['a'],
            otherGroups: ['sso:b'],
            hasUnknownGroups: true,
            unknownGroupPrefixes: ['sso:'],
          },
          clientHost: '::1',
          listener: 'HTTP',
        },
        timeoutMs: 1,
      },
      { kind: 'retry' },
    )[1],
  ],
  exchange(LEARNER_PROGRESS_RPC, null, [
    { log, leader: one, nodeId: four, bytesDone: 5, bytesTotal: 9, bytesPerSecond: 2 },
  ]),
  exchange(
    WAITING_COPIES_RPC,
    { topicId: sharePartition.topicId, partition: 2, copies: [{ offset: 7, id: Uint8Array.of(1, 2), dueMs: 2 ** 41 }] },
    { areWaiting: [true] },
  ),
  exchange(
    JOB_PROGRESS_RPC,
    { ...sharePartition, orAnyGroup: true, jobs: [{ offset: 7, id: Uint8Array.of(1, 2), dueMs: 2 ** 41 }] },
    { progress: ['waiting', 'active', 'delayed', 'failed', 'finished', 'gone'] },
  ),
  exchange(
    SCHEDULE_FIND_COPIES_RPC,
    { topicId: sharePartition.topicId, partition: 2, batch: Uint8Array.of(1), search: { fromOffset: 7, sinceMs: 9 } },
    { errorCode: 0, errorMessage: null, baseOffset: -1, searched: null },
  ),
  ...ID_EXCHANGES,
  exchange(SCHEDULE_STATUS_RPC, null, { nowMs: 1_801_396_800_000, isFull: true }),
  exchange(
    SCHEDULE_COPY_RPC,
    { topicId: sharePartition.topicId, partition: 2, batch: Uint8Array.of(1, 2, 3) },
    { errorCode: 10, errorMessage: 'too large', baseOffset: -1 },
  ),
  exchange(
    SCHEDULE_COPY_ONCE_RPC,
    {
      topicId: sharePartition.topicId,
      partition: 2,
      batch: Uint8Array.of(1, 2, 3),
      search: { fromOffset: 7, sinceMs: 2 ** 41 },
    },
    {
      errorCode: 0,
      errorMessage: null,
      baseOffset: -1,
      searched: { found: [{ index: 1, offset: 8, timestampMs: 2 ** 41 }], nextOffset: 9 },
    },
  ),
  exchange(ADD_GROUP_LIST_RPC, { groups: ['sso:a', 'sso:b'], expiresMs: 2 ** 41 }, null),
  exchange(FIND_GROUP_LIST_RPC, 'digest', { groups: ['sso:a', 'sso:b'], expiresMs: 2 ** 41 }),
  exchange(COPY_GROUP_LISTS_RPC, 'digest', [{ groups: ['sso:a', 'sso:b'], expiresMs: 2 ** 41 }]),
  exchange(
    LOG_ERAS_RPC,
    [log, log],
    [null, { eraStarts: [{ era: 1, isTracked: true, startOffset: 2 ** 40 }], logStart: 7, logEnd: 2 ** 41 }],
  ),
  ...LOSS_EXCHANGES,
  exchange(
    LAG_PROBE_RPC,
    [{ topicId: 't', partition: 1, offset: 5, previous: 2, isRecord: true, wantsReaders: true }],
    {
      backlogs: [
        null,
        {
          start: 6,
          end: 9,
          next: 7,
          waitMs: 8,
          isRecord: true,
          isLowerBound: true,
          deleted: 1,
          skipped: 3,
          hasDroppedSkips: true,
          readers: [['c', 10]],
          isHeld: true,
          retention: { secondsLeft: 4, by: 'size' },
        },
      ],
      throttled: [['c', 'consumer_byte_rate']],
      activeTopics: ['t'],
    },
  ),
  [
    'rpc LAG_PROBE with throttled readers',
    exchange(LAG_PROBE_RPC, [{ topicId: 't', partition: 1, offset: 5 }], {
      backlogs: [null],
      throttled: [],
      throttledReaders: [{ user: 'alice', clientId: 'c', topicId: 't', quota: 'consumer_byte_rate' }],
      activeTopics: [],
    })[1],
  ],
  exchange(REPLICA_REPORT_RPC, null, replicaReportOf(log)),
  exchange(CATCH_UP_CREDIT_RPC, 258, 8 << 20),
  exchange(TRAFFIC_RPC, TRAFFIC_QUERY, TRAFFIC_REPORT),
  exchange(VERIFY_TIERED_RANGE_RPC, { log, from: asOffset(7), to: asOffset(2 ** 40) }, -1),
]

/** Splits an RPC's sample into pairs of request and response bodies. */
export function splitRequestResponsePairs(
  name: string,
  sample: readonly Uint8Array[],
): (readonly [Uint8Array, Uint8Array])[] {
  const isFramed = today.conversations.some(({ methods }) => methods.some((method) => method === name))
  if (!isFramed) return sample.flatMap((body, i) => (i % 2 === 0 ? [[body, sample[i + 1]!] as const] : []))
  const byCall = Map.groupBy(
    sample.map((frame) => Buffer.from(frame)),
    callIdOf,
  )
  return Array.from(byCall.values(), ([call, answer]) => [
    call!.subarray(CALL_BODY_AT),
    answer!.subarray(ANSWER_BODY_AT),
  ])
}
