// Tests the package as users get it: packed, installed by npm into an empty directory without this repository or a registry, started
// from the command line, and embedded in a program.

import assert from 'node:assert/strict'
import { execFileSync, spawnSync } from 'node:child_process'
import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { after, before, describe, type TestContext, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import type { ChaosReport } from '#commands/chaos/report-data.ts'
import { Program, killAll } from '../../harness/program.ts'
import { ROOT } from '../../harness/paths.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { installPackedPackage, run } from './packed.ts'

const UNPACKED_BYTES_MAX = 20 * 1024 * 1024

const folder = mkdtempSync(join(tmpdir(), 'chronik-package-'))
const app = join(folder, 'app')
const installed = join(app, 'node_modules', 'chronik')
after(() => {
  killAll()
  rmSync(folder, { recursive: true, force: true })
})

before(() => installPackedPackage(app))

function sizeOf(path: string): number {
  const stat = statSync(path)
  if (!stat.isDirectory()) return stat.size
  return readdirSync(path).reduce((sum, name) => sum + sizeOf(join(path, name)), 0)
}

/** Returns the files that `chronik start` loads without HTTP, and the sources that they were bundled from. */
async function loadedByStart(): Promise<{ files: string[]; sources: string[] }> {
  const list = join(folder, 'loaded')
  const preload = join(folder, 'preload.mjs')
  writeFileSync(
    preload,
    `import { appendFileSync } from 'node:fs'
    import { registerHooks } from 'node:module'
    registerHooks({
      load(url, context, next) {
        if (url.startsWith('file:')) appendFileSync(${JSON.stringify(list)}, url + '\\n')
        return next(url, context)
      },
    })`,
  )
  const main = join(installed, 'dist', 'cli', 'main.js')
  const options = ['--kafka', '127.0.0.1:0', '--http', 'off', '--data-dir', join(folder, 'loads')]
  // With a heap limit, as from the launcher, the process does not start a second time.
  const args = ['--max-old-space-size=1024', '--import', preload, main, 'start', ...options]
  const node = await new Program(process.execPath, args, { cwd: app }).ready()
  await node.stop()
  const files = readFileSync(list, 'utf8')
    .trim()
    .split('\n')
    .map((url) => fileURLToPath(url))
  const sources = files
    .filter((file) => file.startsWith(installed))
    .flatMap((file) => [...readFileSync(file, 'utf8').matchAll(/^\/\/ (src\/\S+\.ts)$/gm)])
    .map((match) => match[1] ?? '')
  return { files, sources }
}

const command = join(app, 'node_modules', '.bin', 'chronik')

/** Places a Node binary next to the package, where npm would install the platform-specific Node package. */
function bringNode(context: TestContext): void {
  const place = join(app, 'node_modules', 'node-here')
  mkdirSync(join(place, 'bin'), { recursive: true })
  writeFileSync(join(place, 'package.json'), '{\n  "name": "node-here",\n  "version": "26.0.0"\n}')
  symlinkSync(process.execPath, join(place, 'bin', 'node'))
  context.after(() => rmSync(place, { recursive: true }))
}

/** A preload script that makes this Node report an older version. */
const OLDER_NODE =
  "data:text/javascript,Object.defineProperties(process, { version: { value: 'v24.0.0' }, versions: { value: { node: '24.0.0' } } })"

describe('the package', () => {
  test('is small, and contains the expected files and no tests', () => {
    assert.ok(sizeOf(installed) < UNPACKED_BYTES_MAX, `${sizeOf(installed)} bytes`)
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' })
    for (const file of [
      'LICENSE',
      'NOTICE',
      'README.md',
      'SECURITY.md',
      'docs/README.md',
      'docs/operations/production.md',
      'dist/cli/main.js',
      'dist/console/index.html',
      'dist/lib/chronik.d.mts',
      'dist/lib/testing.d.cts',
    ]) {
      assert.ok(files.includes(file), `${file} is missing`)
    }
    const strange = files
      .filter((file) => !file.endsWith('.md') && statSync(join(installed, file)).isFile())
      .filter((file) => /\.test\.|(^|\/)(testing|contract|sim|fixtures)\/|\.stamp|^(src|ops\/image)\//.test(file))
    assert.deepEqual(strange, [])
  })

  test('contains every page that its pages link to, except the decisions', () => {
    const targets = globSync('**/*.md', { cwd: installed, exclude: ['node_modules'] }).flatMap((page) => {
      const links = readFileSync(join(installed, page), 'utf8').matchAll(/\]\(([\w./-]+\.md)[#)]/g)
      return Array.from(links, ([, link = '']) => join(dirname(page), link))
    })
    assert.ok(targets.includes('ops/image/README.md'))
    const missing = targets.filter((page) => !page.startsWith('docs/decisions/') && !existsSync(join(installed, page)))
    assert.deepEqual(missing, [])
  })

  test('contains no planted bugs', () => {
    const parts = readdirSync(join(installed, 'dist'), { recursive: true, encoding: 'utf8' })
    const sources = parts
      .filter((file) => file.endsWith('.js'))
      .flatMap((file) => [
        ...readFileSync(join(installed, 'dist', file), 'utf8').matchAll(/^\/\/ ([\w-]+\/\S+\.ts)$/gm),
      ])
      .map((match) => match[1] ?? '')
    assert.ok(sources.includes('src/commands/chaos/run-command.ts'))
    assert.deepEqual(
      sources.filter((source) => !source.startsWith('src/')),
      [],
    )
  })

  test('runs a chaos scenario without losing records', () => {
    const out = run(app, 'npx', '--no', '--', 'chronik', 'chaos', 'leader-kill', '--seed', '1', '--json')
    const { verdict, totals } = JSON.parse(out) as Pick<ChaosReport, 'verdict' | 'totals'>
    assert.deepEqual([verdict.outcome, totals.lost], ['passed', 0])
    assert.ok(totals.acknowledged > 100)
  })

  test('prints its version', () => {
    const { version } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as { version: string }
    assert.equal(run(app, 'npx', '--no', '--', 'chronik', '--version'), `${version}\n`)
  })

  test('startup loads only the server, in few files', async () => {
    const { files, sources } = await loadedByStart()
    const own = files.filter((file) => file.startsWith(installed))
    // Startup must load few files, although the bundle is built from about 1,400 source files.
    assert.ok(own.length < 50, `${own.length} files of ours`)
    for (const source of ['src/commands/cli/commands/start.ts', 'src/node/server/chronik.ts']) {
      assert.ok(sources.includes(source), `${source} is not among ${sources.join(' ')}`)
    }
    const others = sources.filter((source) =>
      /^(chaos|testbed|client|query|admin\/sql\/(?!sql-metrics)|cli\/dev|cli\/commands\/(?!start)|env\/node\/http\/node-http)/.test(
        source.split('/').slice(2).join('/'),
      ),
    )
    assert.deepEqual(others, [])
    const packages = files.flatMap((file) => /node_modules\/(?!chronik\/)(@[^/]+\/)?[^/]+/.exec(file)?.[0] ?? [])
    const used = new Set(packages.map((name) => name.replace(/^node_modules\//, '')))
    used.forEach((name) => assert.match(name, /^@node-rs\/crc32(-.*)?$/))
  })

  test('`topic list` evaluates few modules, and its code cache is small', async () => {
    const main = join(installed, 'dist', 'cli', 'main.js')
    const kafka = `127.0.0.1:${await freePorts(1)}`
    const options = ['--kafka', kafka, '--http', 'off', '--data-dir', join(folder, 'listed')]
    const node = await new Program(process.execPath, [main, 'start', ...options], { cwd: app }).ready()
    const env = { NODE_COMPILE_CACHE: join(folder, 'compiled') }
    const topic = (...args: string[]) =>
      execFileSync(process.execPath, [main, 'topic', ...args, '-b', kafka], { env, stdio: 'pipe' })
    topic('create', 'orders')
    assert.match(String(topic('list')), /^orders /m)
    await node.stop()
    const caches = globSync(join(env.NODE_COMPILE_CACHE, '*', '*'))
    // Node's own cache has a file for each imported module, which must be only the entry point.
    assert.equal(caches.filter((file) => !/-topic-(create|list)$/.test(file)).length, 1)
    const cache = readFileSync(
      caches.find((file) => file.endsWith('-topic-list'))!,
      'latin1',
    )
    const modules = cache.slice(0, cache.indexOf('\n')).trim().split(' ')
    assert.ok(modules.includes('src/clients/client/admin/topics.ts'))
    assert.deepEqual(
      modules.filter((name) =>
        /\/(records|schemas|security|config|consumer|producer)\/|crypto|zlib|tls|child_process|zod/.test(name),
      ),
      [],
    )
    assert.ok(modules.length < 120 && cache.length < 700_000, `${modules.length} modules in ${cache.length} bytes`)
  })

  test('every module of the lazy bundle can be evaluated', () => {
    const script = readFileSync(join(installed, 'dist', 'cli', 'lazy-bundle.js'), 'latin1')
    const handles = Array.from(script.matchAll(/^const (\$\d+)=/gm), ([, handle]) => handle)
    const copy = join(installed, 'dist', 'cli', 'every-module.js')
    writeFileSync(
      copy,
      script.replace(/return \$0\}\)\n$/, () => `return [${handles.join()}].map($evaluate)})`),
    )
    const loader = join(ROOT, 'src/foundation/env/node/host/lazy-bundle.ts')
    const count = `require(${JSON.stringify(loader)}).loadLazyBundle(${JSON.stringify(copy)}, 'all').entry.length`
    const printed = run(app, process.execPath, '--print', count)
    rmSync(copy)
    assert.ok(handles.length > 500)
    assert.equal(printed, `${handles.length}\n`)
  })

  test('a stack trace names our functions, and our source files if source maps are enabled', () => {
    const embed = `import { Chronik } from 'chronik'; await Chronik.start({ nodeId: -1 }).catch(({ stack }) => console.log(stack))`
    const trace = (...flags: string[]): string =>
      run(app, process.execPath, ...flags, '--input-type=module', '--eval', embed)
    assert.match(trace(), /at checkOptions \(.*dist\/.*\.js:\d+/)
    const [, line] = /src\/node\/server\/options\.ts:(\d+)/.exec(trace('--enable-source-maps')) ?? []
    const lines = readFileSync(join(ROOT, 'src/node/server/options.ts'), 'utf8').split('\n')
    assert.match(lines[Number(line) - 1] ?? '', /new OptionsError/)
  })

  test('the installed command uses the Node installed next to it, regardless of other versions', (context) => {
    bringNode(context)
    const poor = join(folder, 'poor')
    mkdirSync(poor)
    writeFileSync(join(poor, 'node'), '#!/bin/sh\nexit 99\n', { mode: 0o755 })
    for (const path of [poor, '']) {
      const env = { PATH: `${path}:/usr/bin:/bin` }
      assert.match(execFileSync(command, ['--version'], { env, encoding: 'utf8' }), /^\d/)
    }
  })

  test('an older Node gets one message from the command and from each export', () => {
    const onOlderNode = (...args: string[]) =>
      spawnSync(process.execPath, ['--import', OLDER_NODE, ...args], { cwd: app, encoding: 'utf8' })
    const said = onOlderNode(join(installed, 'dist', 'cli', 'main.js'))
    assert.match(said.stderr, /^chronik: needs Node 26\.10 or newer; this is v24\.0\.0 \(.*\)\n$/)
    assert.equal(said.status, 1)
    for (const name of ['chronik', 'chronik/bullmq', 'chronik/keys', 'chronik/queue', 'chronik/testing'])
      assert.match(onOlderNode('--eval', `require('${name}')`).stderr, /^Error: chronik: needs Node 26\.10 or newer/m)
  })

  test('npx starts a node', async () => {
    const port = await freePorts(2)
    const args = ['--no', '--', 'chronik', 'start', '--port-base', `${port}`, '--data-dir', 'data']
    const node = await new Program('npx', args, { cwd: app, group: true }).ready()
    assert.match(node.stdout, new RegExp(`127\\.0\\.0\\.1:${port}\n`))
    assert.ok(node.stdout.includes(join(app, 'data')))
    await node.stop('SIGINT')
    assert.match(node.stderr, /chronik: (stopped\n|shutdown did not finish)/)
  })

  test('a query says that DuckDB is missing, and runs once it is installed', async (context) => {
    const [kafka, http] = [`127.0.0.1:${await freePorts(1)}`, { host: '127.0.0.1', port: await freePorts(1) }]
    const options = ['--kafka', kafka, '--http', `${http.host}:${http.port}`, '--set', 'chronik.sql.enable=true']
    const args = [join(installed, 'dist', 'cli', 'main.js'), 'start', ...options, '--data-dir', join(folder, 'sql')]
    const node = await new Program(process.execPath, args, { cwd: app }).ready()
    const api = new ApiCaller(http)
    await api.call('createTopic', { body: { name: 'orders' } })
    await api.call('produce', { params: { name: 'orders' }, body: { value: '{"id":9007199254740993}' } })
    const asked = { body: { query: 'SELECT id FROM orders' } }
    const { code, message } = await api.refused('sql', asked)
    assert.equal(code, 'SQL_ENGINE_MISSING')
    assert.match(message, /@duckdb\/node-api.*--omit=optional/)
    const writer = spawnSync(process.execPath, [args[0]!, 'iceberg', 'run', '-b', kafka], { encoding: 'utf8' })
    assert.equal(writer.status, 2)
    assert.match(writer.stderr, /need DuckDB.*--omit=optional/)
    // A folder above the application, because npm may have left an empty one in it.
    mkdirSync(join(folder, 'node_modules'))
    symlinkSync(join(ROOT, 'node_modules', '@duckdb'), join(folder, 'node_modules', '@duckdb'))
    context.after(() => rmSync(join(folder, 'node_modules'), { recursive: true }))
    assert.deepEqual((await api.call('sql', asked)).rows, [['9007199254740993']])
    await node.stop()
  })

  test('a program embeds a node on a free port and stops it', () => {
    writeFileSync(join(app, 'embed.ts'), embedding)
    writeFileSync(
      join(app, 'tsconfig.json'),
      JSON.stringify({
        compilerOptions: {
          module: 'NodeNext',
          target: 'ES2024',
          strict: true,
          types: ['node'],
          typeRoots: [join(ROOT, 'node_modules', '@types')],
        },
        include: ['embed.ts'],
      }),
    )
    run(app, process.execPath, join(ROOT, 'node_modules', 'typescript', 'bin', 'tsc'), '-p', '.')
    const answered = Number(run(app, process.execPath, 'embed.js'))
    assert.ok(answered > 10, `the answer to ApiVersions has ${answered} bytes`)
  })
})

/** A program that starts a node, sends ApiVersions, stops the node and prints the response size. It must exit on its own. */
const embedding = `
import { mkdtempSync, rmSync } from 'node:fs'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Chronik } from 'chronik'

const dataDir = mkdtempSync(join(tmpdir(), 'chronik-embedded-'))
const node = await Chronik.start({
  nodeId: 1,
  dataDir,
  listeners: [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 0 }],
  config: {},
})
const port: number = node.listeners[0]!.port
const answer = await new Promise<Buffer>((resolve, reject) => {
  const socket = connect(port, '127.0.0.1', () => {
    socket.write(Buffer.from([0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 0xff, 0xff]))
  })
  socket.on('error', reject)
  socket.on('data', (bytes: Buffer) => {
    socket.destroy()
    resolve(bytes)
  })
})
await node.stop()
rmSync(dataDir, { recursive: true })
console.log(answer.length)
`
