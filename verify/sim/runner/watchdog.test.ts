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
