// Tests the throughput that quotas allow HTTP callers, in simulated time.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { QuotaUsage } from '#kafka/broker/quotas/quota-usage.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import type { ClientQuotaName } from '#foundation/security/client-quota.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { ApiError } from '../errors.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'
import type { QuotaKind } from './operation.ts'
import { QuotaMeter } from './quota-meter.ts'

const BURST_SECONDS = 10

function limited(name: ClientQuotaName, value: number) {
  const simulation = new Simulation(1)
  const env = simulation.host('node').boot()
  const usage = new QuotaUsage({ name, value, entity: {}, sharedBy: {} }, BURST_SECONDS)
  const quotas = { hasQuotas: true, find: () => ({ [name]: usage }), countThrottled: () => {} }
  const meter = (kind: QuotaKind): QuotaMeter => new QuotaMeter({ env, quotas }, ANONYMOUS, kind)
  return { simulation, env, meter }
}

test('parallel producers that ignore Retry-After together get only the rate of their quota', async () => {
  const { simulation, env, meter } = limited('producer_byte_rate', 100_000)
  const body = 'x'.repeat(50_000)
  let bytes = 0
  const flood = async (): Promise<void> => {
    for (;;) {
      try {
        await meter('produce').admit(body)
        bytes += body.length
      } catch (error) {
        assert.ok(error instanceof ApiError && error.status === 429)
        await sleepFor(env.timers, 100)
      }
    }
  }
  for (let i = 0; i < 50; i++) void flood()
  await simulation.run({ untilMs: simulation.nowMs + 60_000 })
  assert.ok(Math.abs(bytes - (60 + BURST_SECONDS) * 100_000) <= body.length, String(bytes))
})

test('a stream slows down to the request quota', async () => {
  // A quota of 1% allows 10 ms of request time per second, which is the cost of sending 1 MB.
  const { simulation, meter } = limited('request_percentage', 1)
  async function* pieces(): AsyncIterable<string> {
    for (let i = 0; i < 300; i++) yield 'x'.repeat(100_000)
  }
  const { body } = meter('request').charged({ status: 200, contentType: '', body: pieces() })
  const begunMs = simulation.nowMs
  const read = async (): Promise<void> => {
    for await (const piece of body as AsyncIterable<string>) assert.equal(piece.length, 100_000)
  }
  await simulation.settle(read(), { withinMs: 60_000 })
  assert.equal(Math.round((simulation.nowMs - begunMs) / 1000), 30 - BURST_SECONDS)
})

test('a long scan slows down to the fetch quota, and fails if the wait would outlast its deadline', async () => {
  const { simulation, env, meter } = limited('consumer_byte_rate', 100_000)
  const [scan, deadline, { signal }] = [meter('fetch'), new Deadline(env.clock, 30_000), new AbortController()]
  const begunMs = simulation.nowMs
  await simulation.settle(scan.throttleFetch(3_000_000, deadline, signal), { withinMs: 60_000 })
  assert.equal(Math.round((simulation.nowMs - begunMs) / 1000), 30 - BURST_SECONDS)
  await assert.rejects(scan.throttleFetch(1_100_000, deadline, signal), { code: 'THROTTLING_QUOTA_EXCEEDED' })
})
