// Measures the time from a post to its arrival at the tails of one node with a budget of 512 MiB.
//   npm run build; node bench/tails.ts [--topics 1000,100,10,1] [--tails 1000] [--rate 2000] [--seconds 20] [--batch] [--port P]
//     [--cpu-prof DIR]
// Tails and posts are spread evenly over the topics, which have one partition each. A latency runs from when a post was due, so
// it includes any wait for a connection. The exit code is 1 if a tail misses an event, or the node exceeds its budget.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { Agent, request } from 'node:http'
import { connect, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { ROOT } from '../harness/paths.ts'
import { sampleProcess } from '../harness/process-sample.ts'
import { waitFor } from '../harness/wait.ts'
import { formatMachineStatus } from './machine.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    topics: { type: 'string', default: '1000,100,10,1' },
    tails: { type: 'string', default: '1000' },
    rate: { type: 'string', default: '2000' },
    seconds: { type: 'string', default: '10' },
    warmup: { type: 'string', default: '15' },
    batch: { type: 'boolean', default: false },
    'cpu-prof': { type: 'string' },
    port: { type: 'string', default: '19800' },
  },
})

const BUDGET_BYTES = 512 * 2 ** 20
const EVENT_BYTES = 100
/** An event's number follows an at sign, which occurs nowhere else in a stream. */
const [MARK, DIGITS, ZERO] = [0x40, 7, 0x30]
const LATENCY_MS_MAX = 60_000
const WAIT_MS_MAX = 120_000
const rate = Number(options.rate)
const firstMeasured = rate * Number(options.warmup)
const total = firstMeasured + rate * Number(options.seconds)
const readBuffer = Buffer.alloc(256 * 1024)

class Run {
  /** The number of deliveries, by their latency in whole milliseconds. */
  readonly latencies = new Float64Array(LATENCY_MS_MAX + 1)
  /** It drops an idle connection before the node does, because a post would be lost in that race. */
  readonly agent = new Agent({ keepAlive: true, maxSockets: 200, timeout: 2000 })
  readonly port: number
  startMs = 0

  constructor(port: number) {
    this.port = port
  }

  dueMs(event: number): number {
    return this.startMs + (event * 1000) / rate
  }

  percentile(fraction: number): number {
    let left = fraction * this.latencies.reduce((sum, count) => sum + count, 0)
    return this.latencies.findIndex((count) => (left -= count) <= 0)
  }

  post(target: string, body: string): Promise<void> {
    const headers = { 'content-type': 'application/json' }
    const asked = {
      host: '127.0.0.1',
      port: this.port,
      agent: this.agent,
      method: 'POST',
      path: `/api/v1${target}`,
      headers,
    }
    return new Promise((resolve, reject) => {
      request(asked, (response) => {
        if (response.resume().statusCode === 201) resolve()
        else reject(new Error(`${target}: status ${response.statusCode}`))
      })
        .on('error', reject)
        .end(body)
    })
  }

  /** Posts the events from `from` up to `to`, of which the first is due now. */
  async postAll(topics: number, from: number, to: number): Promise<void> {
    const posts: Promise<unknown>[] = []
    this.startMs = performance.now() - (from * 1000) / rate
    for (let event = from; event < to; await sleep(1)) {
      for (; event < to && this.dueMs(event) <= performance.now(); event++) {
        const body = `${`{"n":"@${String(event).padStart(DIGITS, '0')}","text":"`.padEnd(EVENT_BYTES - 2, 'x')}"}`
        posts.push(this.post(`/topics/t${event % topics}/events`, body).catch((error: unknown) => error))
      }
    }
    assert.ifError((await Promise.all(posts)).find(Boolean))
  }
}

/** Reads raw bytes, because parsing millions of events a second would measure the client. */
class TailReader {
  readonly socket: Socket
  readonly ready = Promise.withResolvers<void>()
  count = 0
  sum = 0
  #digitsLeft = 0
  #event = 0
  #isOpen = false

  constructor(run: Run, topic: number) {
    const callback = (length: number): boolean => {
      this.#read(run, readBuffer.subarray(0, length))
      return true
    }
    this.socket = connect({ host: '127.0.0.1', port: run.port, onread: { buffer: readBuffer, callback } })
    this.socket.on('error', this.ready.reject)
    this.socket.write(`GET /api/v1/topics/t${topic}/events?batch=${options.batch} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`)
  }

  #read(run: Run, bytes: Buffer): void {
    if (!this.#isOpen) {
      this.#isOpen = true
      return bytes.includes('HTTP/1.1 200') ? this.ready.resolve() : this.ready.reject(new Error(bytes.toString()))
    }
    const nowMs = performance.now()
    for (let at = 0; at < bytes.length;) {
      if (this.#digitsLeft === 0) {
        at = bytes.indexOf(MARK, at) + 1
        if (at === 0) return
        this.#digitsLeft = DIGITS
        this.#event = 0
        continue
      }
      this.#event = this.#event * 10 + bytes[at++]! - ZERO
      if (--this.#digitsLeft > 0) continue
      this.count++
      this.sum += this.#event
      if (this.#event >= firstMeasured)
        run.latencies[Math.min(LATENCY_MS_MAX, Math.ceil(nowMs - run.dueMs(this.#event)))]!++
    }
  }
}

async function measure(cluster: ClusterProcesses, topics: number): Promise<string> {
  const run = new Run(cluster.httpPort(1))
  const readers: TailReader[] = []
  try {
    for (let i = 0; i < topics; i++) await run.post('/topics', JSON.stringify({ name: `t${i}`, partitions: 1 }))
    for (let i = 0; i < Number(options.tails); i++)
      await readers[readers.push(new TailReader(run, i % topics)) - 1]!.ready.promise
    const pid = cluster.pidOf(1)!
    // A cold node falls behind, so let it catch up before the measurement.
    await run.postAll(topics, 0, firstMeasured)
    await sleep(1000)
    const warm = sampleProcess(pid)
    await run.postAll(topics, firstMeasured, total)
    for (const [i, reader] of readers.entries()) {
      const count = Math.ceil((total - (i % topics)) / topics)
      await waitFor(`the events of tail ${i}`, WAIT_MS_MAX, () => reader.count >= count)
      assert.deepEqual([reader.count, reader.sum], [count, count * (i % topics) + (topics * count * (count - 1)) / 2])
    }
    const { cpuSeconds, peakMegabytes } = sampleProcess(pid)
    if (peakMegabytes * 1024_000 > BUDGET_BYTES) process.exitCode = 1
    const cores = (cpuSeconds - warm.cpuSeconds) / ((performance.now() - run.dueMs(firstMeasured)) / 1000)
    const deliveries = (rate * readers.length) / topics
    const figures = [
      `${run.percentile(0.5)} ms`,
      `${run.percentile(0.99)} ms`,
      cores.toFixed(2),
      `${peakMegabytes.toFixed(0)} MB`,
    ]
    return `| ${[topics, readers.length / topics, deliveries.toLocaleString('en'), ...figures].join(' | ')} |`
  } finally {
    for (const { socket } of readers) socket.destroy()
    run.agent.destroy()
  }
}

const profiling = [
  '--max-semi-space-size=8',
  '--max-old-space-size=4096',
  '--cpu-prof',
  `--cpu-prof-dir=${path.resolve(options['cpu-prof'] ?? '')}`,
]
const program = [process.execPath, ...profiling, path.join(ROOT, 'dist/cli/main.js')] as const

console.log(formatMachineStatus())
console.log("| topics | tails of each | deliveries a second | p50 | p99 | node's CPU, in cores | peak memory |")
console.log(`|${'---:|'.repeat(7)}`)
for (const topics of options.topics.split(',').map(Number)) {
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-tails-'))
  const settings = ['--set', `chronik.memory.bytes=${BUDGET_BYTES}`]
  const cluster = new ClusterProcesses({
    directory,
    nodes: 1,
    portBase: Number(options.port),
    settings,
    ...(options['cpu-prof'] !== undefined && { program }),
  })
  try {
    await cluster.open()
    console.log(await measure(cluster, topics))
    await cluster.stop(1)
  } finally {
    await cluster.close()
    rmSync(directory, { recursive: true, force: true })
  }
}
