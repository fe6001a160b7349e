// Tests which directory `chronik start` opens, for each layout of a volume, and what it says if it may not write there.

import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { chmodSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { test, type TestContext } from 'node:test'
import { DiskError } from '#foundation/env/disk.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import { chooseDataDirectory } from './data-directory.ts'
import { directoryHoldsNodeData } from './reset.ts'
import { diskFailure } from './start-failures.ts'

const disk = new NodeDisk()

function volumeWith(t: TestContext, ...dataDirectories: string[]) {
  const root = temporaryFolder('volume', t)
  const put = (directory: string, ...names: string[]): void => {
    mkdirSync(root + directory, { recursive: true })
    for (const name of names) writeFileSync(`${root}${directory}/${name}`, '')
  }
  for (const directory of dataDirectories) put(directory, 'chronik.json', 'checkpoint')
  const said: string[] = []
  const choose = async (configured: string, { ofImage = '', willReset = false, mounts = '' } = {}): Promise<string> => {
    const choice = { configured: root + configured, ofImage: ofImage === '' ? undefined : root + ofImage, willReset }
    const say = (text: string): void => void said.push(text.replaceAll(root, ''))
    return (await chooseDataDirectory(choice, disk, { readText: async () => mounts, say })).slice(root.length)
  }
  return { root, put, said, choose }
}

test('data is found in the other layout, also if only further shards are left', async (t) => {
  const { choose, said } = volumeWith(t, '/image/chronik-data', '/package', '/shards/chronik-data/shard-1')
  assert.equal(await choose('/image'), '/image/chronik-data')
  assert.match(said.join(), /^warning: \/image holds no data, so the node opens the data in \/image\/chronik-data/)
  assert.equal(await choose('/package/chronik-data'), '/package')
  assert.equal(await choose('/shards'), '/shards/chronik-data')
  assert.equal(await choose('/package/other'), '/package/other')
})

test('a directory with data always opens, and other data beside it is named', async (t) => {
  const { choose, said } = volumeWith(t, '/v', '/v/chronik-data')
  assert.deepEqual([await choose('/v'), await choose('/v/chronik-data')], ['/v', '/v/chronik-data'])
  assert.deepEqual(
    said.map((text) => /^warning: (\S+) holds the data of a node too/.exec(text)?.[1]),
    ['/v/chronik-data', '/v'],
  )
})

test("a project's own files and lost+found are not data", async (t) => {
  const { root, put, choose, said } = volumeWith(t)
  put('/project', 'chronik.json', 'logs')
  assert.equal(await choose('/project/chronik-data'), '/project/chronik-data')
  assert.deepEqual(said, [])
  put('/disk', 'lost+found')
  assert.equal(await directoryHoldsNodeData(`${root}/disk`, disk), false)
})

test('--reset deletes no data outside the configured directory, and names what it leaves', async (t) => {
  const { root, choose, said } = volumeWith(t, '/package', '/v/chronik-data')
  const reset = (configured: string, more = {}): Promise<string> => choose(configured, { willReset: true, ...more })
  assert.equal(await reset('/package/chronik-data'), '/package/chronik-data')
  assert.match(said.join(), /^warning: --reset keeps the data in \/package, .* add --data-dir \/package$/)
  await assert.rejects(reset('/v'), /nothing was deleted\. To delete that data, add --data-dir/)
  // The image's directory is the default, unless the working directory is on a volume of its own.
  const [ofImage, mounts] = ['/v/chronik-data', `2 1 8:1 / ${root}/pv rw - ext4 d rw`]
  assert.equal(await reset('/app/chronik-data', { ofImage, mounts }), ofImage)
  assert.equal(await reset('/pv/chronik-data', { ofImage, mounts }), '/pv/chronik-data')
})

test('a declared rollback reaches the data', async (t) => {
  const { root, put, choose } = volumeWith(t, '/v/chronik-data')
  put('/v', 'rolled-back')
  await choose('/v')
  assert.deepEqual(
    [existsSync(`${root}/v/rolled-back`), existsSync(`${root}/v/chronik-data/rolled-back`)],
    [false, true],
  )
})

test('in the image, a changed working directory does not move the data off a volume', async (t) => {
  const { root, choose } = volumeWith(t, '/used/chronik-data', '/package', '/old/chronik-data')
  assert.equal(await choose('/app/chronik-data', { ofImage: '/used/chronik-data' }), '/used/chronik-data')
  assert.equal(await choose('/app/chronik-data', { ofImage: '/package/chronik-data' }), '/package')
  const ofImage = '/new/chronik-data'
  assert.equal(await choose('/old/chronik-data', { ofImage }), '/old/chronik-data')
  const mounts = [
    '1 0 0:1 / / rw - overlay o rw',
    `2 1 8:1 / ${root}/pv rw - ext4 d rw`,
    `3 1 0:2 / ${root}/run rw - tmpfs t rw`,
  ].join('\n')
  assert.equal(await choose('/app/chronik-data', { ofImage, mounts }), ofImage)
  assert.equal(await choose('/run/chronik-data', { ofImage, mounts }), ofImage)
  assert.equal(await choose('/pv/chronik-data', { ofImage, mounts }), '/pv/chronik-data')
})

test('an embedded node opens the same cluster in either layout', async (t) => {
  const { root } = volumeWith(t)
  const clusterIn = async (dataDir: string): Promise<string> => {
    const node = await Chronik.start({ dataDir })
    await node.stop()
    return node.clusterId
  }
  assert.equal(await clusterIn(`${root}/chronik-data`), await clusterIn(root))
})

test('the lock of a directory that may not be written fails with the cause', { skip: !process.getuid }, (t) => {
  const { root } = volumeWith(t)
  chmodSync(root, 0o555)
  // Root may write anywhere, so the child gives up its rights once it has loaded the code.
  const program = `const { lockFile } = await import(${JSON.stringify(import.meta.resolve('#foundation/env/node/disk/disk-lock.ts'))})
    if (process.getuid() === 0) process.setuid(65534)
    try { lockFile(process.argv[1] + '/lock') } catch ({ code, path }) { console.log(code, path) }`
  const { stdout, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program, root], {
    encoding: 'utf8',
  })
  assert.equal(stdout, `EACCES ${root}\n`, stderr)
})

test('an unwritable directory gets its remedy', () => {
  const failure = (detail: string, container?: { userId: number }) =>
    diskFailure(new DiskError('EACCES', 'lock', '/d/lock', detail), '/d', container)
  assert.match(failure('EROFS: read-only file system').message, /read-only file system; .*ReadWritePaths=\/d /)
  assert.match(failure('EROFS: read-only file system', { userId: 7 }).message, /read-only file system; .*:ro/)
  assert.match(failure('EACCES: permission denied').message, /owner of \/d with chown/)
})
