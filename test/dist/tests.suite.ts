// The tests of the release artifacts in the directory ARTIFACTS. run.ts builds them and installs the tools.

import assert from 'node:assert/strict'
import { existsSync, globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { createRequire } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { after, test } from 'node:test'
import { parse } from 'yaml'
import { createCacheEntryIfMissing } from '../../harness/install/cache.ts'
import { installFromNpm } from '../../harness/install/provide.ts'
import { cachePath, ROOT } from '../../harness/paths.ts'
import { killAll, Program } from '../../harness/program.ts'
import { VERSION } from '#foundation/base/version.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { helm3Path } from '../helm/tools.ts'
import { unpackDebianRoot } from '../image/base.ts'
import { runInDebian } from './debian.ts'

const artifacts = process.env['ARTIFACTS'] ?? assert.fail('run test/dist/run.ts')
const folder = mkdtempSync(path.join(tmpdir(), 'chronik-dist-'))
after(() => {
  killAll()
  rmSync(folder, { recursive: true })
})

const X64 = { platform: 'linux-x64', debian: 'amd64', emulator: 'qemu-x86_64-static' }
const ARM64 = { platform: 'linux-arm64', debian: 'arm64', emulator: 'qemu-aarch64-static' }
const [native, foreign] = process.arch === 'x64' ? [X64, ARM64] : [ARM64, X64]

/** What `file` says about a platform's programs and libraries. */
const BINARY_FORMATS = {
  'linux-x64': /ELF 64-bit .* x86-64/,
  'linux-arm64': /ELF 64-bit .* aarch64/,
  'darwin-x64': /Mach-O .*x86_64/,
  'darwin-arm64': /Mach-O .*arm64/,
}

const artifact = (name: string): string => path.join(artifacts, name)
const archiveOf = (platform: string): string => artifact(`chronik-${VERSION}-${platform}.tar.gz`)

async function output(cwd: string, program: string, ...args: string[]): Promise<string> {
  return (await runOrThrow(program, args, { cwd, timeoutMs: 1_800_000 })).stdout.toString()
}

/** Unpacks a tarball once, and returns its only top folder. */
async function unpacked(tarball: string): Promise<string> {
  const directory = await createCacheEntryIfMissing(path.join(folder, path.basename(tarball)), (staging) => {
    mkdirSync(staging)
    return output(staging, 'tar', '-xzf', tarball)
  })
  const [top = '', ...others] = readdirSync(directory)
  assert.deepEqual(others, [])
  return path.join(directory, top)
}

interface Sbom {
  readonly components: readonly { readonly name: string; readonly version: string }[]
}

const specifiersIn = (sbom: string): string[] =>
  (JSON.parse(readFileSync(sbom, 'utf8')) as Sbom).components.map(({ name, version }) => `${name}@${version}`)

test('SHA256SUMS has the checksum of every file', async () => {
  const checked = (await output(artifacts, 'sha256sum', '--check', '--strict', 'SHA256SUMS')).match(/.*(?=: OK$)/gm)
  assert.deepEqual([...(checked ?? []).filter(Boolean), 'SHA256SUMS'].toSorted(), readdirSync(artifacts).toSorted())
})

test('in a minimal Debian, the archive runs three nodes, SQL and chaos without root', async (context) => {
  context.diagnostic(await runInDebian('archive.sh', archiveOf(native.platform), 'nobody'))
})

test("the archive passes the release workflow's smoke test", async () => {
  await output(ROOT, 'sh', 'test/dist/smoke.sh', 'archive', archiveOf(native.platform), String(await freePorts(1)))
})

test('in a minimal Debian, the .deb runs three nodes, SQL and chaos, and never loses data', async (context) => {
  context.diagnostic(await runInDebian('deb.sh', artifact(`chronik_${VERSION}_${native.debian}.deb`), 'root'))
})

for (const [platform, format] of Object.entries(BINARY_FORMATS)) {
  const isLeftOut = platform.startsWith('darwin') && !existsSync(archiveOf(platform))
  const skip = isLeftOut && 'it is built only with --node-downloads'
  test(`the archive for ${platform} has its binaries, and lists each package with its licence`, { skip }, async () => {
    const home = await unpacked(archiveOf(platform))
    assert.equal(path.basename(home), `chronik-${VERSION}-${platform}`)
    const binaries = ['node_modules/node/bin/node', ...globSync('**/*.{node,so,so.1,dylib}', { cwd: home })]
    const names = binaries.map((binary) => path.basename(binary).split('.')[0]!)
    const onLinux = platform.startsWith('linux') ? ['libatomic'] : []
    assert.deepEqual(names.toSorted(), ['crc32', 'duckdb', 'koffi', ...onLinux, 'libduckdb', 'node'])
    for (const binary of binaries) assert.match(await output(home, 'file', '--brief', binary), format, binary)

    const installed = globSync('node_modules/{*,@*/*}/package.json', { cwd: home }).map((file) => {
      const { name, version } = JSON.parse(readFileSync(path.join(home, file), 'utf8')) as Sbom['components'][number]
      return `${name}@${version}`
    })
    const listed = specifiersIn(path.join(home, 'sbom.cdx.json'))
    for (const name of [...installed, 'commander@', 'preact@', '@codemirror/view@', 'style-mod@']) {
      assert.ok(
        listed.some((one) => one.startsWith(name)),
        name,
      )
    }
    const ofRelease = specifiersIn(artifact(`chronik-${VERSION}-sbom.cdx.json`))
    for (const place of [home, artifacts]) {
      const licences = readFileSync(path.join(place, 'THIRD-PARTY-LICENSES.txt'), 'utf8')
      assert.match(licences, /Node\.js is licensed for use as follows/)
      assert.deepEqual(
        listed.filter((name) => !licences.includes(`\n${name} (`) || !ofRelease.includes(name)),
        [],
      )
    }
  })
}

test(`under QEMU, the .deb for ${foreign.debian} serves records and loads DuckDB with only its dependencies`, async () => {
  const system = await createCacheEntryIfMissing(cachePath(`debian-libraries-${foreign.debian}`), (staging) =>
    unpackDebianRoot(staging, foreign.debian).then(() => output(staging, 'ln', '-sfT', 'usr/lib', 'lib')),
  )
  await output(folder, 'dpkg-deb', '--extract', artifact(`chronik_${VERSION}_${foreign.debian}.deb`), 'foreign')
  const home = path.join(folder, 'foreign/usr/lib/chronik')
  // With a heap limit, the process does not replace itself, which would leave the emulator.
  const node = ['-L', system, path.join(home, 'node_modules/node/bin/node'), '--max-old-space-size=1024']
  const query = `const connection = await (await import('@duckdb/node-api')).DuckDBConnection.create()
    const { crc32c } = await import('@node-rs/crc32')
    console.log(process.arch, String((await connection.runAndReadAll('SELECT 6 * 7')).getRows()), crc32c('123456789').toString(16))`
  const said = await output(home, foreign.emulator, ...node, '--input-type=module', '--eval', query)
  assert.equal(said, `${foreign.platform.replace('linux-', '')} 42 e3069283\n`)

  const kafka = `127.0.0.1:${await freePorts(1)}`
  const start = [
    'dist/cli/main.js',
    'start',
    '--kafka',
    kafka,
    '--http',
    'off',
    '--data-dir',
    path.join(folder, 'data'),
  ]
  const server = await new Program(foreign.emulator, [...node, ...start], { cwd: home }).ready()
  const chronik = path.join(await unpacked(archiveOf(native.platform)), 'bin/chronik')
  await runOrThrow(chronik, ['produce', 'rides', '-b', kafka, '--timeout', '300'], {
    input: 'Lyon\n',
    timeoutMs: 600_000,
  })
  assert.equal(
    await output(folder, chronik, 'consume', 'rides', '--until-end', '-b', kafka, '--timeout', '300'),
    'Lyon\n',
  )
  await server.kill()
})

test('the SBOMs are valid CycloneDX 1.6', async () => {
  const packages = [
    '@cyclonedx/cyclonedx-library@10.5.1',
    'ajv@8.21.0',
    'ajv-formats@3.0.1',
    'ajv-formats-draft2019@1.6.1',
  ]
  const require = createRequire(path.join(await installFromNpm('cyclonedx', packages), 'package.json'))
  const { Validation } = require('@cyclonedx/cyclonedx-library') as {
    Validation: { JsonStrictValidator: new (version: string) => { validate(text: string): Promise<unknown> } }
  }
  const validator = new Validation.JsonStrictValidator('1.6')
  const inArchive = path.join(await unpacked(archiveOf(native.platform)), 'sbom.cdx.json')
  for (const file of [artifact(`chronik-${VERSION}-sbom.cdx.json`), inArchive]) {
    const text = readFileSync(file, 'utf8')
    assert.equal(await validator.validate(text), null)
    assert.notEqual(await validator.validate(text.replace('SHA-512', 'SHA-513')), null)
  }
})

test('the chart has the alerts and the dashboard, from a checkout, from the npm package and packaged', async () => {
  const values = [
    '--kube-version=1.34.0',
    '--set=secrets=existing,monitoring.rules.enabled=true,monitoring.dashboard.enabled=true',
  ]
  const render = (chart: string): Promise<string> =>
    output(folder, helm3Path, 'template', 'log', chart, ...values, '--show-only=templates/monitoring.yaml')
  const fromCheckout = await render(path.join(ROOT, 'ops/helm/chronik'))
  assert.match(fromCheckout, /alert: ChronikTwoReplicas/)
  assert.match(fromCheckout, /chronik\.json: .*panels/)
  const inPackage = path.join(await unpacked(artifact(`chronik-${VERSION}.tgz`)), 'ops/helm/chronik')
  for (const chart of [inPackage, artifact(`chronik-chart-${VERSION}.tgz`)])
    assert.equal(await render(chart), fromCheckout)
})

test('a second build has the same bytes', async () => {
  const again = path.join(folder, 'again')
  const values = readFileSync(
    path.join(await unpacked(artifact(`chronik-chart-${VERSION}.tgz`)), 'values.yaml'),
    'utf8',
  )
  const { repository } = (parse(values) as { image: { repository: string } }).image
  const options = ['--out', again, '--platform', native.platform, '--image', repository]
  await output(ROOT, process.execPath, 'tools/run.mjs', 'dist', ...options)
  const packagesIn = (directory: string): string[] =>
    readFileSync(path.join(directory, 'SHA256SUMS'), 'utf8').match(/^.*\.(t?gz|deb)$/gm) ?? []
  const first = packagesIn(artifacts)
  assert.deepEqual(
    packagesIn(again).map((line) => first.includes(line) || line),
    [true, true, true, true],
  )
})
