// Opens 1,000 connections, of which 100 misbehave: garbage, incomplete frames, huge declared sizes, valid headers with random bodies,
// or silence. Measures the effect on the other 900 and the server's memory. The misbehaving connections run in their own thread so
// that they do not distort the timing of the others.
//   node bench/connections.ts [--seconds 15] [--rounds 3] [--rate 1] [--port P] [--server chronik|kafka] [--json FILE]
//     [--misdeed N]   only the Nth kind of misbehaviour

import { randomBytes } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { isMainThread, Worker } from 'node:worker_threads'
import kafkajs from 'kafkajs'
import { sampleProcess } from '../harness/process-sample.ts'
import { createServerOfKind } from '../harness/kafka/kafka-server.ts'
import { waitFor } from '../harness/wait.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { decodeResponse, encodeRequest } from '#foundation/protocol/requests.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { formatMachineStatus } from './machine.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    seconds: { type: 'string', default: '15' },
    rounds: { type: 'string', default: '3' },
    rate: { type: 'string', default: '1' },
    port: { type: 'string', default: '19492' },
    server: { type: 'string', default: 'chronik' },
    json: { type: 'string' },
    /** Selects a single kind of misbehaviour by its index. */
    misdeed: { type: 'string' },
  },
})

const goodCount = 900
const badCount = 100
const partitions = 16
const port = Number(options.port)
const version = 9

/** Produces `rate` records per second and records each latency, until it is stopped. */
class GoodConnection {
  readonly latenciesMs: number[] = []
  failure: string | undefined
  private readonly socket: Socket
  private readonly request: Buffer
  private readonly splitter = new FrameSplitter({ frameBytesMax: 1 << 20 })
  private sentMs = 0
  private timer: NodeJS.Timeout | undefined
  private closing = false

  constructor(partition: number) {
    const records = buildBatch([{ key: null, value: randomBytes(100), timestampMs: Date.now() }])
    const topicData = [{ name: 'connections', partitionData: [{ index: partition, records }] }]
    const body = { transactionalId: null, acks: -1, timeoutMs: 30_000, topicData }
    this.request = Buffer.concat(encodeRequest(produce, version, { correlationId: 1, clientId: 'good' }, body))
    this.socket = connect({ port, host: '127.0.0.1', noDelay: true })
    this.socket.on('connect', () => this.later(Math.random()))
    this.socket.on('data', (chunk: Buffer) => {
      for (const frame of this.splitter.push(chunk)) this.receive(frame)
    })
    this.socket.on('error', (error) => (this.failure ??= error.message))
    this.socket.on('close', () => {
      if (!this.closing) this.failure ??= 'the server closed the connection'
    })
  }

  private later(turns: number): void {
    this.timer = setTimeout(
      () => {
        this.sentMs = performance.now()
        this.socket.write(this.request)
      },
      (1000 / Number(options.rate)) * turns,
    )
  }

  private receive(frame: Uint8Array): void {
    this.latenciesMs.push(performance.now() - this.sentMs)
    const errorCode = decodeResponse(produce, version, frame).body.responses[0]?.partitionResponses[0]?.errorCode
    if (errorCode !== 0) this.failure ??= `error ${errorCode}`
    this.later(0.5 + Math.random())
  }

  close(): void {
    this.closing = true
    clearTimeout(this.timer)
    this.socket.destroy()
  }
}

type Misdeed = (socket: Socket) => void

/** Declares a frame of `announced` bytes but sends only a few. */
function halfFrame(announced: number): Misdeed {
  return (socket) => {
    const head = Buffer.alloc(20)
    head.writeInt32BE(announced, 0)
    head.writeInt16BE(0, 4)
    head.writeInt16BE(version, 6)
    socket.write(head)
  }
}

// The random payloads are generated once and reused, because generating megabytes of random bytes is slow.
const garbage = randomBytes(4096)
const megabyteOfHundred = Buffer.concat([Buffer.from([0x05, 0xf5, 0xe1, 0x00]), randomBytes(1_000_000)])
const megabyteOfHugeProduce = Buffer.from(megabyteOfHundred)
megabyteOfHugeProduce.writeInt16BE(0, 4)
megabyteOfHugeProduce.writeInt16BE(version, 6)

const misdeeds: readonly Misdeed[] = [
  (socket) => socket.write(garbage),
  halfFrame(1_000),
  halfFrame(99_000_000),
  halfFrame(-5),
  (socket) => {
    const body = randomBytes(300)
    body.writeInt32BE(body.length - 4, 0)
    body.writeInt16BE(0, 4)
    body.writeInt16BE(version, 6)
    socket.write(body)
  },
  // Sends 1 MB at a time of a frame that declares 100 MB.
  (socket) => socket.write(megabyteOfHundred),
  () => {
    // This misbehaviour opens a connection and sends nothing.
  },
  // The same 100 MB frame, but with a valid Produce header.
  (socket) => socket.write(megabyteOfHugeProduce),
]

/** Misbehaves in one way over and over, on a new connection whenever the server closes the old one. */
class BadConnection {
  private readonly misdeed: Misdeed
  private socket: Socket | undefined

  constructor(index: number) {
    this.misdeed =
      misdeeds[options.misdeed === undefined ? index % misdeeds.length : Number(options.misdeed)] ?? (() => {})
    this.open()
    setInterval(() => {
      if (this.socket?.writable === true && this.socket.writableLength === 0) this.misdeed(this.socket)
    }, 200)
  }

  private open(): void {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    this.socket = socket
    socket.on('connect', () => this.misdeed(socket))
    socket.resume()
    socket.on('error', () => socket.destroy()) // the server is expected to drop this connection
    socket.on('close', () => setTimeout(() => this.open(), 200))
  }
}

interface Phase {
  readonly p50Ms: number
  readonly p99Ms: number
  readonly requests: number
  readonly residentMegabytes: number
  readonly failures: readonly string[]
}

async function phase(withBad: boolean, pid: number): Promise<Phase> {
  const good: GoodConnection[] = []
  for (let i = 0; i < goodCount; i++) {
    good.push(new GoodConnection(i % partitions))
    if (i % 50 === 0) await sleep(20)
  }
  const bad = withBad ? new Worker(import.meta.filename, { argv: process.argv.slice(2) }) : undefined
  await sleep(3_000)
  for (const connection of good) connection.latenciesMs.length = 0
  let resident = 0
  for (let second = 0; second < Number(options.seconds); second++) {
    await sleep(1_000)
    resident = Math.max(resident, sampleProcess(pid).residentMegabytes)
  }
  const all = good.flatMap(({ latenciesMs }) => latenciesMs).sort((a, b) => a - b)
  const failures = good.flatMap(({ failure }) => failure ?? [])
  for (const connection of good) connection.close()
  await bad?.terminate()
  await sleep(1_000)
  const at = (share: number): number => all[Math.floor(all.length * share)] ?? 0
  return { p50Ms: at(0.5), p99Ms: at(0.99), requests: all.length, residentMegabytes: resident, failures }
}

async function main(): Promise<void> {
  const directory = mkdtempSync(path.join(tmpdir(), 'chronik-connections-'))
  const home = { directory, port }
  const server = createServerOfKind(options.server, home)
  await server.start()
  const { Kafka, logLevel } = kafkajs
  const admin = new Kafka({ brokers: [server.bootstrap], logLevel: logLevel.NOTHING }).admin()
  await admin.connect()
  await admin.createTopics({ topics: [{ topic: 'connections', numPartitions: partitions }], waitForLeaders: false })
  await waitFor('the topic', 10_000, async () => (await admin.listTopics()).includes('connections'))
  await admin.disconnect()
  console.log(`${formatMachineStatus()}; ${goodCount} good connections, ${options.rate} request/s each`)
  const calm: Phase[] = []
  const attacked: Phase[] = []
  const show = (name: string, { p50Ms, p99Ms, requests, residentMegabytes, failures }: Phase): void => {
    const tail = failures.length > 0 ? `, ${failures.length} FAILED: ${failures[0]}` : ''
    console.log(
      `${name} p50 ${p50Ms.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms, ${requests} requests, ${residentMegabytes.toFixed(0)} MB${tail}`,
    )
  }
  await phase(false, server.pid ?? 0) // warms up client and server
  for (let round = 0; round < Number(options.rounds); round++) {
    calm.push(await phase(false, server.pid ?? 0))
    show('without the bad ones:', calm[round] as Phase)
    attacked.push(await phase(true, server.pid ?? 0))
    show('with 100 bad ones:   ', attacked[round] as Phase)
  }
  const median = (phases: readonly Phase[]): number =>
    phases.map(({ p99Ms }) => p99Ms).sort((a, b) => a - b)[Math.floor(phases.length / 2)] ?? 0
  const growth = Math.max(...attacked.map((p) => p.residentMegabytes)) - (calm[0]?.residentMegabytes ?? 0)
  console.log(
    `p99 of the good ones: ${median(calm).toFixed(2)} ms alone, ${median(attacked).toFixed(2)} ms beside the bad ones ` +
      `(${(median(attacked) / median(calm)).toFixed(2)} times, bar 2); memory grew by ${growth.toFixed(0)} MB (bar 150 MB)`,
  )
  if (options.json !== undefined)
    writeFileSync(options.json, `${JSON.stringify({ calm, attacked, growth }, null, 2)}\n`)
  await server.stop()
  rmSync(directory, { recursive: true, force: true })
}

process.removeAllListeners('warning') // kafkajs occasionally sets a negative timeout, which makes Node warn
if (isMainThread) {
  await main()
  process.exit()
}
for (let i = 0; i < badCount; i++) new BadConnection(i)
