// The test world lies in namespaces that a run makes for itself: the program starts itself again as the first process of a new
// network, a new tree of processes and a new table of mounts. The network has no link to any other, so no packet can leave it. When
// that first process ends, however it ends, the kernel ends all others, and takes the mounts and networks back.

import { spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { Socket } from 'node:net'
import { constants, tmpdir } from 'node:os'
import path from 'node:path'
import { runOk } from '../../../src/chaos/processes/process.ts'
import { hub } from './addresses.ts'

const directoryVariable = 'CHRONIK_TEST_WORLD'
/** The world ends when this descriptor of its first process does: so it never outlives who started it. */
const lifeline = 3
const stopLimitMs = 30_000
/** The exit code of a world that was told to end before its time. */
export const interruptedCode = 130

/**
 * What runs first in the new namespaces. /run becomes empty, which hides the machine's own sockets and holds the names of the networks;
 * the name server becomes the cluster's. It stays as the father of all processes, since somebody has to bury those without one.
 */
const firstProcess = `
set -e
mount -t tmpfs tmpfs /run
mkdir /run/netns
names=$(readlink -m /etc/resolv.conf)
[ -e "$names" ] || { mkdir -p "\${names%/*}"; : > "$names"; }
mount --bind "$${directoryVariable}/resolv.conf" "$names"
ip link set lo up
set +e
"$@"
exit $?`

/** Where the world's files are, inside of it; undefined outside. */
export function worldDirectory(): string | undefined {
  return process.env[directoryVariable]
}

/** Aborts when the world is to end. For the process that `runInWorld` started. */
export function endOfWorld(): AbortSignal {
  const controller = new AbortController()
  const line = new Socket({ fd: lifeline })
  line.unref()
  line.on('error', () => controller.abort()).on('close', () => controller.abort())
  line.resume()
  // A terminal sends its interrupts to every process; the one outside decides what they mean.
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => {})
  return controller.signal
}

export interface WorldOptions {
  /** What the program's own file name and arguments are inside. */
  readonly program: readonly [file: string, ...args: string[]]
  /** Is kept at the end when given; else a temporary one, which stays only after a failure. */
  readonly directory?: string | undefined
  /** An interrupt from the terminal is for whatever runs inside, such as a shell, and does not end the world. */
  readonly interruptsGoInside?: boolean
}

/** Runs a program of ours in a world of its own; gives its exit code. */
export async function runInWorld(options: WorldOptions): Promise<number> {
  const directory = options.directory ?? mkdtempSync(path.join(tmpdir(), 'chronik-kubernetes-'))
  mkdirSync(directory, { recursive: true })
  writeFileSync(path.join(directory, 'resolv.conf'), `nameserver ${hub}\n`)
  const namespaces = ['--net', '--mount', '--pid', '--ipc', '--uts']
  const child = spawn(
    'unshare',
    [...namespaces, '--fork', '--kill-child', '--mount-proc', 'sh', '-c', firstProcess, 'sh']
      .concat(process.execPath)
      .concat(options.program),
    { stdio: ['inherit', 'inherit', 'inherit', 'pipe'], env: { ...process.env, [directoryVariable]: directory } },
  )
  const code = await untilEnded(child, options.interruptsGoInside ?? false)
  if (options.directory === undefined && (code === 0 || code === interruptedCode))
    rmSync(directory, { recursive: true, force: true })
  else console.log(`logs and disks are in ${directory}`)
  return code
}

/** A signal ends the world in order; what does not end in time, or is told twice, is killed. */
function untilEnded(child: ChildProcess, ignoreInterrupts: boolean): Promise<number> {
  let asked = 0
  const stop = (signal: NodeJS.Signals): void => {
    if (signal === 'SIGINT' && ignoreInterrupts) return
    if (++asked > 1) child.kill('SIGKILL')
    const line = child.stdio[lifeline]
    if (line !== null && line !== undefined && 'destroy' in line) line.destroy()
    setTimeout(() => child.kill('SIGKILL'), stopLimitMs).unref()
  }
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
  for (const signal of signals) process.on(signal, stop)
  return new Promise((resolve, reject) => {
    child.on('error', reject)
    child.on('exit', (code, signal) => {
      for (const name of signals) process.off(name, stop)
      if (asked > 0) resolve(interruptedCode)
      else resolve(code ?? 128 + constants.signals[signal ?? 'SIGKILL'])
    })
  })
}

/** Throws unless this network has no link to anywhere: nothing of the plane starts in a machine's own. */
export async function assertNoWayOut(): Promise<void> {
  const { stdout } = await runOk('ip', ['-json', 'link'])
  const links = (JSON.parse(stdout.toString()) as { ifname: string }[]).map(({ ifname }) => ifname)
  const others = links.filter((name) => name !== 'lo')
  if (others.length > 0) throw new Error(`the test world starts in an empty network only, and here is ${others[0]}`)
}
