import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { startWatchdog } from './watchdog.ts'

test('time during which the process was suspended does not count', async () => {
  let gaveUp = false
  const end = new Promise<void>((resolve) => {
    startWatchdog(600, () => {
      gaveUp = true
      resolve()
    })
  })
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 700)
  await sleep(1)
  assert.equal(gaveUp, false)
  await end
})

test('a cancelled watchdog does not fire', async () => {
  const stop = startWatchdog(60, () => assert.fail('it gave up'))
  stop()
  await sleep(120)
})

test('time that the watched process waited for a CPU does not count', (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  const giveUp = t.mock.fn()
  let runQueueMs = 5_000
  startWatchdog(600, giveUp, () => runQueueMs)
  runQueueMs += 900
  t.mock.timers.tick(1_490)
  assert.equal(giveUp.mock.callCount(), 0)
  t.mock.timers.tick(10)
  assert.equal(giveUp.mock.callCount(), 1)
})
