// Controls a load driver, a child process that produces numbered records on command and reports each outcome. Every
// report is added to the history. clients/load.ts describes the protocol.

import { LineProtocolProcess } from '../processes/line-protocol-process.ts'
import type { OperationInvocation, OperationBody, HistoryRecorder } from '../history/recorder.ts'
import type { CallOutcome } from '../history/history.ts'
import { crcOf } from '../history/tokens.ts'
import type { LoadArguments } from './load.ts'
import type { LoadClientTraits } from './load-clients.ts'

export interface LoadDriverOptions extends Omit<LoadArguments, 'acks'> {
  readonly client: LoadClientTraits
  /** The producer's `linger.ms`, or undefined for the client's default. librdkafka and Java only. */
  readonly lingerMs?: number | undefined
  /**
   * The path, without extension, of the client's authentication configs: `.properties` for Java, and `.kcat` for the
   * others.
   */
  readonly accessFiles?: string | undefined
  /** Called if the driver process exits unexpectedly. */
  readonly onFailure?: (error: Error) => void
}

export interface ProduceAttempt {
  readonly n: number
  readonly partition: number
  readonly sentMs: number
  /** Undefined while the record is in flight. */
  settledMs: number | undefined
  outcome: CallOutcome | undefined
  offset: number
  text: string
}

interface Open {
  readonly delivery: ProduceAttempt
  readonly begun: OperationInvocation
}

const encoder = new TextEncoder()

export class LoadDriver {
  readonly name: string
  readonly deliveries: ProduceAttempt[] = []
  readonly settled: Record<CallOutcome, number> = { ok: 0, fail: 0, indeterminate: 0 }
  /** Why the driver process exited unexpectedly, with its last output. */
  failure: Error | undefined
  readonly #options: LoadDriverOptions
  readonly #recorder: HistoryRecorder
  readonly #program: LineProtocolProcess
  readonly #open = new Map<number, Open>()
  readonly #ready: Promise<void>
  /** The continuous load, until it is stopped. */
  #load: Promise<void> | undefined
  #saidReady: () => void = () => {}
  #saidDone: (() => void) | undefined
  #failed: ((error: Error) => void) | undefined

  constructor(options: LoadDriverOptions, recorder: HistoryRecorder) {
    this.name = options.name
    this.#options = options
    this.#recorder = recorder
    const { bootstrap, topic, partitions, name, recordBytes, timeoutMs, client } = options
    const args = [bootstrap, topic, partitions, name, recordBytes, timeoutMs, client.acks].map(String)
    if (options.lingerMs !== undefined) args.push(String(options.lingerMs))
    this.#ready = new Promise((resolve, reject) => {
      this.#saidReady = resolve
      this.#failed = reject
    })
    this.#program = new LineProtocolProcess({
      name: `the driver ${name}`,
      command: [...client.command(), ...args],
      ...(options.accessFiles === undefined ? {} : { environment: { LOAD_ACCESS: options.accessFiles } }),
      onLine: (line) => this.#take(line),
      onFailure: (error) => {
        this.failure = error
        options.onFailure?.(error)
        this.#failed?.(error)
      },
    })
  }

  /** A rate in records per second that the client sustains easily. */
  get rate(): number {
    return this.#options.client.rate
  }

  ready(): Promise<void> {
    return this.#ready
  }

  /** Sends `count` records at `rate` per second. Resolves with their deliveries once each has an outcome. */
  async send(count: number, rate: number): Promise<readonly ProduceAttempt[]> {
    const from = this.deliveries.length
    await this.#run(count, rate)
    return this.deliveries.slice(from)
  }

  /** Sends `rate` records per second until `stop` is called. */
  start(rate: number): RunningLoad {
    const done = this.#run(1e9, rate)
    done.catch(() => undefined) // `stop()` reports the error
    this.#load = done
    return { done, stop: () => this.stop() }
  }

  /** Stops the continuous load, if there is one. Resolves once every sent record has an outcome. */
  async stop(): Promise<void> {
    if (this.#load === undefined) return
    this.#program.writeLine('stop')
    await this.#load
    this.#load = undefined
  }

  #run(count: number, rate: number): Promise<void> {
    if (this.failure !== undefined) return Promise.reject(this.failure)
    return new Promise((resolve, reject) => {
      this.#saidDone = resolve
      this.#failed = reject
      this.#program.writeLine(`send ${count} ${rate}`)
    })
  }

  close(): Promise<void> {
    this.#load = undefined
    return this.#program.close()
  }

  #take(line: string): void {
    const [word = '', first = '', second = '', third = '', ...rest] = line.split(' ')
    switch (word) {
      case 'ready':
        this.#saidReady()
        break
      case 'done':
        this.#saidDone?.()
        break
      case 'sent':
        this.#sent(Number(first), Number(second), Number(third))
        break
      case 'ok':
        this.#settled(Number(first), Number(third), 'ok', Number(second), '')
        break
      case 'no': {
        const outcome = second === 'refused' ? 'fail' : 'indeterminate'
        this.#settled(Number(first), Number(third), outcome, -1, rest.join(' '))
        break
      }
      default:
        this.#program.captureOutput(`${line}\n`)
    }
  }

  #sent(n: number, partition: number, sentMs: number): void {
    const delivery: ProduceAttempt = {
      n,
      partition,
      sentMs,
      settledMs: undefined,
      outcome: undefined,
      offset: -1,
      text: '',
    }
    this.deliveries.push(delivery)
    const begun = this.#recorder.begin(this.name, this.#body(delivery))
    this.#open.set(n, { delivery, begun })
  }

  #settled(n: number, atMs: number, outcome: CallOutcome, offset: number, text: string): void {
    const open = this.#open.get(n)
    if (open === undefined) throw new Error(`${this.name} settled record ${n} twice, or unsent`)
    this.#open.delete(n)
    this.settled[outcome]++
    Object.assign(open.delivery, { settledMs: atMs, outcome, offset, text })
    this.#recorder.end(open.begun, this.#body(open.delivery))
  }

  #body({ n, partition, outcome, offset }: ProduceAttempt): OperationBody {
    const { topic, recordBytes, client } = this.#options
    const { acks, idempotent, ordered } = client
    const token = `${this.name}/${n}`
    const crc = crcOf(encoder.encode(`key-${partition}`), encoder.encode(`${token}\n`.padEnd(recordBytes, 'x')))
    const record = { topic, partition, value: token, crc, outcome: outcome ?? 'indeterminate', offset }
    return { kind: 'produce', acks, idempotent, ordered, records: [record] }
  }
}

export interface RunningLoad {
  /** Rejects if the driver process exits unexpectedly. */
  readonly done: Promise<void>
  /** Stops sending. Resolves once every sent record has an outcome. */
  stop(): Promise<void>
}
