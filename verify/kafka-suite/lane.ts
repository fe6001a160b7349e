// Runs test classes one after another in a JVM (java/Runner.java). Some tests connect to made-up ports and names, so each lane has a
// network of its own, with only a loopback device.

import { mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { childProcessEnvironment, Program } from '../../harness/program.ts'
import type { TestClass } from './plan.ts'
import { JVM_OPTIONS, type Release, type System } from './releases.ts'
import { parseResult, type Result } from './results.ts'

export interface LaneOptions {
  readonly system: System
  /** The sources of the nodes. */
  readonly checkout: string
  /** Gets the output of the tests, their clients and the nodes. */
  readonly logFile: string
  readonly clientLogLevel: string
  readonly shouldRun: (test: string) => boolean
  readonly onResult: (result: Result) => void
}

/** Failed tests leave clients behind, which keep reconnecting. With more threads than this, the next class gets a new JVM. */
const THREADS_MAX = 40
/** The tests check the protocol and not durability, so all files are in memory. */
const MEMORY_FILE_SYSTEM = '/dev/shm'
/** The JVM has given up a test, and reported it. */
const ABANDONED = 3

class Jvm {
  readonly release: Release
  readonly program: Program
  readonly nextLine: () => Promise<string>
  readonly #directory = mkdtempSync(path.join(MEMORY_FILE_SYSTEM, 'chronik-kafka-suite-'))
  readonly #removeFiles = (): void => rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })

  constructor(release: Release, { system, checkout, logFile, clientLogLevel }: LaneOptions) {
    const host =
      system === 'kafka' ? [] : [process.execPath, path.join(import.meta.dirname, 'host.ts'), checkout, release.version]
    const properties = [
      `java.io.tmpdir=${this.#directory}`,
      `org.slf4j.simpleLogger.defaultLogLevel=${clientLogLevel}`,
      // Otherwise each TLS handshake also computes a key that it does not use.
      'jdk.tls.namedGroups=x25519',
    ]
    const java = ['java', ...JVM_OPTIONS, ...properties.map((one) => `-D${one}`), '-cp', release.classPath(system)]
    const inNetwork = ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
    this.release = release
    this.program = new Program('unshare', [...inNetwork, ...java, 'suite.Runner', logFile, ...host], {
      cwd: this.#directory,
      env: childProcessEnvironment({ TMPDIR: this.#directory }),
      group: true,
    })
    this.nextLine = this.program.lineReader()
    process.once('exit', this.#removeFiles)
  }

  async stop(): Promise<void> {
    await this.program.kill()
    process.off('exit', this.#removeFiles)
    this.#removeFiles()
  }
}

/** Takes classes from `queue`, which other lanes share, until it is empty. */
export async function runLane(queue: TestClass[], options: LaneOptions): Promise<void> {
  let jvm: Jvm | undefined
  for (let next = queue.shift(); next !== undefined; next = queue.shift()) {
    if (jvm?.release !== next.release) {
      await jvm?.stop()
      jvm = new Jvm(next.release, options)
    }
    const threads = await runClass(jvm, next, options)
    if (threads === undefined) queue.unshift(next)
    if (threads === undefined || threads > THREADS_MAX) {
      await jvm.stop()
      jvm = undefined
    }
  }
  await jvm?.stop()
}

/** Returns the number of the JVM's threads afterwards, or undefined if the JVM has ended before the class. */
async function runClass(jvm: Jvm, { name, methods }: TestClass, options: LaneOptions): Promise<number | undefined> {
  jvm.program.write(`${[name, ...methods].join(' ')}\n`)
  for (;;) {
    const line = await jvm.nextLine().catch((error: unknown) => {
      if (jvm.program.child.exitCode !== ABANDONED) throw error
    })
    if (line === undefined) return undefined
    const [kind, subject, ...fields] = line.split('\t')
    const test = `${jvm.release.version}:${subject}`
    if (kind === 'done') return Number(subject)
    if (kind === 'ask') jvm.program.write(options.shouldRun(test) ? 'run\n' : 'skip\n')
    if (kind === 'result') options.onResult(parseResult([test, ...fields]))
  }
}
