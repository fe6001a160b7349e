// The foreign clients of the soak, each a process whose reports go into a history or an audit.

import path from 'node:path'
import { prepareEngine } from '../../harness/iceberg/engine.ts'
import { clientProgramPath } from '../../harness/load/clients.ts'
import { ROOT } from '../../harness/paths.ts'
import { loadClientProgramPath, loadClients } from '#commands/testbed/clients/load-clients.ts'
import { LineProtocolProcess } from '#commands/testbed/processes/line-protocol-process.ts'
import { Audit, Problems } from './audit.ts'
import { ProduceHistory } from './produce-history.ts'

export type ForeignClient = 'java' | 'librdkafka'

export interface ClientContext {
  readonly bootstrap: string
  /** The path of the user's client configs, without the extension. */
  readonly accessFiles: string
  /** A Python with the pinned librdkafka. */
  readonly python: string
  readonly onFailure: (error: Error) => void
  /** Records an error that a client has reported, and survived. */
  readonly log: (text: string) => void
}

/** One node is faulty at a time, and for less than a minute, so no record may fail within this time. */
const DELIVERY_MS = 300_000
const LINGER_MS = 250
const COMMIT_EVERY_MS = 20_000
const PYTHONPATH = [path.join(ROOT, 'src/commands/testbed/clients'), path.join(ROOT, 'harness/iceberg')].join(':')

export const installClientPython = async (directory: string): Promise<string> =>
  (await prepareEngine('PyIceberg', path.join(directory, 'PyIceberg'))).python

/** A member whose cluster is gone would never finish leaving its group. */
const started: LineProtocolProcess[] = []
process.once('exit', () => {
  for (const client of started) void client.close()
})

function start(context: ClientContext, name: string, command: readonly string[], onWords: (words: string[]) => void) {
  const environment = { LOAD_ACCESS: context.accessFiles, PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1' }
  const onLine = (line: string): void => onWords(line.split(' '))
  started.push(new LineProtocolProcess({ name, command, environment, onLine, onFailure: context.onFailure }))
  return started.at(-1)!
}

function commandOf({ python }: ClientContext, client: ForeignClient, files: Record<ForeignClient, string>): string[] {
  return [...(client === 'java' ? loadClients.java.command().slice(0, -1) : [python]), files[client]]
}

export interface Stream {
  readonly topic: string
  readonly partitions: number
  readonly client: ForeignClient
  readonly recordBytes: number
  /** Records per second. */
  readonly rate: number
}

/** An idempotent producer that writes to a topic's partitions in turn. It is a load driver, whose history `LoadDriver` would keep whole. */
export class StreamProducer {
  readonly stream: Stream
  readonly history: ProduceHistory
  readonly failures = new Problems()
  readonly #process: LineProtocolProcess
  #done = Promise.withResolvers<void>()

  constructor(context: ClientContext, stream: Stream) {
    const { topic, partitions, client, recordBytes } = stream
    this.stream = stream
    this.history = new ProduceHistory(topic)
    const files = { java: loadClientProgramPath('Load.java'), librdkafka: loadClientProgramPath('librdkafka.py') }
    const args = [context.bootstrap, topic, partitions, topic, recordBytes, DELIVERY_MS, 'all', LINGER_MS].map(String)
    const command = [...commandOf(context, client, files), ...args]
    this.#process = start(context, `the producer of ${topic}`, command, (words) => this.#take(words))
  }

  /** Resolves when `count` more records have an outcome, or `stop` has ended them early. */
  send(count: number, rate: number): Promise<void> {
    this.#done = Promise.withResolvers()
    this.#process.writeLine(`send ${count} ${rate}`)
    return this.#done.promise
  }

  async stop(): Promise<void> {
    this.#process.writeLine('stop')
    await this.#done.promise
    await this.#process.close()
  }

  #take(words: readonly string[]): void {
    const [word, ...rest] = words
    const [n = 0, place = 0, atMs = 0] = rest.map(Number)
    if (word === 'sent') this.history.send(n, { topic: this.stream.topic, partition: place })
    else if (word === 'ok') this.history.settle(n, 'acknowledged', { offset: place, atMs })
    else if (word === 'no') this.failures.add(`${this.history.name}/${n} failed: ${rest.slice(3).join(' ')}`)
    else if (word === 'done') this.#done.resolve()
    else this.#process.captureOutput(`${words.join(' ')}\n`)
  }
}

/** The only member of a consumer group that follows a producer's topic, with the same client. */
export class GroupMember {
  readonly audit: Audit
  readonly group: string
  /** The errors that the client has reported to the application. */
  errors = 0
  readonly #context: ClientContext
  readonly #topic: string
  readonly #command: readonly string[]
  #process: Promise<LineProtocolProcess>

  constructor(context: ClientContext, { stream: { topic, client }, history }: StreamProducer) {
    this.audit = new Audit(history, { mayReread: true })
    this.group = `soak-${client}`
    const files = { java: clientProgramPath('Member.java'), librdkafka: clientProgramPath('member.py') }
    const args = [context.bootstrap, topic, this.group, this.group, String(COMMIT_EVERY_MS)]
    this.#context = context
    this.#topic = topic
    this.#command = [...commandOf(context, client, files), ...args]
    this.#process = Promise.resolve(this.#start())
  }

  async stop(): Promise<void> {
    await (await this.#process).close()
  }

  #start(): LineProtocolProcess {
    return start(this.#context, `the member of ${this.group}`, this.#command, (words) => this.#take(words))
  }

  #take([word, ...rest]: readonly string[]): void {
    if (word === 'failed') return this.#failed(rest.join(' '))
    for (let i = 1; word === 'given' && i < rest.length; i += 2)
      this.audit.read({ topic: this.#topic, partition: Number(rest[0]), offset: Number(rest[i]) }, rest[i + 1]!)
  }

  #failed(text: string): void {
    this.errors++
    this.#context.log(`${this.group}: ${text}`)
    // The remedy for `failedOffsetFetch` in harness/docs/client-defects.ts.
    if (!text.includes('Failed to fetch committed offsets')) return
    this.#process = this.#process.then((member) => member.finish()).then(() => this.#start())
  }
}

export interface TransactionOptions {
  readonly name: string
  readonly topics: readonly string[]
  readonly partitions: number
  readonly seed: number
}

/** Starts `transact.py`. `stop` resolves when its last transaction has ended. */
export function startTransactions(context: ClientContext, { name, topics, partitions, seed }: TransactionOptions) {
  const history = new ProduceHistory(name)
  const args = [context.bootstrap, name, String(seed), String(partitions), ...topics]
  const ended = Promise.withResolvers<void>()
  const take = ([fate, atMs, ...records]: readonly string[]): void => {
    if (fate !== 'acknowledged' && fate !== 'aborted') return ended.resolve()
    const first = history.fates.length
    for (const [n, topic, partition, offset] of records.map((record) => record.split(':'))) {
      history.send(Number(n), { topic: topics.find((one) => one === topic)!, partition: Number(partition) }, first)
      history.settle(Number(n), fate, { offset: Number(offset), atMs: Number(atMs) })
    }
  }
  const command = [context.python, path.join(import.meta.dirname, 'transact.py'), ...args]
  const producer = start(context, 'the transactional producer', command, take)
  const stop = async (): Promise<void> => {
    producer.writeLine('stop')
    await ended.promise
    await producer.finish()
  }
  return { history, stop }
}

/** Reads the histories' topics from their beginning to their end, and returns an audit for each history. */
export async function readBack(context: ClientContext, histories: readonly ProduceHistory[]): Promise<Audit[]> {
  const audits = histories.map((history) => new Audit(history))
  const auditOf = new Map(
    histories.flatMap(({ topics }, i) => [...new Set(topics)].map((topic) => [topic, audits[i]!])),
  )
  const ended = Promise.withResolvers<void>()
  const command = [context.python, path.join(import.meta.dirname, 'read.py'), context.bootstrap, ...auditOf.keys()]
  const take = ([topic = '', partition, offset, token = '']: readonly string[]): void => {
    if (partition === undefined) ended.resolve()
    else auditOf.get(topic)!.read({ topic, partition: Number(partition), offset: Number(offset) }, token)
  }
  const reader = start({ ...context, onFailure: ended.reject }, 'the reader', command, take)
  await ended.promise
  await reader.finish()
  return audits
}
