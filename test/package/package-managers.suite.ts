// Installs the packed package with npm, pnpm, Yarn and Bun on their default settings, and uses what each has installed.
// The dependencies come from the registry.
//
//   node --test test/package/package-managers.suite.ts

import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { globSync, mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { after, before, test } from 'node:test'
import { installFromNpm } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment } from '../../harness/program.ts'
import { packFor, run } from './packed.ts'

const folder = mkdtempSync(join(tmpdir(), 'chronik-managers-'))
const registry = run(ROOT, 'npm', 'config', 'get', 'registry').trim()
let tarball: string

before(() => void (tarball = packFor(join(folder, 'packed'))))
after(() => rmSync(folder, { recursive: true, force: true }))

/** Installs a package manager, and returns the path of a file in its package. */
const tool = async (name: string, version: string, file: string): Promise<string> =>
  join(await installFromNpm(name.replaceAll(/\W/g, ''), [`${name}@${version}`]), 'node_modules', name, file)

const { platform, arch } = process
const MANAGERS: Readonly<Record<string, () => Promise<readonly [string, ...string[]]>>> = {
  npm: async () => ['npm', 'install', '--no-audit', '--no-fund'],
  pnpm: async () => [await tool(`@pnpm/exe.${platform}-${arch}`, '12.32.0', 'pnpm'), 'install', '--registry', registry],
  Yarn: async () => [process.execPath, await tool('@yarnpkg/cli-dist', '4.19.0', 'bin/yarn.js'), 'install'],
  Bun: async () => [
    await tool(`@oven/bun-${platform}-${arch.replace('arm64', 'aarch64')}`, '1.5.0', 'bin/bun'),
    'install',
  ],
}

/** These only name the registry, switch off reports and update checks, and keep the caches in the test's folder. */
const SETTINGS = {
  // The command needs the installed files on disk, so Plug'n'Play is off.
  '.yarnrc.yml': JSON.stringify({
    nodeLinker: 'node-modules',
    enableTelemetry: false,
    enableImmutableInstalls: false,
    globalFolder: join(folder, 'yarn'),
    npmRegistryServer: registry,
    unsafeHttpWhitelist: [new URL(registry).hostname],
  }),
  // pnpm adds recently published dependencies to this file, which it can't do if the file is JSON.
  'pnpm-workspace.yaml': `updateNotifier: false\nstoreDir: ${JSON.stringify(join(folder, 'pnpm'))}\n`,
  'bunfig.toml': `telemetry = false\n[install]\nregistry = "${registry}"\ncache = "${join(folder, 'bun')}"\n`,
  '.npmrc': 'update-notifier=false\n',
}

const PROGRAM = `
import { Chronik } from 'chronik'
import { Queue } from 'chronik/queue'
const node = await Chronik.start()
const queue = new Queue('jobs', { bootstrap: node.bootstrap })
await queue.add({ n: 1 })
await queue.close()
await node.stop()
console.log(typeof (await import(process.argv[2])).default.load)
`

for (const [name, commandOf] of Object.entries(MANAGERS)) {
  test(`${name} installs the package, whose command, node, queue and binary for Kerberos work`, async () => {
    const app = join(folder, `app-${name}`)
    mkdirSync(app)
    const manifest = { private: true, type: 'module', dependencies: { chronik: `file:${tarball}` } }
    const files = { ...SETTINGS, 'package.json': JSON.stringify(manifest), 'program.js': PROGRAM }
    for (const [file, text] of Object.entries(files)) writeFileSync(join(app, file), text)
    const [program, ...args] = await commandOf()
    execFileSync(program, args, { cwd: app, env: childProcessEnvironment(), encoding: 'utf8', timeout: 300_000 })

    assert.match(run(app, join(app, 'node_modules/.bin/chronik'), '--version'), /\d+\.\d+\.\d+/)
    const home = realpathSync(join(app, 'node_modules/chronik'))
    const [loader] = globSync('dist/parts/koffi-*.js', { cwd: home })
    assert.ok(loader, 'the loader of koffi is bundled')
    assert.equal(run(app, process.execPath, 'program.js', pathToFileURL(join(home, loader)).href), 'function\n')
  })
}
