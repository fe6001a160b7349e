// What the rows of `bench/interfaces.ts` share: one node, files and topics of events, and the measuring of a round.

import assert from 'node:assert/strict'
import { appendFileSync, existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { CHRONIK, ROOT } from '../../harness/paths.ts'
import { sampleProcess } from '../../harness/process-sample.ts'
import { childProcessEnvironment } from '../../harness/program.ts'
import { measureCommand } from '../sql/measured-command.ts'
import { countEvents, eventLines } from './events.ts'
import type { RoundCost } from './row.ts'

const PARTITIONS = 4
const EVENTS_PER_WRITE = 20_000

export class InterfaceRig implements AsyncDisposable {
  readonly directory = mkdtempSync(path.join(tmpdir(), 'chronik-interfaces-'))
  readonly server: ChronikServer
  /** The shell words that run `chronik`. */
  readonly chronik: string
  /** Where a measured command may write its output. */
  readonly outputFile = path.join(this.directory, 'output')
  readonly #filledTopics = new Set<string>()
  readonly #profileDirectory: string | undefined
  #scratchTopics = 0

  private constructor(port: number, profileDirectory: string | undefined, settings: readonly string[]) {
    this.#profileDirectory = profileDirectory
    const profiling = [
      '--max-semi-space-size=8',
      '--max-old-space-size=4096',
      '--cpu-prof',
      `--cpu-prof-dir=${path.resolve(profileDirectory ?? '')}`,
    ]
    const program: [string, ...string[]] =
      profileDirectory === undefined ? [CHRONIK] : [process.execPath, ...profiling, path.join(ROOT, 'dist/cli/main.js')]
    this.chronik = program.map((word) => `'${word}'`).join(' ')
    this.server = new ChronikServer({ directory: this.directory, port, program, settings, sharesProcessGroup: true })
  }

  static async start(profileDirectory: string | undefined, settings: readonly string[] = []): Promise<InterfaceRig> {
    const rig = new InterfaceRig(await freePorts(2), profileDirectory, settings)
    await rig.server.start()
    return rig
  }

  /** Starts a rig with another node, which gets these flags. The caller disposes of it. */
  startAnother(settings: readonly string[] = []): Promise<InterfaceRig> {
    return InterfaceRig.start(this.#profileDirectory, settings)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.server.stop()
    rmSync(this.directory, { recursive: true, force: true })
  }

  get httpPort(): number {
    return this.server.port + 1
  }

  /** The shell words that run kcat against the node. */
  get kcat(): string {
    return `kcat -b ${this.server.bootstrap}`
  }

  /** Reads a topic with kcat at its fastest: it neither waits to learn of the end, nor pauses for a full queue. */
  kcatReading(topic: string, records: number): string {
    return `${this.kcat} -C -q -t ${topic} -c ${records} -X queued.min.messages=10000000 -X queued.max.messages.kbytes=2097151`
  }

  /** Calls the HTTP API, and returns the body of its successful response. */
  async api(method: string, route: string, body?: object): Promise<unknown> {
    const sent =
      body === undefined ? {} : { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) }
    const response = await fetch(`http://127.0.0.1:${this.httpPort}/api/v1${route}`, { method, ...sent })
    const text = await response.text()
    assert.ok(response.ok, `${method} ${route}: ${text}`)
    return text === '' ? undefined : JSON.parse(text)
  }

  /** The path of a file with this many events. */
  eventsFile(records: number): string {
    const file = path.join(this.directory, `events-${records}.jsonl`)
    if (existsSync(file)) return file
    for (let from = 0; from < records; from += EVENTS_PER_WRITE) {
      appendFileSync(file, eventLines(from, Math.min(records, from + EVENTS_PER_WRITE)))
    }
    return file
  }

  /** The name of a topic with this many events, which kcat has written. */
  async eventsTopic(records: number): Promise<string> {
    const name = `events_${records}`
    if (this.#filledTopics.has(name)) return name
    this.#filledTopics.add(name)
    await this.api('POST', '/topics', { name, partitions: PARTITIONS })
    await runOrThrow('kcat', ['-b', this.server.bootstrap, '-P', '-t', name, '-l', this.eventsFile(records)])
    return name
  }

  /** Runs `write` on a new topic, checks that the topic then has this many records, and deletes it. */
  async intoScratchTopic(records: number, write: (topic: string) => Promise<RoundCost>): Promise<RoundCost> {
    const name = `scratch_${this.#scratchTopics++}`
    await this.api('POST', '/topics', { name, partitions: PARTITIONS })
    const ends = Array.from({ length: PARTITIONS }, (_, partition) => ['-t', `${name}:${partition}:-1`]).flat()
    const countRecords = async (): Promise<number> => {
      const { stdout } = await runOrThrow('kcat', ['-b', this.server.bootstrap, '-Q', ...ends])
      return [...String(stdout).matchAll(/offset (\d+)/g)].reduce((sum, [, offset]) => sum + Number(offset), 0)
    }
    // This also waits until every partition has a leader.
    assert.equal(await countRecords(), 0)
    const cost = await write(name)
    assert.equal(await countRecords(), records)
    await this.api('DELETE', `/topics/${name}`)
    return cost
  }

  /** Measures a shell script, in which `chronik` finds the node. */
  async measureScript(script: string): Promise<RoundCost & { readonly output: string }> {
    // Emptying a large file takes time.
    rmSync(this.outputFile, { force: true })
    const environment = childProcessEnvironment({ CHRONIK_BOOTSTRAP: this.server.bootstrap })
    const before = sampleProcess(this.server.pid!).cpuSeconds
    const { output, seconds, cpuSeconds } = await measureCommand(script, environment)
    const serverCpuSeconds = sampleProcess(this.server.pid!).cpuSeconds - before
    return { output, seconds, clientCpuSeconds: cpuSeconds, serverCpuSeconds }
  }

  /** Measures a script that must print this many events. */
  async measurePrinting(script: string, events: number): Promise<RoundCost> {
    const cost = await this.measureScript(`${script} > '${this.outputFile}'`)
    assert.equal(countEvents(readFileSync(this.outputFile)), events, script)
    return cost
  }

  /** Measures a client that runs in this process. */
  async measureClient(client: () => Promise<unknown>, serverPid = this.server.pid!): Promise<RoundCost> {
    const [before, usageBefore, startMs] = [sampleProcess(serverPid).cpuSeconds, process.cpuUsage(), performance.now()]
    await client()
    const seconds = (performance.now() - startMs) / 1000
    const { user, system } = process.cpuUsage(usageBefore)
    return {
      seconds,
      clientCpuSeconds: (user + system) / 1e6,
      serverCpuSeconds: sampleProcess(serverPid).cpuSeconds - before,
    }
  }
}
