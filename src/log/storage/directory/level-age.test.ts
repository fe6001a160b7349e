// Tests the count of how long a node has supported the latest feature level. The count survives restarts, but running an older build
// resets it.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OLDEST_RUNNING_LEVEL } from '#foundation/base/format-level.ts'
import { FEATURE_LEVEL_AGE_FILE } from './level-age.ts'
import { StoreTestMachine } from '../testing/world.ts'

/** The options of the `n`th build from the last release on. */
const levels = (n: number) => ({ levels: { min: OLDEST_RUNNING_LEVEL, max: OLDEST_RUNNING_LEVEL + n - 1 } })

test('the count resumes after a restart, and excludes downtime', async () => {
  const world = new StoreTestMachine()
  let store = await world.open(levels(2))
  await world.pass(50_000)
  await world.do(store.levelAge.persistIfDue())
  await world.do(store.close())
  world.host.kill()
  await world.pass(500_000)
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms >= 50_000 && store.levelAge.ms < 51_000, `${store.levelAge.ms}`)
  // A kill loses at most 10% of the count plus one second.
  for (let seconds = 0; seconds < 100; seconds++) {
    await world.pass(1_000)
    await world.do(store.levelAge.persistIfDue())
  }
  world.host.kill()
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms > 133_000 && store.levelAge.ms < 151_000, `${store.levelAge.ms}`)
  await world.do(store.close())
})

test('running another build in between resets the count, whether or not it supports feature levels', async () => {
  const world = new StoreTestMachine()
  /** Runs a build, and returns the count that it started with. */
  const run = async (max: number, { keeps = true } = {}): Promise<number> => {
    const store = await world.open(levels(max))
    const { ms } = store.levelAge
    // The stored count is rounded down.
    await world.pass(50_001)
    if (keeps) await world.do(store.levelAge.persistIfDue())
    await world.do(store.close())
    world.host.kill()
    return ms
  }
  await run(2)
  assert.ok((await run(2)) >= 50_000)
  await run(1, { keeps: false })
  assert.ok((await run(2)) < 1_000)
  await run(1)
  assert.ok((await run(2)) < 1_000)
})

test('the count resets if its file is damaged or has another version', async () => {
  const world = new StoreTestMachine()
  const version = '{"format":"chronik-level-age","version":'
  for (const text of ['{"ms":9', `${version}2`, `${version}1,"level":${levels(2).levels.max},"ms":9`]) {
    let store = await world.open(levels(2))
    await world.pass(50_000)
    await world.do(store.levelAge.persistIfDue())
    await world.do(store.close())
    const path = `/data/journal/${FEATURE_LEVEL_AGE_FILE}`
    const file = await world.do(world.env.disk.open(path, 'write'))
    await world.do(file.write([new TextEncoder().encode(text)], 0))
    await world.do(file.close())
    world.host.kill()
    store = await world.open(levels(2))
    assert.ok(store.levelAge.ms < 1_000)
    await world.do(store.close())
    world.host.kill()
  }
})

test('the count resets if its file is unreadable, and the node still starts', async () => {
  const world = new StoreTestMachine()
  let store = await world.open(levels(2))
  await world.pass(50_000)
  await world.do(store.levelAge.persistIfDue())
  await world.do(store.close())
  world.host.kill()
  world.host.faults.add({ operation: 'read', path: /level-age/, code: 'EIO' })
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms < 1_000)
  await world.do(store.close())
})
