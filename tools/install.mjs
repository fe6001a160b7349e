// Installs the lock file's dependencies and shows the progress. Plain JavaScript without dependencies, like its caller tools/run.mjs.

import { spawn } from 'node:child_process'
import { existsSync, lstatSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const PROGRESS_MS = 250
/** Without a terminal, each progress update is a new line, so updates are less frequent. */
const PROGRESS_LINE_MS = 15_000

/** Advice for common npm errors, matched by error code. */
const ADVICE = [
  [
    /ENOTFOUND|EAI_AGAIN|ECONNREFUSED|ECONNRESET|ETIMEDOUT|ERR_SOCKET_TIMEOUT|EIDLETIMEOUT/,
    'npm can’t reach its registry: look at the network, a proxy, and `npm config get registry`, then try again',
  ],
  [/EACCES|EPERM/, 'a file belongs to somebody else: look at who owns this directory and npm’s cache, then try again'],
  [/ENOSPC/, 'the disk is full: make room for 1 GB, then try again'],
  [/EINTEGRITY/, 'what npm has in its cache is damaged: run `npm cache verify`, then try again'],
  [/ETARGET/, 'the registry lacks the version named above: look at `npm config get registry`, then try again'],
  [/E40[13]/, 'the registry asks for a login: look at `npm config get registry`, then try again'],
]

/** Installs the dependencies, unless they already match the lock file. */
export async function install({ root, say, fail }) {
  const modules = join(root, 'node_modules')
  const wanted = readPackages(join(root, 'package-lock.json'))
  const reason = staleness(modules, wanted)
  if (reason === undefined) return
  if (existsSync(modules) && lstatSync(modules).isSymbolicLink()) {
    fail(`${reason}, and node_modules is a link: run \`npm ci\` where it points to`)
  }
  const startedMs = Date.now()
  const needed = Object.keys(wanted).filter((path) => path !== '' && !wanted[path].optional)
  say(`installing ${needed.length} packages, because ${reason} …`)
  const progress = () => {
    const there = needed.filter((path) => existsSync(join(root, path, 'package.json'))).length
    const rest = there === needed.length ? '; building' : ''
    const seconds = Math.round((Date.now() - startedMs) / 1000)
    return `chronik: ${there} of ${needed.length} packages, ${seconds} s${rest}`
  }
  const { code, text } = await npmCi(progress)
  if (code !== 0) {
    const known = ADVICE.find(([pattern]) => pattern.test(text))
    fail(known?.[1] ?? 'npm could not install; what it said is above')
  }
  const still = staleness(modules, wanted)
  if (still !== undefined) fail(`npm has installed, and yet ${still}; what it said is above`)
  say(`installed in ${((Date.now() - startedMs) / 1000).toFixed(1)} s`)
}

function readPackages(lock) {
  return JSON.parse(readFileSync(lock, 'utf8')).packages
}

/** Describes how the installed packages differ from the lock file, or returns undefined if they match. */
function staleness(modules, wanted) {
  const lock = join(modules, '.package-lock.json')
  if (!existsSync(lock)) return 'nothing is installed'
  const installed = readPackages(lock)
  for (const [path, { version, optional }] of Object.entries(wanted)) {
    if (path === '' || (optional && installed[path] === undefined)) continue
    if (installed[path]?.version !== version) return `${path.replace(/^.*node_modules\//, '')} is not at ${version}`
  }
  return undefined
}

/** Runs `npm ci` with `progress()` as the last line. Errors from npm and from its final build step are printed above it. */
function npmCi(progress) {
  const { stderr } = process
  const args = ['ci', '--no-audit', '--no-fund', '--loglevel=error']
  const child = spawn('npm', args, { stdio: ['ignore', 'ignore', 'pipe'] })
  const clear = () => stderr.isTTY && stderr.write('\r\u001B[K')
  const show = () => {
    clear()
    stderr.write(stderr.isTTY ? progress().slice(0, (stderr.columns || 80) - 1) : `${progress()}\n`)
  }
  const timer = setInterval(show, stderr.isTTY ? PROGRESS_MS : PROGRESS_LINE_MS)
  let text = ''
  const pass = (chunk) => {
    text += chunk
    clear()
    stderr.write(chunk)
  }
  child.stderr.on('data', pass)
  return new Promise((resolve) => {
    const end = (code) => {
      clearInterval(timer)
      clear()
      resolve({ code, text })
    }
    child.on('error', (error) => {
      pass(`chronik: can’t run npm: ${error.message}\n`)
      end(1)
    })
    child.on('close', end)
  })
}
