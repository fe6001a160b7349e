// Everything that works on the soak's cluster: its topics and users, the clients, the jobs, the backup and the Iceberg writer.

import { randomBytes } from 'node:crypto'
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { CHRONIK } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'
import type * as queueLibrary from '#clients/queue/library.ts'
import { type ClientContext, GroupMember, startTransactions, type Stream, StreamProducer } from './clients.ts'
import { JobLoad } from './jobs.ts'
import type { ProduceHistory } from './produce-history.ts'
import type { SecuredCluster } from './secured-cluster.ts'

export interface WorkloadOptions {
  readonly directory: string
  readonly partitions: number
  readonly seed: number
  readonly python: string
  readonly queue: typeof queueLibrary
  /** Called if a process exits that should not. */
  readonly onFailure: (error: Error) => void
}

export const ICEBERG_TOPIC = 'soak-orders'
const COMPACTED_TOPIC = 'soak-payments'
const FEW_PARTITIONS = 3
const FILL_RATE = 150
/** Its rate exceeds that of a narrow link. At this rate, librdkafka would spin whenever a node is slow to respond. */
const TIERED: Stream = { topic: 'soak-tiered', partitions: 6, client: 'java', recordBytes: 6_000, rate: 10 }
const TIERING = ['remote.storage.enable=true', 'local.retention.ms=10000']
const ICEBERG = ['chronik.iceberg.mode=raw', 'chronik.iceberg.commit.ms=10000']

const USERS = {
  app: [
    '--allow all --prefix --topic soak-',
    '--allow all --prefix --group soak-',
    '--allow all --prefix --transactional-id soak-',
    '--allow all --prefix --topic dlq.soak-',
  ],
  backup: [
    '--allow clusterAction,describe,describeConfigs --cluster',
    '--allow read --topic *',
    '--allow describe --group *',
  ],
  iceberg: ['--allow read --topic *', '--allow alter --cluster'],
}

/** Without these, each record would wake a fetch of thousands of partitions, and each retry would request their metadata. */
const CLIENT_CONFIGS = {
  properties: 'fetch.min.bytes=1000000\nfetch.max.wait.ms=2000\nretry.backoff.ms=500\n',
  kcat: 'fetch.min.bytes=1000000\nfetch.wait.max.ms=2000\n',
}

/** librdkafka gets a tenth of the partitions, because it sends a request for each, and has no fetch sessions. */
function wideStreams(partitions: number): [Stream, Stream] {
  const tenth = Math.ceil(partitions / 10)
  return [
    { topic: 'soak-java', partitions: partitions - tenth, client: 'java', recordBytes: 200, rate: 15 },
    { topic: 'soak-librdkafka', partitions: tenth, client: 'librdkafka', recordBytes: 200, rate: 5 },
  ]
}

async function createTopicsAndUsers(cluster: SecuredCluster, wide: readonly Stream[]): Promise<void> {
  const create = (topic: string, partitions: number, ...configs: string[]): Promise<string> =>
    cluster.admin(`topic create ${topic} -r 3 -p ${partitions}`, ...configs.flatMap((config) => ['--config', config]))
  await Promise.all(Object.entries(USERS).map(([user, acls]) => cluster.addUser(user, acls)))
  await create(TIERED.topic, TIERED.partitions, ...TIERING, 'segment.ms=30000')
  await create(ICEBERG_TOPIC, FEW_PARTITIONS, ...TIERING, ...ICEBERG, 'segment.bytes=32768')
  // Its keys are unique, so compaction may remove only aborted records.
  await create(COMPACTED_TOPIC, FEW_PARTITIONS, 'cleanup.policy=compact', 'segment.bytes=32768')
  for (const { topic, partitions } of wide) await create(topic, partitions)
  await cluster.admin('cluster wait')
}

export class Workload {
  readonly context: ClientContext
  readonly producers: readonly StreamProducer[]
  readonly tiered: StreamProducer
  readonly members: readonly GroupMember[]
  readonly transactions: ReturnType<typeof startTransactions>
  readonly jobs: JobLoad
  readonly backup: Program
  /** The options that select the backup, for `backup verify` and `restore`. */
  readonly backupFlags: readonly string[]
  readonly writer: Program
  readonly #stopped = new Set<Program>()

  private constructor(cluster: SecuredCluster, options: WorkloadOptions) {
    const { directory, python, seed, onFailure } = options
    const log = (text: string): void =>
      appendFileSync(path.join(directory, 'clients.log'), `${new Date().toISOString()} ${text}\n`)
    const context = { bootstrap: cluster.bootstrap, accessFiles: cluster.accessFiles('app'), python, onFailure, log }
    const [java, librdkafka] = wideStreams(options.partitions).map((stream) => new StreamProducer(context, stream))
    this.context = context
    this.tiered = new StreamProducer(context, TIERED)
    this.producers = [java!, librdkafka!, this.tiered]
    this.members = [java!, librdkafka!].map((producer) => new GroupMember(context, producer))
    const topics = [ICEBERG_TOPIC, COMPACTED_TOPIC]
    this.transactions = startTransactions(context, {
      name: 'soak-transactions',
      topics,
      partitions: FEW_PARTITIONS,
      seed,
    })
    this.jobs = new JobLoad(options.queue, context)
    const [store, key] = [path.join(directory, 'backup'), path.join(directory, 'backup.key')]
    mkdirSync(store)
    writeFileSync(key, randomBytes(32).toString('base64'), { mode: 0o600 })
    this.backupFlags = ['--store', store, '--key-file', key]
    const run = (user: string, line: string, ...more: string[]): Program => {
      const logFile = path.join(directory, `${user}.log`)
      const program = new Program(CHRONIK, cluster.argumentsOf(user, line, ...more), { logFile })
      void program.ended.then(({ code, signal }) => {
        if (!this.#stopped.has(program)) onFailure(program.failure(`exited with ${code ?? signal}`))
      })
      return program
    }
    this.backup = run('backup', 'backup', ...this.backupFlags)
    this.writer = run('iceberg', 'iceberg run', '--scratch-dir', path.join(directory, 'scratch'))
  }

  /** Resolves when every partition has a record, and the load has its steady rate. */
  static async start(cluster: SecuredCluster, options: WorkloadOptions): Promise<Workload> {
    await createTopicsAndUsers(cluster, wideStreams(options.partitions))
    for (const [extension, text] of Object.entries(CLIENT_CONFIGS))
      appendFileSync(`${cluster.accessFiles('app')}.${extension}`, text)
    const workload = new Workload(cluster, options)
    const produce = async (producer: StreamProducer): Promise<void> => {
      await producer.send(producer.stream.partitions, FILL_RATE)
      void producer.send(1e9, producer.stream.rate)
    }
    await Promise.all(workload.producers.map(produce))
    return workload
  }

  get histories(): ProduceHistory[] {
    return [...this.producers, this.transactions].map(({ history }) => history)
  }

  /** Kills the backup or the writer. */
  async kill(program: Program): Promise<void> {
    this.#stopped.add(program)
    await program.kill()
  }

  /** Resolves when every record, transaction and added job has an outcome. */
  async stopProducing(): Promise<void> {
    await Promise.all([...[...this.producers, this.transactions].map((one) => one.stop()), this.jobs.stopAdding()])
  }
}
