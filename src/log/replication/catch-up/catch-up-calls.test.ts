// Tests the wire format of the RPCs used by replica reassignment. Released nodes send and expect exactly these bytes, so they never change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { RawRpcHandler, RpcTransport } from '#log/peers/rpc.ts'
import { CATCH_UP_CREDIT_RPC, CatchUpThrottle, type CatchUpThrottleOptions, UNTHROTTLED } from './catch-up-throttle.ts'
import { LearnerProgressReporter } from './learner-progress.ts'
import { TieredRangeVerifier } from './remote-starts.ts'
import { fixedDistances } from '../testing/distances.ts'

const [one, four] = [asNodeId(1), asNodeId(4)]
const log = asLogId('t-0')
const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex')

/** Creates an RPC transport that calls itself. `sent` records the method, request and response of each call. */
function loopback() {
  const handlers = new Map<number, RawRpcHandler>()
  const sent: [number, string, string][] = []
  const calls: RpcTransport = {
    handle: (method, handler) => void handlers.set(method, handler),
    call: async (_, method, body) => {
      const response = await handlers.get(method)!(one, body)
      sent.push([method, hex(body), hex(response)])
      return response
    },
  }
  return { calls, sent }
}

const newThrottle = (time: FakeClock, options: Partial<CatchUpThrottleOptions> = {}): CatchUpThrottle =>
  new CatchUpThrottle({
    env: { clock: time, timers: time },
    calls: loopback().calls,
    distances: fixedDistances(time),
    failed: (what) => assert.fail(what),
    ...options,
  })

test('CATCH_UPS', async () => {
  const { calls, sent } = loopback()
  const learner = { log, leader: one, nodeId: four, bytesDone: 5, bytesTotal: 9, bytesPerSecond: 2 }
  const catchUps = new LearnerProgressReporter({ calls, peers: () => [four], local: () => [learner] })
  assert.deepEqual(await catchUps.describe(), [learner, learner])
  const json = '[{"log":"t-0","leader":1,"nodeId":4,"bytesDone":5,"bytesTotal":9,"bytesPerSecond":2}]'
  assert.deepEqual(sent, [[20, '', hex(Buffer.from(json))]])
})

test('CATCH_UP_CREDIT', async () => {
  const { calls, sent } = loopback()
  const time = new FakeClock()
  const throttle = newThrottle(time, { calls })
  const acquire = () => throttle.acquire(four, { ...UNTHROTTLED, follower: true }, retry)
  const retry = (): void => {}
  await time.advance(1_000)
  assert.equal(acquire(), undefined)
  await time.advance(1)
  const permit = acquire()!
  permit.sent((8 << 20) + 258)
  permit.release()
  assert.equal(acquire(), undefined)
  await time.advance(1)
  throttle.close()
  assert.deepEqual(sent, [
    [21, '00000000', '00800000'],
    [21, '00000102', '00800000'],
  ])
})

test('a permit that is released unused returns its credit', async () => {
  const time = new FakeClock()
  const throttle = newThrottle(time)
  const acquire = () => throttle.acquire(four, { ...UNTHROTTLED, follower: true }, retry)
  const retry = (): void => {}
  await time.advance(1_000)
  assert.equal(acquire(), undefined)
  await time.advance(1)
  for (let i = 0; i < 1_000; i++) (acquire() ?? assert.fail(`no credit for permit ${i}`)).release()
  throttle.close()
})

test('VERIFY_REMOTE', async () => {
  const { calls, sent } = loopback()
  const range = { from: asOffset(7), to: asOffset(2 ** 40) }
  const starts = new TieredRangeVerifier({
    calls,
    verify: (id, { to }) => (id === log ? Promise.resolve(asOffset(to - 1)) : undefined),
  })
  assert.equal(await starts.ask(four, log, range), 2 ** 40 - 1)
  assert.equal(await starts.ask(four, asLogId('t-1'), range), undefined)
  assert.deepEqual(sent, [
    [22, '0003742d3000000000000000070000010000000000', '000000ffffffffff'],
    [22, '0003742d3100000000000000070000010000000000', 'ffffffffffffffff'],
  ])
})

test("a learner's start lies within the range that it was asked to verify, whatever it responds", async () => {
  for (const [verified, start] of [
    [1, 2],
    [12, 9],
  ] as const) {
    const verify = () => Promise.resolve(asOffset(verified))
    const starts = new TieredRangeVerifier({ calls: loopback().calls, verify })
    assert.equal(await starts.ask(four, log, { from: asOffset(2), to: asOffset(9) }), start)
  }
})

for (const side of ['leader', 'follower', 'reassignment'] as const) {
  test(`a copy that waits for the ${side} rate resumes automatically, and stays within that rate`, async () => {
    const time = new FakeClock()
    const throttle = newThrottle(time)
    throttle.config = { ...throttle.config, rate: () => 100_000 }
    const pump = (): void => {
      for (let i = 0; i < 100; i++) {
        const permit = throttle.acquire(four, { ...UNTHROTTLED, [side]: true }, pump)
        if (permit === undefined) return
        permit.sent(permit.maxBytes)
        permit.release()
      }
    }
    pump()
    await time.advance(500)
    throttle.close()
    assert.ok(throttle.sentBytes >= 40_000 && throttle.sentBytes <= 60_000, `${throttle.sentBytes} bytes`)
  })
}

test('a distant leader gets the credit of a whole round trip', async () => {
  const { calls } = loopback()
  const time = new FakeClock()
  const distances = fixedDistances(time, { 1: 300 })
  const throttle = newThrottle(time, { calls, distances })
  throttle.config = { ...throttle.config, rate: () => 1_000_000 }
  const askAfter = (ms: number) => time.advance(ms).then(() => CATCH_UP_CREDIT_RPC.call(calls, four, 0, 1_000))
  assert.deepEqual([await askAfter(0), await askAfter(300), await askAfter(200)], [300_000, 300_000, 0])
})
