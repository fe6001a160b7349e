// Tests the identity file, which every startup checks first for the directory's owner and feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OLDEST_RUNNING_LEVEL, SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { openStore, type OpenStoreOptions } from '../open-store.ts'
import { StoreError, type Store } from '../store.ts'
import { SMALL_STORE_OPTIONS } from '../testing/batches.ts'

/** A simulated machine. `open` boots it if it is not running. */
class Machine {
  readonly #simulation = new Simulation(1)
  readonly host: SimHost = this.#simulation.host('node')

  open(options: Partial<OpenStoreOptions> = {}): Promise<Store> {
    if (this.host.alive) this.host.kill()
    return this.do(openStore(this.host.boot(), { ...SMALL_STORE_OPTIONS, directory: '/node/store', ...options }))
  }

  do<T>(promise: Promise<T>): Promise<T> {
    return this.#simulation.settle(promise, { withinMs: 60_000 })
  }
}

test('an identity file that is damaged or of a newer version is rejected', async () => {
  for (const [text, message] of [
    ['{"format":"chronik-data","version":4,"directoryId":"x"}', /newer/],
    ['{"format":"chronik-data","version":3,"level":2,"directoryId":"x","crc":1}', /not a valid identity/],
    ['{"format":"chronik-data","version":1,"directoryId":"x","crc":1}', /not a valid identity file/],
    ['{"format":"chronik-data","directoryId":"x"}', /not a valid identity file/],
    ['', /not a valid identity file/],
  ] as const) {
    const machine = new Machine()
    await machine.open()
    machine.host.kill()
    const { disk } = machine.host.boot()
    const file = await machine.do(disk.open('/node/store/chronik.json', 'write'))
    await machine.do(file.truncate(0))
    await machine.do(file.write([Buffer.from(text)], 0))
    await assert.rejects(machine.open(), message)
  }
})

test('a new directory starts at the oldest running level, and a build that lacks its level refuses it', async () => {
  const { max } = SUPPORTED_FEATURE_LEVELS
  const machine = new Machine()
  const store = await machine.open()
  assert.equal(store.level, OLDEST_RUNNING_LEVEL)
  const { directoryId } = store
  await machine.do(store.raiseLevel(max))
  machine.host.powerCut('lose')
  const again = await machine.open()
  assert.deepEqual([again.level, again.directoryId], [max, directoryId])
  await assert.rejects(machine.open({ levels: { min: 36, max: 36 } }), (error) => {
    const advice = /is at feature level \d+, .* supports only level 36: start the node with/
    return error instanceof StoreError && error.code === 'corrupt' && advice.test(error.message)
  })
})

test('an older directory is durably at the oldest running level once it is open', async () => {
  const machine = new Machine()
  const older = { levels: { min: 30, max: 30 } }
  const { directoryId } = await machine.open(older)
  const store = await machine.open()
  assert.deepEqual([store.level, store.directoryId], [OLDEST_RUNNING_LEVEL, directoryId])
  machine.host.powerCut('lose')
  await assert.rejects(machine.open(older), /is at feature level 36/)
})

test('closing the store waits for pending identity writes', async () => {
  const machine = new Machine()
  const store = await machine.open()
  machine.host.faults.syncSlowness = 100
  const order: string[] = []
  const raised = store.raiseLevel(SUPPORTED_FEATURE_LEVELS.max).then(() => order.push('raised'))
  const closed = store.close().then(() => order.push('closed'))
  await machine.do(Promise.all([raised, closed]))
  assert.deepEqual(order, ['raised', 'closed'])
})

test('a lost identity is not replaced by a new one while there is data', async () => {
  const machine = new Machine()
  await machine.open()
  machine.host.kill()
  const { disk } = machine.host.boot()
  await machine.do(disk.unlink('/node/store/chronik.json'))
  await assert.rejects(machine.open(), /identity file/)
})
