// Tests what `npm run dist` decides before and around a build. test/dist tests the artifacts.

import assert from 'node:assert/strict'
import { hash } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, test, type TestContext } from 'node:test'
import { parse } from 'yaml'
import { ROOT } from '../../harness/paths.ts'
import { withImageRepository } from './chart.ts'
import { type Component, installedComponents, readLock } from './components.ts'
import { Downloads, NotInRegistry } from './downloads.ts'
import { unitsFor } from './installation.ts'
import { withLicence } from './licences.ts'
import { distOptionsOf, type GivenOptions } from './options.ts'
import { PLATFORMS } from './platforms.ts'

const folder = mkdtempSync(path.join(tmpdir(), 'chronik-dist-'))
after(() => rmSync(folder, { recursive: true }))

const lock = readLock()

test('every platform gets its own native packages', () => {
  for (const platform of PLATFORMS) {
    const native = installedComponents(lock, platform).filter(({ name }) => /-(linux|darwin|win32)-/.test(name))
    assert.deepEqual(
      native.map(({ name }) => name),
      [
        `@duckdb/node-bindings-${platform.name}`,
        `@koromix/koffi-${platform.name}`,
        `@node-rs/crc32-${platform.name}${platform.os === 'linux' ? '-gnu' : ''}`,
      ],
    )
  }
})

test('users run no install script, and the bundled loader of koffi has the version of its binaries', () => {
  const installed = Object.entries(lock).filter(([folder, { dev }]) => folder !== '' && dev !== true)
  assert.deepEqual(
    installed.filter(([, entry]) => 'hasInstallScript' in entry),
    [],
  )
  const versions = installed.filter(([folder]) => folder.includes('koffi')).map(([, { version }]) => version)
  assert.deepEqual([...new Set(versions)], [lock['node_modules/koffi']!.version])
})

test('no relocated unit names the installation of npm', () => {
  const units = unitsFor(ROOT, { home: '/usr/lib/chronik', command: '/usr/bin/chronik' })
  assert.equal(units.size, 4)
  for (const text of units.values()) {
    assert.match(text, /^ExecStart=\/usr\/bin\/chronik /m)
    assert.doesNotMatch(text, /\/opt\/|node_modules/)
  }
})

test("the Debian package's config file never changes, or dpkg would offer to replace every cluster's own with it", () => {
  assert.match(hash('sha256', readFileSync(path.join(import.meta.dirname, 'debian/chronik.toml'))), /^7e8495016b20/)
})

const optionsOf = (given: Partial<GivenOptions>, environment: NodeJS.ProcessEnv = {}) =>
  distOptionsOf({ out: folder, platform: [], 'no-deb': false, ...given }, { SOURCE_DATE_EPOCH: '1', ...environment })

test('invalid options are refused', () => {
  symlinkSync(path.join(ROOT, 'ops'), path.join(folder, 'link'))
  assert.throws(() => optionsOf({ out: undefined }), /--out is missing/)
  assert.throws(() => optionsOf({ out: path.join(ROOT, 'LICENSE/out') }), /LICENSE is a file/)
  assert.throws(() => optionsOf({ out: path.join(ROOT, 'dist') }), /can't be in dist\//)
  assert.throws(() => optionsOf({ out: path.join(folder, 'link/new') }), /can't be in ops\//)
  assert.throws(() => optionsOf({ platform: ['win32-x64'] }), /--platform takes one of linux-x64, /)
  for (const image of ['', 'a.io/Owner/chronik', 'a.io/chronik:1.0'])
    assert.throws(() => optionsOf({ image }), /--image takes/)
  assert.throws(() => optionsOf({}, { SOURCE_DATE_EPOCH: 'today' }), /takes the seconds since 1970/)
})

test("--image changes only the repository of the chart's image", () => {
  const values = readFileSync(path.join(ROOT, 'ops/helm/chronik/values.yaml'), 'utf8')
  const repository = optionsOf({ image: 'registry.example.com:5000/team/chronik' }).image!
  const before = parse(values) as { image: object }
  assert.deepEqual(parse(withImageRepository(values, repository)), {
    ...before,
    image: { ...before.image, repository },
  })
})

test('the release workflow asks for every platform, so that none can be skipped', () => {
  const workflow = readFileSync(path.join(ROOT, '.github/workflows/release.yml'), 'utf8')
  const { platforms, skippable } = optionsOf({ platform: workflow.match(/(?<=--platform )\w+-\w+/g) ?? [] })
  assert.deepEqual([platforms, skippable], [PLATFORMS, []])
})

test('--out is relative to where npm was run', () => {
  assert.equal(
    optionsOf({ out: 'a b' }, { npm_lifecycle_event: 'dist', INIT_CWD: folder }).out,
    path.join(folder, 'a b'),
  )
})

test('neither linux-x64 nor a platform that was asked for is skipped', () => {
  assert.deepEqual(optionsOf({}).skippable, PLATFORMS.slice(1))
  assert.deepEqual(optionsOf({ platform: ['darwin-x64'] }).skippable, [])
})

const PART: Component = {
  name: '@some/part',
  version: '1.0.0',
  license: 'MIT',
  integrity: `sha512-${hash('sha512', 'right', 'base64')}`,
  folder: 'part',
}

/** Returns downloads into an empty cache, by an `npm` that is this shell script. $5 is the directory to write to. */
function downloadsBy(context: TestContext, script: string): { downloads: Downloads; cache: string } {
  const bin = mkdtempSync(path.join(folder, 'npm-'))
  writeFileSync(path.join(bin, 'npm'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  const { PATH } = process.env
  process.env['PATH'] = `${bin}:${PATH}`
  context.after(() => (process.env['PATH'] = PATH))
  const cache = path.join(bin, 'cache')
  return { downloads: new Downloads(cache), cache }
}

test('a download with another checksum is refused and not kept', async (context) => {
  const { downloads, cache } = downloadsBy(context, 'printf wrong >"$5/some-part-1.0.0.tgz"')
  await assert.rejects(downloads.fetch([PART]), /@some\/part@1\.0\.0 does not have the checksum/)
  assert.deepEqual(readdirSync(cache), [])
})

test('a damaged file in the cache is downloaded again', async (context) => {
  const { downloads } = downloadsBy(context, 'printf right >"$5/some-part-1.0.0.tgz"')
  await downloads.fetch([PART])
  writeFileSync(downloads.tarballOf(PART), 'damaged')
  await downloads.fetch([PART])
  assert.equal(readFileSync(downloads.tarballOf(PART), 'utf8'), 'right')
})

test('only a registry that lacks a package is a reason to skip its platform', async (context) => {
  const script = 'echo "npm error code $(cat "${0%/*}/code") $6" >&2; exit 1'
  const { downloads, cache } = downloadsBy(context, script)
  writeFileSync(path.join(cache, '../code'), 'ETARGET')
  await assert.rejects(downloads.fetch([PART]), new NotInRegistry('the npm registry lacks @some/part@1.0.0'))
  writeFileSync(path.join(cache, '../code'), 'ECONNRESET')
  await assert.rejects(downloads.fetch([PART]), /could not download the packages:\nnpm error code ECONNRESET/)
})

test('a package without a licence is refused', () => {
  mkdirSync(path.join(folder, PART.folder))
  assert.throws(() => withLicence(PART, folder), /@some\/part@1\.0\.0 has no licence file/)
})

test('no platform gets the release of the CRC addon that is four times slower (decision 0068)', () => {
  const addons = PLATFORMS.flatMap((platform) => installedComponents(lock, platform)).filter(({ name }) =>
    name.startsWith('@node-rs/crc32-'),
  )
  assert.equal(addons.length, PLATFORMS.length)
  for (const { name, version } of addons) assert.notEqual(version, '1.10.8', name)
})
