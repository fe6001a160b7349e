import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { ProducerIdThrottle } from './producer-id-throttle.ts'

test('under pressure, only the application that creates many producers is throttled', async () => {
  const time = new FakeClock()
  let pressure = 0
  const throttled: (string | null)[] = []
  const throttle = new ProducerIdThrottle({
    env: { clock: time.clock, timers: time.timers },
    pressure: () => pressure,
    onThrottled: ({ clientId }) => throttled.push(clientId),
  })
  const admit = (clientId: string) => throttle.admit({ principal: ANONYMOUS, clientHost: '10.0.0.1', clientId })
  for (let i = 0; i < 100; i++) assert.equal(await admit(`producer-${i}`), true)
  pressure = 1
  for (let i = 0; i < 10; i++) assert.equal(await admit(`producer-${i}`), true)
  const refused = admit('producer-3f2a1c9e-77b0')
  assert.equal(await admit('billing'), true)
  await time.advance(1_000)
  assert.deepEqual([await refused, throttled], [false, ['producer-3f2a1c9e-77b0']])
  await time.advance(8_500)
  const delayed = admit('producer-11')
  await time.advance(1_000)
  assert.equal(await delayed, true)
})

test("a producer's first batches take one token, whatever the number of its partitions", () => {
  const { clock, timers } = new FakeClock()
  const throttle = new ProducerIdThrottle({ env: { clock, timers }, pressure: () => 0, onThrottled: () => {} })
  const admit = (clientId: string, producerId: number) =>
    throttle.admitFirstBatch({ principal: ANONYMOUS, clientHost: '10.0.0.1', clientId }, producerId)
  for (let i = 0; i < 100; i++) assert.equal(admit('flood', i % 10), true)
  assert.deepEqual([admit('flood', 10), admit('billing', 11)], [false, true])
})
