// The entry point of `npm start`, `npm test`, `npm run check` and the other scripts. It installs what is missing, and runs the task.
// It is plain JavaScript without dependencies, so that it runs in a fresh clone, and can tell an older Node what it needs.

import { spawn } from 'node:child_process'
import { readFileSync, realpathSync } from 'node:fs'
import { constants } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { build } from './build/build.mjs'
import { install } from './install.mjs'

const root = dirname(dirname(fileURLToPath(import.meta.url)))
const tool = (name, path) => join(root, 'node_modules', name, path)

/** The tasks that run a single program, passing it the arguments after `--`. Tasks listed in `builtFirst` trigger a build first. */
const programs = JSON.parse(readFileSync(join(root, 'tools', 'programs.json'), 'utf8'))

const builtFirst = ['bench', 'bench-clients', 'compat', 'failures', 'image', 'kill', 'screenshots']

const TESTS = 'tools/tests/main.ts'

const tasks = {
  ready: () => buildDist(),
  test: (args) => become([TESTS, ...args]),
  build(args) {
    const unknown = args.find((arg) => arg !== '--types')
    if (unknown !== undefined) fail(`unknown argument ${unknown}; the only one is --types`)
    return buildDist({ withTypes: args.includes('--types'), isVerbose: true })
  },
  prepare: () => buildDist({ withTypes: !isInstallInCheckout(), isVerbose: true }),
  docs: () =>
    inOrder([
      ['pages', ['tools/docs/generate.ts']],
      ['tables', ['verify/doc-tables.ts']],
    ]),
  lint: () => inOrder(readings),
  check: (args) => check(args),
}

async function main() {
  const [name = '', ...args] = process.argv.slice(2)
  const known = [...Object.keys(tasks), ...Object.keys(programs)]
  if (!known.includes(name)) fail(`unknown task "${name}"; there are: ${known.join(', ')}`)
  refuseOlderNode()
  refuseWindows(name)
  refuseOptionsKeptByNpm(name)
  process.chdir(root)
  await install({ root, say, fail })
  const program = programs[name]
  if (builtFirst.includes(name) && !args.some((arg) => ['--help', '-h', '--list'].includes(arg))) await buildDist()
  // Each worker of the simulation loads the sources of this build and of the released ones.
  if (name === 'sim') process.env.NODE_COMPILE_CACHE ??= join(root, '.cache', 'compiled')
  process.exitCode = program === undefined ? await tasks[name](args) : become([program, ...args])
}

function refuseOlderNode() {
  const { engines } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'))
  const oldest = engines.node.replace('>=', '')
  if (process.versions.node.localeCompare(oldest, 'en', { numeric: true }) < 0)
    fail(`needs Node ${oldest} or newer; this is ${process.version}`)
}

/** npm builds the package when it installs or packs a checkout, which a user of `chronik/queue` may do on Windows. */
function refuseWindows(name) {
  if (process.platform !== 'win32' || ['prepare', 'build'].includes(name)) return
  fail('needs Linux or macOS; on Windows, install WSL (`wsl --install`), and clone and run Chronik there')
}

/** The options that would otherwise be dropped without an error, so that a longer or different run would start. */
const COMMON_OPTIONS =
  'again bugs changed check list mode out regressions report sample scenario seed seeds soak types'.split(' ')

/** npm keeps the options that come before `--` for itself, and passes them on only in the environment. */
function refuseOptionsKeptByNpm(name) {
  if (process.env.npm_lifecycle_event !== name || name === 'prepare') return
  const kept = COMMON_OPTIONS.find((option) => `npm_config_${option}` in process.env)
  if (kept !== undefined)
    fail(`npm has kept --${kept} for itself: write -- before the options, as in npm run ${name} -- --${kept}`)
}

// Building

async function buildDist({ withTypes = false, isVerbose = false } = {}) {
  const startedMs = Date.now()
  const hasBuilt = await build({ withTypes, say, fail })
  if (isVerbose) say(hasBuilt ? `built dist in ${seconds(startedMs)}` : 'dist is up to date')
  return 0
}

/**
 * Whether npm runs `prepare` because it has installed this checkout's dependencies. It also runs that script when another project
 * installs this one from git or from a folder, and that project needs the type declarations.
 */
function isInstallInCheckout() {
  const { npm_command: command, INIT_CWD: startedIn } = process.env
  if (!['ci', 'install'].includes(command) || startedIn === undefined) return false
  return !relative(root, realpathSync(startedIn)).startsWith('..')
}

// Checking

const codeFolders = ['src', 'console', 'harness', 'tools', 'verify', 'bench', 'test']

/** The type checker is a Go program that keeps most of what it allocates, so it collects garbage only near this limit. */
const CHECKER_GC = { GOGC: 'off', GOMEMLIMIT: '3GiB' }

/** The static checks. The linter needs every type anyway, so it also reports the type errors, of each file in its own project. */
const readings = [
  ['types and lint', [tool('oxlint', 'bin/oxlint'), '--type-aware', '--type-check', '--deny-warnings'], CHECKER_GC],
  // Only this checks the files of src/ that the console shares against a browser's globals.
  ['types of the console', [tool('typescript', 'bin/tsc'), '-p', 'console', '--singleThreaded'], CHECKER_GC],
  ['format', [tool('oxfmt', 'bin/oxfmt'), '--list-different', ...codeFolders]],
]

function check(args) {
  return inOrder([
    ...readings,
    ['tests', [TESTS, '--test-reporter=dot', ...args]],
    ['simulation', ['verify/sim/main.ts', '--seeds', '200', '--mode', 'short', '--minutes', '1']],
    ['storage simulation', ['verify/storage/fuzz.ts', '--seeds', '100', '--jobs', '2']],
  ])
}

/** Runs the steps until one fails, and prints how long each took. */
async function inOrder(steps) {
  const lines = []
  for (const [name, command, variables] of steps) {
    const startedMs = Date.now()
    say(name)
    const code = await run(command, variables)
    lines.push(`${code === 0 ? 'ok    ' : 'FAILED'} ${name} ${seconds(startedMs)}`)
    if (code !== 0) {
      say(lines.join('\n        '))
      return code
    }
  }
  say(lines.join('\n        '))
  return 0
}

// Running

/** Replaces this process with a Node that runs the program. */
function become(args) {
  process.execve(process.execPath, [process.execPath, ...args], process.env)
}

/** Runs Node and forwards signals to it. Resolves to its exit code, or 128 + n if signal n killed it. */
function run(args, variables) {
  return new Promise((resolve) => {
    const child = spawn(process.execPath, args, { stdio: 'inherit', env: { ...process.env, ...variables } })
    const forward = (signal) => child.kill(signal)
    const forwarded = ['SIGINT', 'SIGTERM', 'SIGHUP']
    for (const signal of forwarded) process.on(signal, forward)
    child.on('error', (error) => fail(`cannot run ${process.execPath}: ${error.message}`))
    child.on('exit', (code, signal) => {
      for (const name of forwarded) process.off(name, forward)
      resolve(code ?? 128 + constants.signals[signal])
    })
  })
}

function seconds(startedMs) {
  return `${((Date.now() - startedMs) / 1000).toFixed(1)} s`
}

function say(text) {
  process.stderr.write(`chronik: ${text}\n`)
}

function fail(text) {
  say(text)
  process.exit(1)
}

await main()
