// Ids that are checked where a job is appended (law R22). Pipelining producers add new, repeated and released ids to any
// partition of a queue, and through its schedule topic. The queue gets more partitions and its schedule topic meanwhile.
// The tables of the indexes are tiny, and their runs are damaged.

import { QUEUE_CONFIG } from '#foundation/base/features/queue-terms.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { ensureScheduleTopic, listSchedules } from '#clients/client/admin/schedules.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { storedJobsIn, storedRangesOf } from '#clients/queue/job-search.ts'
import { AcknowledgeType } from '#foundation/protocol/messages/share-acknowledge.ts'
import { KEY_INDEX_LIMITS } from '#kafka/key-index/ports.ts'
import { SharePartition } from '#kafka/share/delivery/share-partition.ts'
import type { ReceivedRecord } from '#node/admin/queues/receive.ts'
import { addPartitionsLater, GROUP_RESOURCE_TYPE, setConfigs } from '../../client/admin.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { JobWorker, textOf } from '../jobs/worker.ts'
import { INDEX_FAULTS, IndexFaults } from '../keys/index-faults.ts'
import { queues } from '../queues/feature.ts'
import { JOB_ID_BUGS } from './bugs.ts'
import { checkIdHistory, type IdAdd, type IdUse, type LoggedJob } from './history.ts'

const TOPIC = 'ids'
const SCHEDULES = scheduleTopicOf(TOPIC)
const GROUP = 'workers'
const TTL_MS = 86_400_000
/** All producers move on to the next id this often, so that they race for it. */
const NEW_ID_MS = 40
const UNIQUE_IDS = ['a', 'b']

export const jobIds: Feature = {
  name: 'job-ids',
  bugs: JOB_ID_BUGS,
  moments: ['id add', 'id add', 'id add done', 'acknowledge done'],
  counters: ['jobs with ids', 'duplicates of queued jobs', 'released ids', 'scheduled jobs with ids'],
  configs: (spec) => queues.configs!(spec),
  create: (world) => new JobIdWorkload(world),
}

const headersOf = (values: Record<string, string | number | undefined>) =>
  Object.entries(values).flatMap(([name, value]) =>
    value === undefined ? [] : { key: Buffer.from(`chronik-${name}`), value: Buffer.from(`${value}`) },
  )

interface Sender {
  readonly client: Client
  readonly producer: Producer
  readonly number: number
}

class JobIdWorkload implements FeatureHooks {
  readonly topics = [{ name: TOPIC, partitions: 1, isScheduled: true as const, configs: { [QUEUE_CONFIG]: 'true' } }]
  readonly #world: World
  readonly #faults: IndexFaults
  readonly #adds = new Map<string, IdAdd>()
  readonly #producers: Promise<unknown>[] = []
  #workers: Promise<unknown>[] = []
  #hasSchedules = false
  #isDrained = false

  constructor(world: World) {
    this.#world = world
    this.#faults = new IndexFaults(world)
    const chance = world.simulation.chance.split('job ids')
    const limits = { ...KEY_INDEX_LIMITS }
    Object.assign(KEY_INDEX_LIMITS, { tableKeys: chance.pick([16, 64]) })
    world.instrument(
      () => void Object.assign(KEY_INDEX_LIMITS, limits),
      replaceMethod(
        SharePartition.prototype,
        'verify',
        async (_self, original) => (await original()) && !(world.isFaulty && chance.chance(0.1)),
      ),
    )
  }

  setUp(): Promise<unknown> {
    return this.#world.spawn('ids-operator', (client) =>
      setConfigs(client, GROUP_RESOURCE_TYPE, GROUP, { 'share.record.lock.duration.ms': '1000' }),
    )
  }

  start(): void {
    const world = this.#world
    this.#producers.push(
      world.spawn('ids-grower', async (client) => {
        if (client.chance.chance(0.6)) await addPartitionsLater(client, TOPIC, 3)
      }),
      world.spawn('ids-scheduler', async (client) => {
        await client.sleep(client.chance.pick([0, 0, 1000, 3000]))
        while (world.isFaulty && !this.#hasSchedules) {
          this.#hasSchedules = (await ignoreTransientError(ensureScheduleTopic(client.cluster, TOPIC))) !== undefined
          await client.backOff()
        }
      }),
    )
    for (let number = 0; number < 4; number++) {
      const run = async (client: Client): Promise<void> => {
        const deliveryTimeoutMs = client.chance.pick([300, 5000])
        const options = {
          lingerMs: 0,
          deliveryTimeoutMs,
          requestTimeoutMs: 5000,
          isolatesRefusals: true,
          autoCreateTopics: false,
        }
        const sender = { client, number, producer: new Producer(client.cluster, options) }
        while (world.isFaulty) {
          await (number === 0 ? this.#addAroundRelease(sender) : this.#addSome(sender))
          await client.sleep(client.chance.between(5, 80))
        }
        await sender.producer.close()
      }
      this.#producers.push(world.spawn(`ids-producer-${number}`, run))
    }
    this.#workers = [0, 1].map((i) =>
      world.spawn(`ids-worker-${i}`, async (client) => {
        const worker = new JobWorker(client, GROUP)
        while (!this.#isDrained) {
          const askedMs = world.nowMs
          const records = await worker.receive(20, TOPIC)
          await Promise.all(records.map((record) => this.#run(client, worker, record, askedMs)))
        }
      }),
    )
  }

  disturb(): void {
    const chance = this.#world.simulation.chance.split('faults of the index of ids')
    void this.#faults.run(this.#world.spec.needs.indexFaults ?? (chance.chance(0.5) ? INDEX_FAULTS : []))
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(Promise.all(this.#producers), 'the producers of jobs with ids'))) return
    let logged: LoggedJob[] | undefined
    const audit = world.spawn('ids-auditor', async (client) => {
      // No fault has left the ids undecided.
      const sender = { client, number: -1, producer: new Producer(client.cluster, { lingerMs: 0 }) }
      while (!(await this.#add(sender, 'timed', 'last'))) await client.backOff()
      await sender.producer.close()
      while ((logged = await ignoreTransientError(this.#readIfDrained(client))) === undefined) await client.sleep(200)
      this.#isDrained = true
      await Promise.all(this.#workers)
    })
    const stuck = { name: 'record-stuck', where: TOPIC, text: 'jobs with ids were not added, or have not run' } as const
    if (!(await world.stage(audit, () => stuck))) return
    for (const finding of checkIdHistory([...this.#adds.values()], logged!)) world.report({ ...finding, where: TOPIC })
    world.count('jobs with ids', logged!.filter(({ add }) => add.use !== 'none').length)
    world.count('scheduled jobs with ids', logged!.filter(({ add }) => add.isScheduled).length)
  }

  /** Sends several batches without waiting for their responses. */
  async #addSome(sender: Sender): Promise<void> {
    const { chance } = sender.client
    const adding: Promise<boolean>[] = []
    for (let left = chance.between(1, 6); left > 0; left--) {
      const use = chance.pick(['none', 'timed', 'timed', 'timed', 'unique'] as const)
      const newest = Math.floor(this.#world.nowMs / NEW_ID_MS)
      const number = chance.pick([newest, newest, newest - chance.below(100), `own ${this.#adds.size}`])
      adding.push(this.#add(sender, use, use === 'unique' ? chance.pick(UNIQUE_IDS) : `timed ${number}`))
      if (chance.chance(0.4)) await sender.client.sleep(chance.between(0, 2))
    }
    await Promise.all(adding)
  }

  async #addAroundRelease(sender: Sender): Promise<void> {
    const id = `released ${this.#adds.size}`
    if (!this.#hasSchedules || !(await this.#add(sender, 'released', id))) return
    const release = {
      topic: SCHEDULES,
      key: Buffer.from(id),
      value: null,
      headers: headersOf({ 'deduplication-id': id }),
    }
    const [outcome] = await sender.producer.sendAll([release])
    if (outcome instanceof ProduceError) return
    this.#world.count('released ids')
    await sender.client.sleep(sender.client.chance.pick([0, 300]))
    await this.#add(sender, 'released', id, true)
  }

  /** Resolves with whether the call was acknowledged. */
  async #add({ client, producer, number }: Sender, use: IdUse, id: string, followsRelease = false): Promise<boolean> {
    const world = this.#world
    const { chance } = client
    const token = `job ${this.#adds.size}`
    const isScheduled = use !== 'none' && this.#hasSchedules && chance.chance(0.25)
    const add: IdAdd = { token, id, use, isScheduled, followsRelease, producer: number, sentMs: world.nowMs }
    this.#adds.set(token, add)
    const headers = headersOf({
      [id === UNIQUE_IDS[1] ? 'deduplication-job-id' : 'deduplication-id']: use === 'none' ? undefined : id,
      'deduplication-ttl': use === 'timed' || use === 'released' ? TTL_MS : undefined,
      'unique-group': use === 'unique' ? GROUP : undefined,
      'deliver-at': isScheduled ? Math.floor(client.env.clock.nowMs()) + chance.between(0, 200) : undefined,
      attempts: 100,
      backoff: 'fixed:100',
    })
    const bytes = Buffer.from(token)
    const reach = (moment: string): void => {
      const leader = client.cluster.leaderOf(isScheduled ? SCHEDULES : TOPIC, 0)
      if (leader !== undefined) world.reach(moment, leader.node.id)
    }
    reach('id add')
    const [outcome] = await producer.sendAll([
      { topic: isScheduled ? SCHEDULES : TOPIC, key: bytes, value: bytes, headers, mayBeDuplicate: true },
    ])
    add.outcome = outcome instanceof ProduceError ? outcome.outcome : outcome!.isDuplicate ? 'duplicate' : 'stored'
    client.note(`${token} with ${use} id ${id}: ${outcome instanceof ProduceError ? outcome.message : add.outcome}`)
    if (outcome instanceof ProduceError) return false
    add.ackedMs = world.nowMs
    world.acknowledged += 1
    if (add.outcome === 'duplicate') world.count('duplicates of queued jobs')
    reach('id add done')
    return true
  }

  async #run(client: Client, worker: JobWorker, record: ReceivedRecord, askedMs: number): Promise<void> {
    const world = this.#world
    const job = this.#adds.get(textOf(record.value))!
    job.firstSeenMs ??= world.nowMs
    job.lastAskedMs = Math.max(job.lastAskedMs ?? 0, askedMs)
    if (client.misbehaves(0.1)) return void (await worker.acknowledge(record, { type: AcknowledgeType.RELEASE }))
    job.finishSentMs ??= world.nowMs
    if ((await worker.acknowledge(record, { type: AcknowledgeType.ACCEPT })) === 'done') job.finishedMs ??= world.nowMs
  }

  /** The queue's jobs, once nothing is pending and all of them have run. */
  async #readIfDrained({ cluster }: Client): Promise<LoggedJob[] | undefined> {
    if (this.#hasSchedules && (await listSchedules(cluster, SCHEDULES, { limit: 0 })).pending > 0) return undefined
    const logged: LoggedJob[] = []
    for (const range of await storedRangesOf(cluster, TOPIC)) {
      for await (const { value, partition } of storedJobsIn(cluster, range))
        logged.push({ add: this.#adds.get(Buffer.from(value!).toString())!, partition })
    }
    return logged.every(({ add }) => add.finishSentMs !== undefined) ? logged : undefined
  }
}
