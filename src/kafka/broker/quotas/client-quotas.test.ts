// Quota usage tracking: clients that share a quota share one counter, and idle clients are evicted.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import type { ClientQuotaImage } from '#kafka/controller/metadata/metadata-image.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { type QuotaEntity, quotaEntityKey } from '#foundation/security/client-quota.ts'
import { ClientQuotas } from './client-quotas.ts'
import { ThrottleMetrics } from './throttle-metrics.ts'

function quotasWith(time: FakeClock) {
  const log = new FakeLogger('info')
  const clientQuotas = new Map<string, ClientQuotaImage>()
  const quotas = new ClientQuotas({
    clock: time.clock,
    timers: time.timers,
    counts: new ThrottleMetrics({ ...time, log }),
    image: () => ({ clientQuotas }),
    configs: resolveBrokerConfigs({ staticBroker: new Map() }),
  })
  const set = (entity: QuotaEntity, values: Readonly<Record<string, number>>): void => {
    clientQuotas.set(quotaEntityKey(entity), { entity, values: new Map(Object.entries(values)) })
    quotas.changed()
  }
  return { quotas, set, lines: log.lines }
}

/** Charges a produce request and returns its throttle time. */
const produced = (
  connection: ReturnType<ClientQuotas['of']>,
  clientId: string | null,
  bytes: number,
): number | undefined => connection.charge(clientId, bytes)?.settle({ hasResponse: true })

test('connections still share a quota after idle entries have been evicted', async () => {
  const time = new FakeClock()
  const { quotas, set, lines } = quotasWith(time)
  const [one, two] = [quotas.of(ANONYMOUS), quotas.of(ANONYMOUS)]
  assert.equal(produced(one, 'app', 1e9), undefined)
  set({ 'client-id': null }, { producer_byte_rate: 100 })
  assert.equal(produced(one, 'app', 1000), 0)
  assert.equal(produced(two, 'app', 100), 1000)
  assert.equal(produced(two, 'other', 1000), 0)
  assert.equal(produced(one, null, 1001), 10)
  assert.equal(quotas.size, 3)
  // `app` is so far over its quota that it is still throttled when the others are evicted.
  assert.equal(produced(one, 'app', 20_000), 201_000)
  await time.advance(60_000)
  assert.equal(quotas.size, 1)
  assert.equal(produced(two, 'app', 100), 142_000)
  assert.equal(produced(one, 'app', 100), 143_000)
  // Many clients are throttled, and the log names one of them.
  const about = { user: undefined, clientId: 'app', ip: undefined, waitMs: 1000 }
  assert.deepEqual(
    lines.map(({ fields }) => fields),
    [{ quota: 'producer_byte_rate', ...about }],
  )
  await time.advance(300_000)
  assert.equal(quotas.size, 0)
  assert.equal(time.timerCount, 0)
})

test('any number of distinct client ids is tolerated', () => {
  const { quotas, set } = quotasWith(new FakeClock())
  set({ 'client-id': null }, { producer_byte_rate: 1 })
  const connection = quotas.of(ANONYMOUS)
  for (let i = 0; i < 100_100; i++) produced(connection, `client ${i}`, 100)
  assert.equal(quotas.size, 100_000)
  for (let i = 0; i < 300; i++) produced(connection, String(i).padEnd(32_000), 100)
  assert.equal(quotas.size, 249)
  quotas.close()
})

test('request time counts only the time spent on the event loop', () => {
  const time = new FakeClock()
  const { quotas, set } = quotasWith(time)
  set({ user: null }, { request_percentage: 10 })
  const connection = quotas.of(ANONYMOUS)
  const spend = (busyMs: number, waitingMs: number): number => {
    const charge = connection.charge('app', 0)!
    time.stall(busyMs / 2)
    charge.pause()
    time.stall(waitingMs)
    charge.resume()
    time.stall(busyMs / 2)
    return charge.settle({ hasResponse: true })
  }
  // A burst of ten seconds at 10% allows one second of request time.
  assert.equal(spend(900, 1e6), 0)
  assert.equal(spend(200, 0), 800)
  // The throttle time for this quota is capped at one quota window.
  assert.equal(spend(5_000, 0), 1000)
})
