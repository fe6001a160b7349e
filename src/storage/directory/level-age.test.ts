// For how long the latest level has been known on a directory: over restarts, and never over the start of an older build.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LEVEL_AGE_FILE } from './level-age.ts'
import { World } from '../testing/world.ts'

const levels = (max: number) => ({ levels: { min: 1, max } })

test('a restart goes on from what was counted; time in which nothing ran does not count', async () => {
  const world = new World()
  let store = await world.open(levels(2))
  await world.pass(50_000)
  await world.do(store.levelAge.keep())
  await world.do(store.close())
  world.host.kill()
  await world.pass(500_000)
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms >= 50_000 && store.levelAge.ms < 51_000, `${store.levelAge.ms}`)
  // A kill loses a tenth and a second at most.
  for (let seconds = 0; seconds < 100; seconds++) {
    await world.pass(1_000)
    await world.do(store.levelAge.keep())
  }
  world.host.kill()
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms > 133_000 && store.levelAge.ms < 151_000, `${store.levelAge.ms}`)
  await world.do(store.close())
})

test('another build in between begins the time anew, whether it knows of levels or not', async () => {
  const world = new World()
  /** Returns what had been counted when it started. */
  const run = async (max: number, { keeps = true } = {}): Promise<number> => {
    const store = await world.open(levels(max))
    const { ms } = store.levelAge
    await world.pass(50_000)
    if (keeps) await world.do(store.levelAge.keep())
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

test('what was written down and is damaged, or of another version, begins anew', async () => {
  const world = new World()
  const version = '{"format":"chronik-level-age","version":'
  for (const text of ['{"ms":9', `${version}2`, `${version}1,"level":2,"ms":9`]) {
    let store = await world.open(levels(2))
    await world.pass(50_000)
    await world.do(store.levelAge.keep())
    await world.do(store.close())
    const path = `/data/journal/${LEVEL_AGE_FILE}`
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

test('a disk that can not read it back begins anew, and the node starts', async () => {
  const world = new World()
  let store = await world.open(levels(2))
  await world.pass(50_000)
  await world.do(store.levelAge.keep())
  await world.do(store.close())
  world.host.kill()
  world.host.faults.add({ operation: 'read', path: /level-age/, code: 'EIO' })
  store = await world.open(levels(2))
  assert.ok(store.levelAge.ms < 1_000)
  await world.do(store.close())
})
