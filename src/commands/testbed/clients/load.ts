// Shared code of the Node.js load drivers: the line protocol with the harness, and rate-limited sending.
//
// Arguments: BOOTSTRAP TOPIC PARTITIONS NAME RECORD_BYTES TIMEOUT_MS ACKS [LINGER_MS]. LINGER_MS is the producer's
// `linger.ms` (librdkafka and Java only). Record n goes to partition n modulo PARTITIONS. Its key is `key-<partition>`,
// and its value is `NAME/n` and a line feed, padded with `x` to RECORD_BYTES.
// The environment variable LOAD_ACCESS names files with more configs (LoadDriverOptions.accessFiles). Standard input:
// `send COUNT RATE` (per second; 0 is unlimited), `stop` (stop sending). The driver exits at end of input. Standard
// output: `ready`; `sent N PARTITION T`; `ok N OFFSET T` (-1 if unknown); `no N refused|unknown T TEXT`; `done` when
// every record of a `send` has an outcome. T is wall-clock time in milliseconds. The Python and Java drivers use the
// same protocol.

import { createInterface } from 'node:readline'
import { performance } from 'node:perf_hooks'
import { messageOfError } from '#foundation/base/error-text.ts'

export interface LoadArguments {
  readonly bootstrap: string
  readonly topic: string
  readonly partitions: number
  /** The driver's name, unique within the run. */
  readonly name: string
  readonly recordBytes: number
  /** How long the client may try to deliver a record. */
  readonly timeoutMs: number
  readonly acks: 'all' | 1
}

export interface GeneratedRecord {
  readonly partition: number
  readonly key: string
  readonly value: string
}

/** A failed delivery. `fate` says whether the record was definitely refused or its outcome is unknown. */
export class NotAcknowledged extends Error {
  readonly fate: 'refused' | 'unknown'
  constructor(fate: 'refused' | 'unknown', message: string) {
    super(message)
    this.fate = fate
  }
}

export function parseLoadArguments(): LoadArguments {
  const [bootstrap = '', topic = '', partitions, name = '', recordBytes, timeoutMs, acks] = process.argv.slice(2)
  return {
    bootstrap,
    topic,
    partitions: Number(partitions),
    name,
    recordBytes: Number(recordBytes),
    timeoutMs: Number(timeoutMs),
    acks: acks === '1' ? 1 : 'all',
  }
}

export function nowMs(): number {
  return performance.timeOrigin + performance.now()
}

export function generateNumberedRecord(args: LoadArguments, n: number): GeneratedRecord {
  const partition = n % args.partitions
  return { partition, key: `key-${partition}`, value: `${args.name}/${n}\n`.padEnd(args.recordBytes, 'x') }
}

const TICK_MS = 4

/**
 * Sends records when the harness commands it. `deliver` resolves with the record's offset. It rejects with
 * `NotAcknowledged` to classify a failure, and any other error counts as an unknown outcome.
 */
export class LoadGenerator {
  readonly #args: LoadArguments
  readonly #deliver: (record: GeneratedRecord) => Promise<number>
  #next = 0
  #left = 0
  #rate = 0
  #owed = 0
  #lastMs = 0
  #unsettled = 0
  #timer: NodeJS.Timeout | undefined

  constructor(args: LoadArguments, deliver: (record: GeneratedRecord) => Promise<number>) {
    this.#args = args
    this.#deliver = deliver
  }

  /** Serves the harness until it closes standard input. */
  serve(): void {
    const lines = createInterface({ input: process.stdin })
    lines.on('line', (line) => this.#obey(line))
    lines.on('close', () => process.exit(0))
    say('ready')
  }

  #obey(line: string): void {
    const [word, count, rate] = line.split(' ')
    if (word === 'send') {
      this.#left = Number(count)
      this.#rate = Number(rate) || Infinity
      this.#owed = 1
      this.#lastMs = nowMs()
      this.#timer = setInterval(() => this.#tick(), TICK_MS)
      this.#tick()
    } else if (word === 'stop') {
      this.#left = 0
      this.#finish()
    } else throw new Error(`unknown command: ${line}`)
  }

  #tick(): void {
    const now = nowMs()
    this.#owed += ((now - this.#lastMs) * this.#rate) / 1000
    this.#lastMs = now
    for (; this.#owed >= 1 && this.#left > 0; this.#owed--, this.#left--) this.#send(this.#next++)
    this.#finish()
  }

  #send(n: number): void {
    const record = generateNumberedRecord(this.#args, n)
    this.#unsettled++
    say(`sent ${n} ${record.partition} ${nowMs()}`)
    this.#deliver(record).then(
      (offset) => this.#settled(`ok ${n} ${offset} ${nowMs()}`),
      (error: unknown) => {
        const fate = error instanceof NotAcknowledged ? error.fate : 'unknown'
        const text = messageOfError(error)
        this.#settled(`no ${n} ${fate} ${nowMs()} ${text.replaceAll('\n', ' ')}`)
      },
    )
  }

  #settled(line: string): void {
    this.#unsettled--
    say(line)
    this.#finish()
  }

  #finish(): void {
    if (this.#left > 0 || this.#timer === undefined) return
    if (this.#unsettled > 0) return
    clearInterval(this.#timer)
    this.#timer = undefined
    say('done')
  }
}

function say(line: string): void {
  process.stdout.write(`${line}\n`)
}
