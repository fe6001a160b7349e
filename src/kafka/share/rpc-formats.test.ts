// Wire compatibility of the share RPCs. The fixtures must never change. Each was written by running this file with
// `CHRONIK_WRITE_FIXTURE=NAME node --test`.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import type { RpcBody } from '#log/peers/rpc-bodies.ts'
import { NO_COPIED_STATE } from '#foundation/protocol/share-state-port.ts'
import { SHARE_PAUSE_RPC } from './fetch/pause-rpc.ts'
import { SHARE_PARTITION_RPC } from './leader-rpc.ts'
import { ACKNOWLEDGE_RPC } from './receipts/receipt-rpc.ts'
import { newStateCommand, SHARE_STATE_RPC, StateCommandKind } from './state/state-commands.ts'

const partition = { topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 3 }
const id = { groupId: 'workers', ...partition }
const state = {
  stateEpoch: 4,
  leaderEpoch: 5,
  startOffset: 10,
  createTimestamp: 1_700_000_000_000,
  stateBatches: [
    { firstOffset: 11, lastOffset: 12, deliveryState: 3, deliveryCount: 2, retryAtMs: 77, ownWaitMs: 0, error: '' },
  ],
  totals: {
    redelivered: 9,
    archived: 2,
    deadLettered: 1,
    skippedBelow: 0,
    uncopiedBelow: 0,
    failedBelow: 0,
    failureDigest: 0,
  },
  locks: [],
  shareState: NO_COPIED_STATE,
  cancelled: null,
}
const noPermits = { permitRequest: null }

function sample<Value, Context>(body: RpcBody<Value, Context>, value: NoInfer<Value>) {
  const hex = Buffer.from(body.encode(value)).toString('hex')
  return { value, hex, decode: (bytes: Uint8Array): unknown => body.decode(bytes, undefined as Context) }
}

test('the RPC formats of feature level 10 are unchanged', () => {
  const eraStarts = [{ era: 1, startOffset: 8, isTracked: false }]
  const samples = [
    sample(SHARE_STATE_RPC.request, {
      commands: Object.values(StateCommandKind)
        .slice(0, 6)
        .map((kind) => ({ kind, shard: 6, ...id, ...state, eraStarts, ...noPermits })),
    }),
    sample(SHARE_STATE_RPC.response, {
      results: [
        {
          errorCode: 15,
          grant: null,
          states: [
            {
              ...partition,
              ...state,
              deliveryCompleteCount: 7,
              archivingCount: 2,
              packedBatches: new Uint8Array(0),
              retryingCount: 0,
              groupId: '',
              checkedEra: 0,
              ancestry: [],
            },
          ],
        },
      ],
    }),
    sample(SHARE_PARTITION_RPC.request, {
      appends: [{ ...partition, batch: Uint8Array.of(1, 2, 3) }],
      describes: [{ ...id, startOffset: 10 }],
      resumes: [id],
    }),
    sample(SHARE_PARTITION_RPC.response, {
      appended: [{ errorCode: 10, errorMessage: 'too large' }],
      described: [
        {
          logStartOffset: 1,
          endOffset: 20,
          skipped: 2,
          inFlight: 3,
          deadLetterError: 'missing',
          orderBlock: null,
          retrying: -1,
          isFullOfRetries: false,
          isLimited: false,
          hasDueRetries: false,
        },
      ],
    }),
  ]
  checkFixture('share-rpc', samples)
})

test('the RPC format of feature level 15 is unchanged', () => {
  checkFixture('share-pause', [
    sample(SHARE_PAUSE_RPC.request, { groupId: 'workers', memberId: 'm', durationMs: 3000 }),
    sample(SHARE_PAUSE_RPC.response, { isIdle: true }),
  ])
})

test('the fields that feature level 22 adds to these RPCs are unchanged', () => {
  const lock = {
    firstOffset: 1,
    lastOffset: 2,
    leaderEpoch: 3,
    memberId: 'm',
    deliveryCount: 4,
    attempts: 5,
    backoff: 'fixed:6',
  }
  const more = { ...id, ...state, locks: [lock], shareState: { endOffset: 9, data: Uint8Array.of(1) } }
  const report = {
    ...more,
    deliveryCompleteCount: 7,
    archivingCount: 2,
    packedBatches: Uint8Array.of(2),
    retryingCount: 8,
  }
  const kinds = [StateCommandKind.LIST_READERS, StateCommandKind.EXPORT]
  const figures = { logStartOffset: 1, endOffset: 20, skipped: 2, inFlight: 3, orderBlock: null, deadLetterError: null }
  const receipt = { ...partition, offset: 1, leaderEpoch: 2, holder: 'h', type: 2 }
  checkFixture('share-queue-fields', [
    sample(SHARE_STATE_RPC.request, {
      commands: kinds.map((kind) => ({ kind, shard: 6, ...more, eraStarts: [], ...noPermits })),
    }),
    sample(SHARE_STATE_RPC.response, {
      results: [{ errorCode: 0, states: [{ ...report, checkedEra: 0, ancestry: [] }], grant: null }],
    }),
    sample(SHARE_PARTITION_RPC.response, {
      appended: [],
      described: [{ ...figures, retrying: 4, isFullOfRetries: true, isLimited: false, hasDueRetries: false }],
    }),
    sample(ACKNOWLEDGE_RPC.request, {
      groupId: 'g',
      records: [{ ...receipt, error: 'e', result: '', isUnattempted: true }],
    }),
  ])
})

test('the fields that limits add to these RPCs at feature level 25 are unchanged', () => {
  const permitRequest = {
    partition: 1,
    leaderEpoch: 2,
    gate: 3,
    sequence: 4,
    used: 5,
    running: 6,
    inherited: 7,
    wanted: 8,
    concurrency: 9,
    lockMs: 10,
    rate: { max: 11, durationMs: 12 },
    limiter: { max: 13, durationMs: 14 },
  }
  const figures = {
    logStartOffset: 1,
    endOffset: 20,
    skipped: 2,
    inFlight: 3,
    orderBlock: null,
    deadLetterError: null,
    retrying: 4,
  }
  checkFixture('share-limits', [
    sample(SHARE_STATE_RPC.request, { commands: [newStateCommand(StateCommandKind.PERMITS, id, { permitRequest })] }),
    sample(SHARE_STATE_RPC.response, {
      results: [{ errorCode: 0, states: [], grant: { permits: 1, retryInMs: 2, wake: [3] } }],
    }),
    sample(SHARE_PARTITION_RPC.response, {
      appended: [],
      described: [{ ...figures, isFullOfRetries: false, isLimited: true, hasDueRetries: false }],
    }),
  ])
})

test('the fields that tracked eras add to these RPCs at feature level 27 are unchanged', () => {
  const eraStarts = [{ era: 10, startOffset: 8, isTracked: true }]
  const counts = { deliveryCompleteCount: 7, archivingCount: 2, retryingCount: 0 }
  const report = { ...id, ...state, ...counts, packedBatches: new Uint8Array(0), checkedEra: 11, ancestry: [] }
  checkFixture('share-tracked-eras', [
    sample(SHARE_STATE_RPC.request, { commands: [newStateCommand(StateCommandKind.READ, id, { eraStarts })] }),
    sample(SHARE_STATE_RPC.response, { results: [{ errorCode: 0, states: [report], grant: null }] }),
  ])
})

test('the field that tells of due retries is unchanged', () => {
  const figures = {
    logStartOffset: 1,
    endOffset: 2,
    skipped: 0,
    inFlight: 0,
    orderBlock: null,
    deadLetterError: null,
    retrying: 1,
  }
  const described = [{ ...figures, isFullOfRetries: false, isLimited: false, hasDueRetries: true }]
  checkFixture('share-due-retries', [sample(SHARE_PARTITION_RPC.response, { appended: [], described })])
})

test('the field that order by key adds at feature level 33 is unchanged', () => {
  const figures = { logStartOffset: 1, endOffset: 20, skipped: 0, inFlight: 0, deadLetterError: null, retrying: 1 }
  const orderBlock = { offset: 2, reason: 'retrying', behind: 3, total: 4, stopsPartition: true }
  const described = [{ ...figures, isFullOfRetries: false, isLimited: false, hasDueRetries: false, orderBlock }]
  checkFixture('share-order-block', [sample(SHARE_PARTITION_RPC.response, { appended: [], described })])
})

function checkFixture(
  name: string,
  samples: readonly { value: unknown; hex: string; decode: (bytes: Uint8Array) => unknown }[],
): void {
  const file = join(import.meta.dirname, 'fixtures', `${name}-v0.json`)
  const written = samples.map(({ hex }) => hex)
  if (process.env['CHRONIK_WRITE_FIXTURE'] === name) {
    writeFileSync(file, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  const fixture = JSON.parse(readFileSync(file, 'utf8')) as string[]
  assert.deepEqual(written, fixture)
  for (const [i, { value, decode }] of samples.entries()) {
    assert.deepEqual(decode(Buffer.from(fixture[i]!, 'hex')), value)
  }
}

test('the field for cancelled jobs of feature level 38 is unchanged', () => {
  const cancelled = { offsets: [11, 2 ** 40], forgottenBelow: 7 }
  const counts = { deliveryCompleteCount: 7, archivingCount: 2, retryingCount: 0 }
  const report = {
    ...id,
    ...state,
    ...counts,
    packedBatches: new Uint8Array(0),
    checkedEra: 0,
    ancestry: [],
    cancelled,
  }
  checkFixture('share-cancelled', [
    sample(SHARE_STATE_RPC.request, { commands: [newStateCommand(StateCommandKind.WRITE, id, { cancelled })] }),
    sample(SHARE_STATE_RPC.response, { results: [{ errorCode: 0, states: [report], grant: null }] }),
  ])
})

test('the field for results of feature level 38 is unchanged', () => {
  const receipt = { ...partition, offset: 1, leaderEpoch: 2, holder: 'h', type: 1, error: '', isUnattempted: false }
  checkFixture('share-results', [
    sample(ACKNOWLEDGE_RPC.request, { groupId: 'g', records: [{ ...receipt, result: '[1]' }] }),
  ])
})
