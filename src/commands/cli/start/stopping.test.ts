// Tests how signals start, complete and interrupt a node's controlled shutdown.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { CleanupStack } from '#node/server/cleanup-stack.ts'
import { runUntilStopped, CLEAN_SHUTDOWN_TIMEOUT_MS } from './stopping.ts'

/** A fake node that is signalled once it has started, and finishes leaving when the test allows it. */
class Told {
  readonly time = new FakeClock()
  readonly said: string[] = []
  readonly left = Promise.withResolvers<void>()
  readonly failed = Promise.withResolvers<Error>()
  stops = 0
  exitCode: number | undefined
  signal: (name: string) => void = assert.fail
  /** How the run ended. Undefined while it is still running. */
  end: string | undefined

  readonly node = {
    leave: () => this.left.promise,
    stop: () => Promise.resolve(void (this.stops += 1)),
    failed: this.failed.promise,
  }

  constructor() {
    const world = {
      signals: {
        on: (listener: (signal: string) => void) => {
          this.signal = listener
          return () => {}
        },
      },
      exitNow: (code: 0 | 1): never => {
        this.exitCode = code
        return undefined as never
      },
      say: (text: string) => void this.said.push(text),
    }
    const env = { clock: this.time, timers: this.time }
    runUntilStopped(world, env, () => Promise.resolve(this.node)).then(
      () => (this.end = 'stopped'),
      (error: unknown) => (this.end = String(error)),
    )
  }

  static async now(): Promise<Told> {
    const told = new Told()
    await told.time.advance(0)
    told.signal('SIGTERM')
    await told.time.advance(10 * CLEAN_SHUTDOWN_TIMEOUT_MS)
    assert.deepEqual([told.stops, told.exitCode, told.end], [0, undefined, undefined])
    return told
  }
}

test('the stop timeout does not interrupt a controlled shutdown, and the node stops once it may', async () => {
  const told = await Told.now()
  told.left.resolve()
  await told.time.advance(0)
  assert.deepEqual([told.stops, told.exitCode, told.end], [1, undefined, 'stopped'])
  assert.equal(told.time.timerCount, 0)
})

test('a node with many replicas gets longer to stop', async () => {
  const told = await Told.now()
  Object.assign(told.node, { countReplicas: () => 10_000, stop: () => new Promise(() => {}) })
  told.left.resolve()
  await told.time.advance(0)
  await told.time.advance(4_799)
  assert.equal(told.exitCode, undefined)
  await told.time.advance(1)
  assert.equal(told.exitCode, 0)
  assert.match(told.said.join(), /shutdown did not finish within 4800 ms/)
})

test('a late stop after a failure still reports the failure', async () => {
  const told = await Told.now()
  Object.assign(told.node, { stop: () => new Promise(() => {}) })
  told.failed.resolve(new Error('no use'))
  await told.time.advance(0)
  await told.time.advance(CLEAN_SHUTDOWN_TIMEOUT_MS)
  assert.equal(told.exitCode, 1)
  assert.match(told.said.join(), /no use/)
})

test('a late stop fails if something could not be closed before the deadline', async () => {
  const told = await Told.now()
  const closing = new CleanupStack()
  closing.add('slow', () => new Promise(() => {}))
  closing.add('store', () => Promise.reject(new Error('EIO')))
  Object.assign(told.node, { stop: () => closing.run(), stopFailure: () => closing.failure })
  told.left.resolve()
  await told.time.advance(0)
  await told.time.advance(CLEAN_SHUTDOWN_TIMEOUT_MS)
  assert.equal(told.exitCode, 1)
  assert.match(told.said.join(), /store: Error: EIO/)
})

test('a second signal exits during the controlled shutdown', async () => {
  const told = await Told.now()
  told.signal('SIGTERM')
  assert.equal(told.exitCode, 1)
})

test('a failure during the controlled shutdown ends the wait and is reported', async () => {
  for (const fail of ['failed', 'left'] as const) {
    const told = await Told.now()
    if (fail === 'failed') told.failed.resolve(new Error('no use'))
    else told.left.reject(new Error('no use'))
    await told.time.advance(0)
    assert.deepEqual([told.stops, told.end], [1, 'Error: no use'])
  }
})
