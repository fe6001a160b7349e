// Tests the directory store on a real disk and on a simulated disk with power failures.

import assert from 'node:assert/strict'
import { chmodSync, mkdirSync, statSync } from 'node:fs'
import { test } from 'node:test'
import { type Disk, DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { testBytes } from '#foundation/env/testing/test-bytes.ts'
import { CONTRACT_PAGE_OBJECTS, assertObjectStoreError, objectStoreContract } from './contract/object-store-contract.ts'
import { DirectoryStore } from './directory-store.ts'
import { objectBody } from './object-body.ts'

const PAGES = { pageObjects: CONTRACT_PAGE_OBJECTS }

objectStoreContract('directory', async (body) => {
  const directory = await temporaryDirectory()
  try {
    await body(new DirectoryStore(directory.path, nodeEnv(), PAGES))
  } finally {
    await directory.remove()
  }
})

objectStoreContract('simulated directory', (body) => {
  const simulation = new Simulation(1)
  const env = simulation.host('a').boot()
  return simulation.settle(env.disk.makeDirectory('/store').then(() => body(new DirectoryStore('/store', env, PAGES))))
})

test('other users have no access to new objects, nor to a folder that was open', async (t) => {
  const directory = await temporaryDirectory()
  t.after(() => directory.remove())
  const modeOf = (name: string): number => statSync(`${directory.path}/${name}`).mode & 0o7777
  for (const name of ['.unfinished', 'old', 'foreign']) mkdirSync(`${directory.path}/${name}`)
  for (const name of ['', '.unfinished', 'old', 'foreign']) chmodSync(`${directory.path}/${name}`, 0o1775)
  const store = new DirectoryStore(directory.path, nodeEnv())
  for (const name of ['old/a', 'new/deep/b', 'c']) await store.put(name, objectBody(testBytes(10, 1)))
  for (const name of ['old/a', 'new', 'new/deep', 'new/deep/b', 'c']) assert.equal(modeOf(name) & 0o007, 0, name)
  assert.deepEqual(['.unfinished', 'old', 'foreign', ''].map(modeOf), [0o1770, 0o1770, 0o1775, 0o1775])
})

test('nothing is written to a folder that other users can still read', async (t) => {
  const simulation = new Simulation(1)
  const env = simulation.host('a').boot()
  await simulation.settle(env.disk.makeDirectory('/store'))
  t.mock.method(env.disk, 'closeToOthers', (path: string) => Promise.resolve(path !== '/store/open'))
  const store = new DirectoryStore('/store', env)
  await assert.rejects(simulation.settle(store.put('open/a', objectBody(testBytes(10, 1)))), /chmod o-rwx/)
  assert.deepEqual((await simulation.settle(store.list(''))).objects, [])
})

test('a written object survives a power failure, and no partial object is ever visible', async () => {
  const outcomes = new Set<string>()
  for (let seed = 1; seed <= 60; seed++) {
    const simulation = new Simulation(seed)
    const host = simulation.host('a')
    const first = host.boot()
    await simulation.settle(first.disk.makeDirectory('/store').then(() => first.disk.syncDirectory('/')))
    let steps = simulation.chance.below(70)
    host.onDiskStep = () => {
      if (steps-- === 0) host.powerCut()
    }
    const content = testBytes(10_000)
    const written: string[] = []
    const write = async (): Promise<void> => {
      const store = new DirectoryStore('/store', first)
      for (const name of ['topics/a/0/1', 'topics/a/0/2', 'topics/b/0/1']) {
        await store.put(name, objectBody(content))
        written.push(name)
      }
    }
    void write()
    await simulation.run({ untilMs: 60_000 })
    host.onDiskStep = undefined
    if (host.alive) host.powerCut()
    const store = new DirectoryStore('/store', host.boot())
    const { objects } = await simulation.settle(store.list(''))
    const names = objects.map(({ name }) => name)
    assert.deepEqual(
      written.filter((name) => !names.includes(name)),
      [],
      `seed ${seed}`,
    )
    for (const name of names) {
      const read = await simulation.settle(store.get(name))
      assert.equal(Buffer.compare(read, content), 0, `seed ${seed}: ${name}`)
    }
    outcomes.add(`${written.length}`)
  }
  assert.deepEqual([...outcomes].toSorted(), ['0', '1', '2', '3'])
})

test('a missing directory is not treated as an empty store', async () => {
  const simulation = new Simulation(1)
  const env = simulation.host('a').boot()
  const store = new DirectoryStore('/mnt/store', env)
  await simulation.settle(
    (async () => {
      await env.disk.makeDirectory('/mnt')
      await assertObjectStoreError('unavailable', store.list(''))
      await assertObjectStoreError('unavailable', store.get('a'))
      await assertObjectStoreError('unavailable', store.put('a', objectBody(new Uint8Array(1))))
      await assertObjectStoreError('unavailable', store.delete(['a']))
      assert.equal(await env.disk.stat('/mnt/store'), undefined)
    })(),
  )
})

test('temporary files left by a node that died during a write are removed after a day', async () => {
  const simulation = new Simulation(1)
  const host = simulation.host('a')
  const { disk, clock, random } = host.boot()
  const unfinished = async (): Promise<number> => (await disk.list('/store/.unfinished')).length
  await simulation.settle(
    (async () => {
      await disk.makeDirectory('/store/.unfinished')
      await (await disk.open('/store/.unfinished/left', 'create')).close()
      const put = (name: string) =>
        new DirectoryStore('/store', { disk, clock, random }).put(name, objectBody(new Uint8Array(1)))
      await put('a')
      assert.equal(await unfinished(), 1)
      host.skewMs = 25 * 3_600_000
      await put('b')
      assert.equal(await unfinished(), 0)
    })(),
  )
})

test('a disk error while reading the body is not reported as a store error', async () => {
  const directory = await temporaryDirectory()
  try {
    const store = new DirectoryStore(directory.path, nodeEnv())
    const read = () => Promise.reject(new DiskError('EIO', 'read', '/elsewhere/segment'))
    await assert.rejects(store.put('a', { bytes: 1, read }), DiskError)
  } finally {
    await directory.remove()
  }
})

/** A store at /mnt/store, with a disk whose methods the test can override. */
function withDisk(
  change: (disk: Disk) => Partial<Disk>,
  body: (store: DirectoryStore, env: Env) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation(1)
  const env = simulation.host('a').boot()
  const changed = change(env.disk)
  const disk = new Proxy(env.disk, { get: (own, key: keyof Disk) => changed[key] ?? own[key].bind(own) })
  const store = new DirectoryStore('/mnt/store', { ...env, disk })
  return simulation.settle(env.disk.makeDirectory('/mnt/store').then(() => body(store, env)))
}

test('a file system that is unmounted during a write is not replaced by a local directory', () =>
  withDisk(
    () => ({}),
    async (store, { disk }) => {
      const read = async () => {
        await disk.rename('/mnt/store', '/mnt/away')
        return [new Uint8Array(1)]
      }
      await assertObjectStoreError('unavailable', store.put('a/b', { bytes: 1, read }))
      assert.equal(await disk.stat('/mnt/store'), undefined)
    },
  ))

test('a listing fails if the file system is unmounted while it runs', () =>
  withDisk(
    (disk) => ({
      scan: async (path, visit) => {
        if (path.endsWith('/b')) await disk.rename('/mnt/store', '/mnt/away')
        return disk.scan(path, visit)
      },
    }),
    async (store) => {
      for (const name of ['a/1', 'b/1']) await store.put(name, objectBody(new Uint8Array(1)))
      await assertObjectStoreError('unavailable', store.list(''))
    },
  ))

test('a put fails if the file is not there afterwards', () =>
  withDisk(
    () => ({ rename: () => Promise.resolve() }),
    (store) => assertObjectStoreError('unavailable', store.put('a', objectBody(new Uint8Array(1)))),
  ))

test("ages are right although the file server's clock is wrong, and foreign names are not listed", () =>
  withDisk(
    (disk) => ({ modifiedMs: async (path) => (await disk.modifiedMs(path))! - 48 * 3_600_000 }),
    async (store, { clock, disk }) => {
      await disk.makeDirectory('/mnt/store/lost+found')
      await (await disk.open('/mnt/store/lost+found/1', 'create')).close()
      await store.put('a', objectBody(new Uint8Array(1)))
      const { objects } = await store.list('')
      assert.equal(objects.length, 1)
      assert.ok(Math.abs(objects[0]!.modifiedMs - clock.nowMs()) < 10_000)
    },
  ))
