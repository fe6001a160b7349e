// Starts confined processes: children that run a client's work, such as a SQL query, under memory and CPU limits. A
// shell sets the limits, for which Node has no API, and then execs the child. A child that produces a file writes a
// draft, a temporary file that is renamed into place only if the parent keeps the output.

import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { open, rename, rm } from 'node:fs/promises'
import { constants, getPriority, setPriority, tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Duplex } from 'node:stream'
import { assert } from '#foundation/base/assert.ts'
import {
  type ConfinedExit,
  type ConfinedProcess,
  type ConfinedProcesses,
  type Confinement,
  OUT_OF_MEMORY,
} from '../../confined-process.ts'
import { CONFINED_HEADER_BYTES, CONFINED_PIPE_FD, encodeConfinedFrame } from './confined-frame.ts'
import { unusedMemoryBytes } from '../host/resources.ts'
import { privateCompileCacheDirectory } from '../host/runtime.ts'
import { realTime } from '../real-time.ts'

const CHILD_FILE = join(
  import.meta.dirname,
  import.meta.filename.endsWith('.ts') ? 'confined-child.ts' : '../cli/confined-child.js',
)

/**
 * Without the `__proto__` accessor, a library that keys objects by names from the data treats that name like any other.
 */
const NODE_FLAGS: readonly string[] = ['--disable-proto=delete']
const SHELL = '/bin/sh'
const ERROR_OUTPUT_CHARACTERS_MAX = 2_000
const MEMORY_CHECK_MS = 200

/**
 * Linux gives a child that is this much nicer a tenth of a contested core. At the lowest priority it would get 1.5%,
 * and starting Node and DuckDB would take half a minute on a busy machine.
 */
const BACKGROUND_NICENESS = 10

const backgroundPriority = (): number => Math.min(getPriority() + BACKGROUND_NICENESS, constants.priority.PRIORITY_LOW)

/**
 * Only Linux applies `ulimit -d` to mapped memory, and macOS rejects a small limit. Elsewhere the parent watches the
 * child's size.
 */
export function nodeConfinedProcesses(hasDataLimit = process.platform === 'linux'): ConfinedProcesses {
  return {
    availableMemoryBytes: unusedMemoryBytes,
    start: (programUrl, confinement) => new NodeConfinedProcess(programUrl, confinement, hasDataLimit),
  }
}

/**
 * V8 maps the address range for compiled code as writable, so Linux counts all of it against `ulimit -d`: 512 MiB on
 * x64, of which a few are used. The child runs the same executable, so its range is as large as this process's.
 */
function codeRangeBytes(): number {
  const mappings = [...readFileSync('/proc/self/maps', 'latin1').matchAll(/^(\w+)-(\w+) rwxp /gm)]
  return Math.max(0, ...mappings.map(([, start, end]) => Number(BigInt(`0x${end}`) - BigInt(`0x${start}`))))
}

/**
 * The shell waits for the end of its input, so that the parent can lower the priority before there are threads to
 * inherit it.
 */
function shellPrefix({ memoryBytes, cpuSeconds, background }: Confinement, hasDataLimit: boolean): string[] {
  if (!existsSync(SHELL)) {
    if (memoryBytes === undefined && cpuSeconds === undefined && !background) return []
    throw new Error(`the limits of a child process need ${SHELL}, which this system lacks`)
  }
  const limits = ['ulimit -c 0']
  if (memoryBytes !== undefined && hasDataLimit) {
    limits.push(`ulimit -d ${Math.ceil((memoryBytes + codeRangeBytes()) / 1024)}`)
  }
  // The soft limit sends SIGXCPU, which tells this cause from the OOM killer's SIGKILL.
  if (cpuSeconds !== undefined) limits.push(`ulimit -t ${cpuSeconds + 1}`, `ulimit -S -t ${cpuSeconds}`)
  return [SHELL, '-c', `read -r go; ${limits.join(' && ')} && exec "$@"`, 'sh']
}

class NodeConfinedProcess<Sent, Received> implements ConfinedProcess<Sent, Received> {
  scratchDirectory: string | undefined
  draftFile: string | undefined
  readonly #confinement: Confinement
  readonly #child: ChildProcess
  readonly #pipe: Duplex
  readonly #chunks: AsyncIterator<Buffer>
  readonly #exit: Promise<ConfinedExit>
  #unread: Buffer = Buffer.alloc(0)
  #errorOutput = ''
  #stopping: Promise<void> | undefined

  constructor(programUrl: string, confinement: Confinement, hasDataLimit: boolean) {
    this.#confinement = confinement
    const cache = privateCompileCacheDirectory()
    const command = [process.execPath, ...NODE_FLAGS, CHILD_FILE, programUrl, ...(cache === undefined ? [] : [cache])]
    const [file, ...args] = [...shellPrefix(confinement, hasDataLimit), ...command]
    // Without this variable, Node may not find its libraries.
    const env = { LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'] }
    this.#child = spawn(file!, args, { cwd: '/', env, stdio: ['pipe', 'ignore', 'pipe', 'pipe'] })
    process.on('exit', this.#onParentExit)
    this.#exit = this.#awaitExit()
    this.#pipe = this.#child.stdio[CONFINED_PIPE_FD] as Duplex
    // A pipe fails only when the child has ended, which `#exit` reports.
    for (const stream of [this.#pipe, this.#child.stdin]) stream?.on('error', () => undefined)
    this.#chunks = this.#pipe[Symbol.asyncIterator]() as AsyncIterator<Buffer>
    this.#demote()
    if (confinement.memoryBytes !== undefined && !hasDataLimit) this.#watchMemory(confinement.memoryBytes)
  }

  createFiles(): void {
    const confinement = this.#confinement
    if (confinement.outputFile !== undefined) {
      const draft = `${resolve(confinement.outputFile)}.${randomBytes(4).toString('hex')}.partial`
      // The draft stays private until it gets the permissions of the file that it replaces. A new file has records,
      // so it gives other users no access.
      writeFileSync(draft, '', { flag: 'wx', mode: existsSync(confinement.outputFile) ? 0o600 : 0o660 })
      this.draftFile = draft
    }
    if (confinement.scratch) this.scratchDirectory = mkdtempSync(join(tmpdir(), 'chronik-'))
  }

  send(body: Sent, bytes: readonly Uint8Array[] = []): void {
    if (!this.#pipe.writable) return
    const attachedBytes = bytes.reduce((sum, { length }) => sum + length, 0)
    this.#pipe.cork()
    for (const part of [encodeConfinedFrame(body, attachedBytes), ...bytes]) this.#pipe.write(part)
    this.#pipe.uncork()
  }

  async receive(): Promise<{ readonly body: Received } | { readonly exit: ConfinedExit }> {
    const length = (await this.#read(CONFINED_HEADER_BYTES))?.readUInt32BE(0)
    if (length !== undefined && length > this.#confinement.messageBytesMax) {
      await this.stop()
      return { exit: { cause: 'message-size', detail: `a message of ${length} bytes` } }
    }
    const json = length === undefined ? undefined : await this.#read(length)
    return json === undefined ? { exit: await this.#exit } : { body: JSON.parse(json.toString()) as Received }
  }

  async keepOutput(): Promise<void> {
    const { outputFile } = this.#confinement
    assert(this.draftFile !== undefined && outputFile !== undefined, 'the child has no output file')
    const draft = await open(this.draftFile, 'r')
    try {
      const replaced = statSync(outputFile, { throwIfNoEntry: false })
      if (replaced !== undefined) await draft.chmod(replaced.mode & 0o777)
      await draft.sync()
    } finally {
      await draft.close()
    }
    await rename(this.draftFile, outputFile)
  }

  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop())
  }

  async #stop(): Promise<void> {
    this.#child.kill('SIGKILL')
    this.#pipe.destroy()
    await this.#exit
    for (const path of this.#temporaryPaths()) await rm(path, { recursive: true, force: true })
    process.off('exit', this.#onParentExit)
  }

  readonly #onParentExit = (): void => {
    this.#child.kill('SIGKILL')
    for (const path of this.#temporaryPaths()) rmSync(path, { recursive: true, force: true })
  }

  #temporaryPaths(): string[] {
    return [this.scratchDirectory, this.draftFile].filter((path) => path !== undefined)
  }

  /**
   * Lowers a background child's CPU priority, makes the child the OOM killer's first choice, and then lets it start. If
   * that fails, the child is terminated instead.
   */
  #demote(): void {
    const { pid, stdin } = this.#child
    if (pid === undefined) return
    try {
      if (this.#confinement.background) setPriority(pid, backgroundPriority())
      if (process.platform === 'linux') writeFileSync(`/proc/${pid}/oom_score_adj`, '1000')
      // `end` would wait for a turn of the event loop.
      stdin?.destroy()
    } catch (error) {
      this.#errorOutput = `its priority could not be lowered: ${String(error)}`
      this.#child.kill('SIGTERM')
    }
  }

  /** Kills the child once its resident memory exceeds the limit, or if that can't be measured. */
  #watchMemory(bytesMax: number): void {
    const child = this.#child
    const isRunning = (): boolean => child.pid !== undefined && child.exitCode === null && child.signalCode === null
    const check = (): void => {
      if (!isRunning()) return
      execFile('/bin/ps', ['-o', 'rss=', '-p', String(child.pid)], (error, kibibytes) => {
        // A numeric code is the exit code of `ps`, which has not found the child because it has just ended.
        if (error !== null && typeof error.code !== 'number') {
          this.#errorOutput = `its size could not be measured: ${error.message}`
          child.kill('SIGTERM')
        } else if (Number(kibibytes) * 1024 > bytesMax) child.kill('SIGKILL')
        else this.#watchMemory(bytesMax)
      })
    }
    realTime.setTimeout(check, MEMORY_CHECK_MS).unref()
  }

  #awaitExit(): Promise<ConfinedExit> {
    this.#child.stderr?.setEncoding('utf8').on('data', (text: string) => {
      this.#errorOutput = (this.#errorOutput + text).slice(0, ERROR_OUTPUT_CHARACTERS_MAX)
    })
    return new Promise((settle) => {
      this.#child.on('error', (error) => settle({ cause: 'other', detail: error.message }))
      this.#child.on('close', (code, signal) => {
        const isMemory = signal === 'SIGKILL' || OUT_OF_MEMORY.test(this.#errorOutput)
        const cause = signal === 'SIGXCPU' ? 'cpu' : isMemory ? 'memory' : 'other'
        settle({ cause, detail: `${signal ?? `exit code ${code}`} ${this.#errorOutput}`.trim() })
      })
    })
  }

  /** Resolves to undefined if the pipe ends first. */
  async #read(length: number): Promise<Buffer | undefined> {
    const parts = [this.#unread]
    for (let total = this.#unread.length; total < length;) {
      const next = await this.#chunks.next().catch(() => undefined)
      if (next === undefined || next.done === true) return undefined
      parts.push(next.value)
      total += next.value.length
    }
    const all = parts.length === 1 ? this.#unread : Buffer.concat(parts)
    this.#unread = all.subarray(length)
    return all.subarray(0, length)
  }
}
