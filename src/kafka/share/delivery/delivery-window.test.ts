import assert from 'node:assert/strict'
import { test } from 'node:test'
import { historyFrom } from '#foundation/base/features/failure-history.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { mulberry32 } from '#foundation/protocol/testing/random.ts'
import { PackedBatches } from '../state/packed-batches.ts'
import {
  type HandedOverLock,
  type DeliveryProgress,
  DeliveryState,
  mergeDeliveryProgress,
  NO_DELIVERY_TOTALS,
} from '../state/share-state.ts'
import { parseAcknowledgements } from './acknowledgements.ts'
import { Acquisition } from './acquisition.ts'
import { DeliveryRanges, UNDELIVERED } from './delivery-ranges.ts'
import { NO_RETRY_OPTIONS, retryOptionsOf, type ShareDeliveryConfig } from './delivery-rules.ts'
import { DeliveryWindow } from './delivery-window.ts'
import { locksToHandOver } from './restore-delivery-window.ts'

const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType
const RULES: ShareDeliveryConfig = {
  lockMs: 1000,
  attempts: 0,
  isQueue: false,
  isPaused: false,
  hasResults: false,
  isOrdered: false,
  deliveryLimit: 5,
  locksMax: 100,
  mayRenew: true,
  hasDeadLetterTopic: false,
  discardsFailures: false,
  backoffMs: 0,
  backoffMaxMs: 60_000,
}
const EMPTY: DeliveryProgress = { startOffset: 0, stateBatches: [], totals: NO_DELIVERY_TOTALS }
const at = (ms: number) => ({ monotonicMs: ms, wallMs: 1_000_000 + ms })
const packed = (state: DeliveryProgress, locks: HandedOverLock[] = []) => ({
  ...state,
  locks,
  stateBatches: PackedBatches.of(state.stateBatches),
})
const windowOf = (rules: Partial<ShareDeliveryConfig> = {}) =>
  new DeliveryWindow(packed(EMPTY), { ...RULES, ...rules }, at(0))

/** Acquires from a log of `end` records in batches of ten. */
function acquire(
  window: DeliveryWindow,
  end: number,
  { memberId = 'm', maxRecords = 500, isRecordLimit = false, batchSize = 500, ms = 0, retry = NO_RETRY_OPTIONS } = {},
) {
  window.admitRetries(ms, end)
  const acquisition = new Acquisition({ memberId, maxRecords, isRecordLimit, batchSize, retry })
  for (let firstOffset = 0; firstOffset < end && !acquisition.isFull; firstOffset += 10) {
    window.acquire(acquisition, [{ firstOffset, lastOffset: Math.min(firstOffset + 9, end - 1) }], ms, () => true)
  }
  return acquisition.spans
}

const text = (spans: ReturnType<typeof acquire>): string =>
  spans.map((span) => `${span.firstOffset}-${span.lastOffset}#${span.deliveryCount}`).join(' ')

function acknowledge(window: DeliveryWindow, [firstOffset, lastOffset, type]: [number, number, number], ms = 0) {
  assert.equal(window.acknowledge('m', [{ firstOffset, lastOffset, type }], at(ms)), undefined)
}

test('the acquire modes end at a batch boundary, or at the record limit', () => {
  assert.equal(text(acquire(windowOf(), 50, { maxRecords: 25, batchSize: 15 })), '0-19#1 20-29#1')
  assert.equal(text(acquire(windowOf(), 50, { maxRecords: 25, isRecordLimit: true })), '0-24#1')
})

test('a release that names its wait overrides the back-off, and an unattempted one counts only as the first', () => {
  const window = windowOf({ backoffMs: 50, deliveryLimit: 3 })
  const release = (ms: number, detail: object) =>
    assert.equal(
      window.acknowledge('m', [{ firstOffset: 0, lastOffset: 0, type: RELEASE, ...detail }], at(ms)),
      undefined,
    )
  acquire(window, 1)
  release(0, { waitMs: 100_000, isUnattempted: true })
  assert.equal(text(acquire(window, 1, { ms: 99_999 })), '')
  assert.equal(text(acquire(window, 1, { ms: 100_000 })), '0-0#2')
  release(100_000, { waitMs: 10, isUnattempted: true })
  assert.equal(text(acquire(window, 1, { ms: 100_010 })), '0-0#2')
  release(100_010, { waitMs: 0 })
  assert.equal(text(acquire(window, 1, { ms: 100_010 })), '0-0#3')
  release(100_010, { waitMs: 0 })
  assert.equal(text(acquire(window, 1, { ms: 200_000 })), '')
  const batch = { firstOffset: 0, lastOffset: 0, acknowledgeTypes: [RELEASE], waitMs: 2 ** 32 }
  assert.match(parseAcknowledgements([batch], { mayRenew: false, needsLock: false }) as string, /must wait at most/)
})

test('the next leader continues the wait of an unattempted release, which has the count of the last one', () => {
  const window = windowOf()
  const updates = [10, 100_000].map((waitMs, i) => {
    acquire(window, 1, { ms: 10 * i })
    const release = { firstOffset: 0, lastOffset: 0, type: RELEASE, isUnattempted: true, waitMs }
    assert.equal(window.acknowledge('m', [release], at(10 * i)), undefined)
    return window.takeUpdate()
  })
  for (const order of [updates, updates.toReversed()]) {
    const stored = order.reduce((state, update) => mergeDeliveryProgress(state, update), EMPTY)
    const next = new DeliveryWindow(packed(stored), RULES, at(20))
    assert.equal(text(acquire(next, 1, { ms: 100_009 })), '')
    assert.equal(text(acquire(next, 1, { ms: 100_010 })), '0-0#2')
  }
})

test('below the start offset, an acknowledgement is ignored, or refused if it needs its lock', () => {
  const window = windowOf()
  acquire(window, 10)
  acknowledge(window, [0, 4, ACCEPT])
  const send = (type: number, firstOffset: number, lastOffset: number) =>
    window.acknowledge('m', [{ firstOffset, lastOffset, type, needsLock: true }], at(0))
  for (const type of [ACCEPT, RELEASE, REJECT, RENEW]) {
    acknowledge(window, [4, 4, type])
    for (const lastOffset of [4, 5]) assert.match(send(type, 4, lastOffset)!, /no lock on offset 4\./)
  }
  assert.equal(window.startOffset, 5)
  assert.deepEqual([send(GAP, 4, 4), send(ACCEPT, 5, 5), window.startOffset], [undefined, undefined, 6])
})

test('the lock limit counts unfinished records, and does not stop redeliveries', () => {
  const window = windowOf({ locksMax: 20 })
  assert.equal(text(acquire(window, 100)), '0-19#1')
  assert.equal(window.nextAvailable(), Infinity)
  acknowledge(window, [0, 0, RELEASE])
  assert.equal(text(acquire(window, 100)), '0-0#2')
  acknowledge(window, [1, 19, ACCEPT])
  assert.equal(text(acquire(window, 100, { isRecordLimit: true })), '20-38#1')
  assert.equal(window.startOffset, 0)
})

test('the acknowledgements of a request fail atomically', () => {
  const window = windowOf()
  acquire(window, 10)
  acquire(window, 20, { memberId: 'other' })
  const both = [0, 10].map((offset) => ({ firstOffset: offset, lastOffset: offset, type: ACCEPT }))
  assert.match(window.acknowledge('m', both, at(0)) ?? '', /no lock on offset 10/)
  assert.deepEqual([window.startOffset, window.isChanged], [0, false])
})

test('malformed acknowledgements are refused', () => {
  const batch = (firstOffset: number, lastOffset: number, ...acknowledgeTypes: number[]) => ({
    firstOffset,
    lastOffset,
    acknowledgeTypes,
  })
  for (const batches of [
    [batch(2, 1, 1)],
    [batch(0, 1)],
    [batch(0, 2, 1, 1)],
    [batch(0, 0, 5)],
    [batch(0, 1, 1), batch(1, 2, 1)],
  ]) {
    assert.equal(
      typeof parseAcknowledgements(batches, { mayRenew: true, needsLock: false }),
      'string',
      JSON.stringify(batches),
    )
  }
})

test('a lock expires unless it is renewed', () => {
  const window = windowOf()
  acquire(window, 2)
  acknowledge(window, [1, 1, RENEW], 500)
  window.tick(at(1000))
  assert.equal(text(acquire(window, 2, { ms: 1000 })), '0-0#2')
  assert.equal(window.nextDueMs, 1500)
  window.rules = { ...RULES, mayRenew: false }
  assert.match(window.acknowledge('m', [{ firstOffset: 1, lastOffset: 1, type: RENEW }], at(0)) ?? '', /renew/)
})

test('a record that crashes its consumer is archived alone', () => {
  const window = windowOf()
  for (let spans = acquire(window, 40); spans.length > 0; spans = acquire(window, 40)) {
    if (spans.some(({ firstOffset, lastOffset }) => firstOffset <= 7 && 7 <= lastOffset)) window.release('m', at(0))
    else for (const span of spans) acknowledge(window, [span.firstOffset, span.lastOffset, ACCEPT])
  }
  assert.partialDeepStrictEqual(window.takeUpdate(), { startOffset: 40, totals: { archived: 1 } })
})

test('an illegal state transition fails an assertion', () => {
  const { AVAILABLE, ACQUIRED, ACKNOWLEDGED, ARCHIVING } = DeliveryState
  const held = { ...UNDELIVERED, state: ACQUIRED, count: 1, memberId: 'm', dueMs: 9 }
  const released = { ...UNDELIVERED, count: 1 }
  const forbidden = [
    [{ ...released, state: ACKNOWLEDGED }, released, /finished record/],
    [held, { ...held, memberId: 'other' }, /changes its holder/],
    [held, { ...held, state: AVAILABLE }, /have a holder/],
    [held, { ...released, count: 2 }, /delivery count/],
    [released, held, /not counted once/],
    [released, { ...released, state: ACKNOWLEDGED }, /without a delivery/],
    [{ ...released, state: ARCHIVING }, released, /dead letter/],
  ] as const
  for (const [from, to, message] of forbidden) {
    const ranges = new DeliveryRanges(0)
    const span = { firstOffset: 1, lastOffset: 1 }
    ranges.update(span, () => from)
    assert.throws(() => ranges.update(span, () => to), message)
  }
})

test('the back-off doubles up to its maximum, and survives a leader change', () => {
  const rules = { ...RULES, backoffMs: 100, backoffMaxMs: 300 }
  const window = windowOf(rules)
  let ms = 0
  for (const waitMs of [100, 200, 300]) {
    acquire(window, 1, { ms })
    acknowledge(window, [0, 0, RELEASE], ms)
    window.admitRetries(ms + waitMs - 1, 1)
    assert.equal(window.nextAvailable(), 1)
    window.admitRetries((ms += waitMs), 1)
    assert.equal(window.nextAvailable(), 0)
  }
  const stored = window.takeUpdate()
  const dueAt = (wallMs: number): number =>
    new DeliveryWindow(packed(stored), rules, { monotonicMs: 5, wallMs }).nextDueMs
  assert.deepEqual([dueAt(at(550).wallMs), dueAt(0), dueAt(at(600).wallMs)], [55, 305, Infinity])
})

test('an archiving record holds back the start offset, even below the log start offset', () => {
  const window = windowOf({ hasDeadLetterTopic: true })
  acquire(window, 1)
  acknowledge(window, [0, 0, REJECT])
  window.skip({ firstOffset: 0, lastOffset: 4_999_999_999 })
  assert.deepEqual([window.startOffset, window.nextAvailable()], [0, 5_000_000_000])
  window.endings.archive({ firstOffset: 0, lastOffset: 0 }, true)
  assert.partialDeepStrictEqual(window.takeUpdate(), {
    startOffset: 5_000_000_000,
    totals: { archived: 1, deadLettered: 1 },
  })
})

test('reordered and repeated updates restore exactly the unfinished records', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = mulberry32(seed)
    const below = (bound: number): number => Math.floor(random() * bound)
    const window = windowOf({ locksMax: 30 })
    const done = new Set<number>()
    const updates: DeliveryProgress[] = []
    for (let step = 0; step < 25; step++) {
      for (const span of acquire(window, 100, { maxRecords: 1 + below(12), isRecordLimit: random() < 0.5 })) {
        for (let offset = span.firstOffset; offset <= span.lastOffset; offset++) {
          assert.ok(!done.has(offset), `seed ${seed}: ${offset} is delivered again`)
          const type = [ACCEPT, RELEASE, RELEASE, REJECT, RENEW][below(5)]!
          acknowledge(window, [offset, offset, type])
          if (type === ACCEPT || type === REJECT || (type === RELEASE && span.deliveryCount === 5)) done.add(offset)
        }
      }
      const update = window.takeUpdate()
      for (let copies = 1 + below(2); copies > 0; copies--) updates.splice(below(updates.length + 1), 0, update)
    }
    const stored = updates.reduce(mergeDeliveryProgress, EMPTY)
    assert.ok(stored.stateBatches.every(({ deliveryState }) => deliveryState !== DeliveryState.ACQUIRED))
    const next = new DeliveryWindow(packed(stored), RULES, at(0))
    for (let offset = 0; offset < 100; offset++) {
      assert.equal(next.nextAvailable(offset) === offset, !done.has(offset), `seed ${seed}, offset ${offset}`)
    }
  }
})

test('waiting retries hold up new records only beyond their limit, and take turns with them once due', () => {
  const window = windowOf({ backoffMs: 50 })
  const next = (type: number, ms = 0): string => {
    const spans = acquire(window, 1000, { ms })
    for (const span of spans) acknowledge(window, [span.firstOffset, span.lastOffset, type], ms)
    return text(spans)
  }
  window.waitingMax = 200
  assert.deepEqual(
    [1, 2, 3, 4].map(() => next(RELEASE)),
    ['0-99#1', '100-199#1', '200-299#1', ''],
  )
  assert.deepEqual([window.isFullOfRetries, window.startOffset, window.retryingCount], [true, 0, 300])
  assert.match(window.acknowledge('m', [{ firstOffset: 5, lastOffset: 5, type: ACCEPT }], at(0)) ?? '', /no lock/)
  assert.deepEqual(
    [1, 2, 3].map(() => next(ACCEPT, 50)),
    ['0-99#2', '300-399#1', '100-199#2'],
  )
  assert.deepEqual([window.skip({ firstOffset: 0, lastOffset: 249 }), window.startOffset], [50, 250])
})

test("no config shortens a job's own back-off, and its last error is stored", () => {
  const rules = { ...RULES, backoffMs: 10, hasDeadLetterTopic: true }
  const retry = retryOptionsOf(2, 'fixed:86400000')
  const first = windowOf(rules)
  acquire(first, 1, { retry })
  acknowledge(first, [0, 0, RELEASE])
  const window = new DeliveryWindow(packed(first.takeUpdate()), rules, at(5))
  window.changeRules({ ...rules, backoffMs: 0 }, at(5))
  assert.deepEqual(
    [86_399_999, 86_400_000].map((ms) => text(acquire(window, 1, { ms, retry }))),
    ['', '0-0#2'],
  )
  window.acknowledge('m', [{ firstOffset: 0, lastOffset: 0, type: RELEASE, error: '€'.repeat(400) }], at(0))
  const [owed] = new DeliveryWindow(packed(window.takeUpdate()), rules, at(0)).endings.archiving()
  assert.equal(owed?.delivery.error, '€'.repeat(341))
})

test('jitter spreads the retries of one release', () => {
  const window = windowOf()
  acquire(window, 100, { retry: retryOptionsOf(0, 'exponential:1000:0.5') })
  acknowledge(window, [0, 99, RELEASE])
  const times = new Set(Array.from(window.waiting, ({ retryAtMs }) => retryAtMs))
  assert.ok(times.size > 90 && [...times].every((ms) => ms >= 500 && ms <= 1000))
})

test('a job with one attempt survives three crashes, and a hand-back costs none', () => {
  const window = windowOf({ attempts: 1 })
  acquire(window, 1)
  window.acknowledge('m', [{ firstOffset: 0, lastOffset: 0, type: RELEASE, isUnattempted: true }], at(0))
  for (const expected of ['0-0#1', '0-0#2', '0-0#3', '0-0#4', '']) {
    assert.equal(text(acquire(window, 1)), expected)
    window.release('m', at(0))
  }
})

test('inherited locks keep their holder, lose to a stored outcome, and cost no attempt unless claimed', () => {
  const old = windowOf()
  acquire(old, 4)
  const locks = locksToHandOver(old.ranges, 1)
  acknowledge(old, [2, 2, ACCEPT])
  acknowledge(old, [3, 3, RELEASE])
  const window = new DeliveryWindow(packed(old.takeUpdate(), locks), RULES, at(0))
  assert.equal(text(acquire(window, 4, { memberId: 'other', ms: 500 })), '3-3#2')
  acknowledge(window, [1, 1, RENEW])
  window.tick(at(1000))
  assert.equal(text(acquire(window, 4)), '0-0#1 1-1#2')
})

test('a failure history begins above all delivered records, also if no failure is counted', () => {
  const now = { monotonicMs: 0, wallMs: 0 }
  const window = new DeliveryWindow(packed({ ...EMPTY, startOffset: 7 }), RULES, now)
  assert.deepEqual(window.failureHistory, historyFrom(7))
})
