// Tests specific to the real disk: thread pool lanes and locks between processes.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants } from 'node:fs'
import { open, readdir, readFile, readlink, rmdir } from 'node:fs/promises'
import { constants as osConstants } from 'node:os'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { getSystemErrorName } from 'node:util'
import { DiskError } from '../../disk.ts'
import { toDiskError } from './disk-error.ts'
import { NodeDisk } from './node-disk.ts'
import { dropBytes } from './node-file.ts'
import { DiskPool, type Callback } from './pool.ts'
import { temporaryFolder } from '../testing/temporary-folder.ts'

async function temporaryDirectory(t: TestContext): Promise<string> {
  const path = temporaryFolder('disk', t)
  return path
}

test('a directory is created even if another process removes it just after it was found to exist', async (t) => {
  const path = join(await temporaryDirectory(t), 'shared')
  const disk = new NodeDisk()
  await disk.makeDirectory(path)
  const removeFirst = async (): Promise<undefined> => {
    await rmdir(path)
    return undefined
  }
  const stat = t.mock.method(disk, 'stat', removeFirst, { times: 1 })
  await disk.makeDirectory(path)
  assert.equal(stat.mock.callCount(), 1)
  assert.equal((await disk.stat(path))?.kind, 'directory')
})

test('two background operations run at a time, and the commit lane does not wait', async () => {
  const pool = new DiskPool()
  const started: string[] = []
  const finish: Callback<void>[] = []
  const begin = (name: string, lane: 'commit' | 'background'): Promise<void> =>
    pool.run<void>(lane, 'test', name, (done) => {
      started.push(name)
      finish.push(done)
    })
  const all = ['a', 'b', 'c', 'd'].map((name) => begin(name, 'background'))
  all.push(begin('journal', 'commit'))
  assert.deepEqual(started, ['a', 'b', 'journal'])
  finish[0]?.(null)
  assert.deepEqual(started, ['a', 'b', 'journal', 'c'])
  finish[1]?.(Object.assign(new Error('EIO: i/o error, write'), { code: 'EIO' }))
  for (const i of [2, 3, 4]) finish[i]?.(null)
  const results = await Promise.allSettled(all)
  const failed = results[1]
  assert.ok(failed?.status === 'rejected' && failed.reason instanceof DiskError)
  assert.equal(failed.reason.code, 'EIO')
  assert.match(failed.reason.message, /test b: EIO \(EIO: i\/o error, write\)/)
  assert.equal(results.filter((result) => result.status === 'fulfilled').length, 4)
})

test('reads do not wait behind syncs if there are enough threads', () => {
  for (const readsApart of [true, false]) {
    const pool = new DiskPool({ readsApart, othersMax: 2 })
    const started: string[] = []
    for (const operation of ['sync', 'write', 'sync', 'read', 'read', 'read']) {
      void pool.run('background', operation, 'file', () => started.push(operation))
    }
    assert.deepEqual(started, ['sync', 'write', ...(readsApart ? ['read', 'read'] : [])])
  }
})

/** The open flags of this process's descriptor for the path. */
async function openFlagsOf(path: string): Promise<number> {
  for (const fd of await readdir('/proc/self/fd')) {
    if ((await readlink(`/proc/self/fd/${fd}`).catch(() => '')) !== path) continue
    return Number.parseInt(/flags:\s*(\d+)/.exec(await readFile(`/proc/self/fdinfo/${fd}`, 'utf8'))?.[1] ?? '', 8)
  }
  return assert.fail(`${path} is not open`)
}

test(
  'on Linux a direct file bypasses the page cache, or its file system is reported',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const path = join(await temporaryDirectory(t), 'segment')
    const disk = new NodeDisk()
    await assert.rejects(disk.open('/proc/self/status', 'direct'), { code: 'UNSUPPORTED' })
    await (await disk.open(path, 'create')).close()
    const plain = await open(path, constants.O_RDONLY | constants.O_DIRECT).catch(() => undefined)
    if (plain === undefined) return assert.rejects(disk.open(path, 'direct'), { code: 'UNSUPPORTED' })
    await plain.close()
    const file = await disk.open(path, 'direct')
    assert.equal((await openFlagsOf(path)) & constants.O_DIRECT, constants.O_DIRECT)
    await file.close()
  },
)

test('the passing errors of shared storage count as EIO, also those that Node knows only by number', () => {
  const codeOf = (name: 'ESTALE' | 'ETIMEDOUT' | 'EDQUOT' | 'EINVAL'): string => {
    const errno = -osConstants.errno[name]
    return toDiskError(Object.assign(new Error(name), { errno, code: getSystemErrorName(errno) }), 'read', '/a').code
  }
  assert.deepEqual((['ESTALE', 'ETIMEDOUT', 'EDQUOT', 'EINVAL'] as const).map(codeOf), [
    'EIO',
    'EIO',
    'ENOSPC',
    'OTHER',
  ])
})

const EXHAUSTED = `
import { closeSync, openSync } from 'node:fs'
import { NodeDisk } from ${JSON.stringify(new URL('./node-disk.ts', import.meta.url).href)}
const disk = new NodeDisk()
await disk.stat('/')
const held = []
try { for (;;) held.push(openSync('/dev/null')) } catch {}
setTimeout(() => held.forEach((fd) => closeSync(fd)), 50)
await Promise.all([disk.open('/dev/null', 'read'), disk.list('/'), disk.syncDirectory(process.argv[1])])
`

test('calls that need a descriptor wait until one is free', async (t) => {
  const script = 'ulimit -n 128 && exec "$0" --input-type=module -e "$1" "$2"'
  const child = spawn('sh', ['-c', script, process.execPath, EXHAUSTED, await temporaryDirectory(t)], {
    stdio: 'inherit',
  })
  assert.deepEqual(await once(child, 'exit'), [0, null])
})

// Check the O_DSYNC flag directly, because only a power failure would otherwise reveal that it is missing.
test(
  'on Linux, a file for durable writes is opened with O_DSYNC, so no write needs an fsync',
  { skip: process.platform !== 'linux' },
  async (t) => {
    const path = join(await temporaryDirectory(t), 'journal')
    const disk = new NodeDisk()
    await (await disk.open(path, 'create')).close()
    for (const [options, through] of [
      [{ lane: 'commit' }, true],
      [{ isWrittenDurably: true }, true],
      [{}, false],
    ] as const) {
      const file = await disk.open(path, 'write', options)
      const flags = await openFlagsOf(path)
      assert.equal((flags & constants.O_DSYNC) === constants.O_DSYNC, through, JSON.stringify(options))
      await file.close()
    }
  },
)

test('a call that Node rejects synchronously frees its queue slot', async (t) => {
  const disk = new NodeDisk()
  for (let i = 0; i < 5; i++) await assert.rejects(disk.open('/\0', 'read'), DiskError)
  assert.deepEqual(await disk.list(await temporaryDirectory(t)), [])
})

test('dropBytes', () => {
  const chunks = [3, 0, 2, 4].map((length) => new Uint8Array(length))
  const lengths = (bytes: number): number[] => dropBytes(chunks, bytes).map((c) => c.byteLength)
  assert.deepEqual(lengths(0), [3, 0, 2, 4])
  assert.deepEqual(lengths(2), [1, 0, 2, 4])
  assert.deepEqual(lengths(3), [2, 4])
  assert.deepEqual(lengths(6), [3])
  assert.deepEqual(lengths(9), [])
  assert.throws(() => dropBytes(chunks, 10))
})

const HOLDER = `
import { NodeDisk } from ${JSON.stringify(new URL('./node-disk.ts', import.meta.url).href)}
await new NodeDisk().lock(process.argv[1])
console.log('held')
setInterval(() => {}, 1000)
`

test('a lock held by another process names that process and is released when it exits', async (t) => {
  const path = join(await temporaryDirectory(t), 'lock')
  const child = spawn(process.execPath, ['--input-type=module', '-e', HOLDER, path], {
    stdio: ['ignore', 'pipe', 'inherit'],
  })
  await once(child.stdout, 'data')
  const disk = new NodeDisk()
  await assert.rejects(disk.lock(path), (error) => {
    assert.ok(error instanceof DiskError)
    assert.equal(error.code, 'LOCKED')
    assert.match(error.message, new RegExp(`held by process ${child.pid}\\b`))
    return true
  })
  child.kill('SIGKILL')
  await once(child, 'exit')
  await (await disk.lock(path)).release()
})

test('a directory that cannot be created is an error, not an endless retry', async () => {
  const disk = new NodeDisk()
  const refused = (path: string) => assert.rejects(disk.makeDirectory(path), (error) => error instanceof DiskError)
  await refused('/proc/chronik')
  await refused('/proc/chronik/below')
})
