// One share group on a topic that is compacted, trimmed or tiered, and that holds plain records and committed and aborted transactions.

import { asLogId } from '#foundation/base/brand.ts'
import { describeShareGroupOffsets } from '#foundation/protocol/messages/describe-share-group-offsets.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Codec } from '#foundation/records/codecs.ts'
import { tieredConfigs } from '../../cluster/bucket.ts'
import type { Client } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import { createBatchBuilder, produceBody, TransactionalProducer } from '../../client/producer.ts'
import { listOffsetWithRetry } from '../../client/fetch.ts'
import type { Feature, FeatureHooks, FeatureTopic } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { checkShareGroupHistory, type QueuedRecord, type QueueHistory, type QueueSettings } from './deliveries.ts'
import {
  RECORD_LOCK_DURATION_MS,
  SHARE_TOPIC,
  type ShareMemberContext,
  SHARE_GROUP,
  ShareMember,
} from './share-member.ts'
import { HttpWorker, UnseenAcquisitions } from './http-worker.ts'
import { StaleShareLeaderFault, withStaleLeader } from './stale-leader.ts'
import { GROUP_RESOURCE_TYPE, addPartitionsLater, setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import { groupTimeoutConfigs } from '../../client/group-timers.ts'
import { QUEUE_BUGS } from './bugs.ts'

const DEAD_LETTERS = { topic: 'dlq.jobs', partition: 0 }
const PARTITIONS_MAX = 2
const MEMBERS = 3
const HTTP_WORKERS = 2

export const queues: Feature = {
  name: 'queues',
  bugs: QUEUE_BUGS,
  runsBesideRelease: true,
  moments: ['acquire done', 'acknowledge', 'acknowledge', 'acknowledge done', 'acknowledge done'],
  counters: [
    'deliveries',
    'redeliveries',
    'confirmed accepts',
    'confirmed releases',
    'confirmed rejects',
    'renewals',
    'refused acknowledgements',
    'dead letters',
    'aborted transactions',
    'fetches from a deposed leader',
    'deliveries over HTTP',
    'undone acquisitions',
    'stale receipts',
  ],
  configs: ({ seed }) => ({
    ...groupTimeoutConfigs('share', seed),
    'group.share.min.record.lock.duration.ms': String(RECORD_LOCK_DURATION_MS),
    'share.coordinator.state.topic.num.partitions': '1',
    'share.coordinator.state.topic.segment.bytes': '4096',
    'share.coordinator.snapshot.update.records.per.snapshot': '5',
    'share.coordinator.state.topic.prune.interval.ms': '500',
    'share.coordinator.cold.partition.snapshot.interval.ms': '1000',
    'transaction.state.log.num.partitions': '1',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200',
  }),
  plan: (plan, chance) => withStaleLeader(plan, chance.split('stale leader')),
  create: (world) => new QueueWorkload(world),
}

/** What another feature changes about the workload. */
export interface QueueVariant {
  settings(drawn: QueueSettings): QueueSettings
  keyOf(chance: Prng, token: string): string
  codecOf(chance: Prng): Codec
  readonly configs: Readonly<Record<string, string>>
  /** Whether the topic may get another partition. */
  readonly mayGrow: boolean
}

const PLAIN: QueueVariant = {
  settings: (drawn) => drawn,
  keyOf: (chance, token) => (chance.chance(0.5) ? token : `k${chance.below(3)}`),
  codecOf: () => 'none',
  configs: {},
  mayGrow: true,
}

export class QueueWorkload implements FeatureHooks, ShareMemberContext {
  readonly groups = [{ name: SHARE_GROUP, kind: 'share' }] as const
  readonly topics: readonly FeatureTopic[]
  readonly history: QueueHistory
  readonly staleLeader: StaleShareLeaderFault
  readonly #world: World
  readonly #chance: Prng
  readonly #variant: QueueVariant
  #partitions: number
  #failures = 0
  isChecked = false
  #background: Promise<unknown> = Promise.resolve()

  constructor(world: World, variant = PLAIN) {
    const chance = world.simulation.chance.split('queue')
    const isTiered = world.plan.tiering !== undefined
    const settings = variant.settings({
      isReadCommitted: chance.chance(0.7),
      isCompacted: !isTiered && chance.chance(0.3),
      deliveryLimit: chance.pick([2, 3, 5]),
      backoffMs: chance.pick([0, 100]),
      hasDeadLetters: chance.chance(0.7),
    })
    this.#variant = variant
    this.#world = world
    this.#chance = chance
    this.#partitions = chance.between(1, PARTITIONS_MAX)
    const zeros = (): number[] => Array.from({ length: PARTITIONS_MAX }, () => 0)
    this.history = {
      settings,
      jobs: [],
      deliveries: [],
      deadLetters: new Set(),
      lostFetches: zeros(),
      trimmedBelow: zeros(),
    }
    this.staleLeader = new StaleShareLeaderFault(world, this.history)
    const policy = settings.isCompacted ? { 'cleanup.policy': 'compact' } : {}
    this.topics = [
      {
        name: SHARE_TOPIC,
        partitions: this.#partitions,
        configs: { ...(isTiered ? tieredConfigs(chance) : policy), ...variant.configs },
        hasSchema: true,
      },
      ...(settings.hasDeadLetters ? [{ name: DEAD_LETTERS.topic, partitions: 1 }] : []),
    ]
  }

  memoryOf(topicId: string, partition: number): string {
    const epoch = this.#world.invariants.epochAt(asLogId(`${topicId}-${partition}`), Infinity)
    return `epoch ${epoch}, ${this.#failures} failures`
  }

  failed(): void {
    this.#failures += 1
  }

  start(): void {
    const world = this.#world
    const operate = async (client: Client): Promise<void> => {
      await this.#configure(client)
      // Sometimes start the consumers late, so that records are compacted or tiered before they are delivered.
      await client.sleep(client.chance.pick([0, 0, 1_500]))
      for (let slot = 0; slot < MEMBERS; slot++) this.#fill(slot)
      if (world.simulation.chance.split('http workers').chance(0.5)) this.#startHttpWorkers()
      if (!this.#variant.mayGrow || this.#partitions === PARTITIONS_MAX || client.chance.chance(0.5)) return
      await addPartitionsLater(client, SHARE_TOPIC, PARTITIONS_MAX)
      this.#partitions = PARTITIONS_MAX
    }
    const trims = !this.history.settings.isCompacted && this.#chance.chance(0.4)
    this.#background = Promise.all([
      world.spawn('operator', operate),
      world.spawn('producer', async (client) => {
        while (world.isFaulty) {
          await this.produce(client, client.chance.below(this.#partitions))
          await client.sleep(client.chance.between(30, 250))
        }
      }),
      world.spawn('transactor', (client) => this.#transact(client)),
      trims && world.spawn('trimmer', (client) => this.#trim(client)),
    ])
  }

  disturb(): void {
    this.staleLeader.arm()
  }

  async check(): Promise<void> {
    const world = this.#world
    let isDrained = (await world.stage(this.#background, 'the producers')) && (await this.#drain())
    if (isDrained && world.plan.lastCut) {
      // Cut the power, then produce new records so that the members fetch again. No acknowledged record may be redelivered.
      for (const node of world.cluster.nodes) node.powerCut(0)
      isDrained = await this.#drain((client, partition) => this.produce(client, partition))
    }
    for (const problem of checkShareGroupHistory(this.history, isDrained)) world.report(problem)
    world.count('dead letters', this.history.deadLetters.size)
    this.isChecked = true
  }

  #fill(slot: number): void {
    const again = (): void => {
      if (this.#world.problems.length === 0 && !this.isChecked) this.#fill(slot)
    }
    void this.#world.spawn(`share-${slot}`, (client) => new ShareMember(client, this).run(), again).then(again)
  }

  #startHttpWorkers(): void {
    const acquisitions = new UnseenAcquisitions(this.#world, this.history)
    for (let i = 0; i < HTTP_WORKERS; i++) {
      void this.#world.spawn(`http-${i}`, (client) => new HttpWorker(client, this, acquisitions).run())
    }
  }

  async #configure(client: Client): Promise<void> {
    const { isReadCommitted, deliveryLimit, backoffMs, hasDeadLetters } = this.history.settings
    if (hasDeadLetters) {
      await setConfigs(client, TOPIC_RESOURCE_TYPE, DEAD_LETTERS.topic, {
        'errors.deadletterqueue.group.enable': 'true',
      })
    }
    await setConfigs(client, GROUP_RESOURCE_TYPE, SHARE_GROUP, {
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': isReadCommitted ? 'read_committed' : 'read_uncommitted',
      'share.record.lock.duration.ms': String(RECORD_LOCK_DURATION_MS),
      'share.delivery.count.limit': String(deliveryLimit),
      'chronik.share.retry.backoff.ms': String(backoffMs),
      'chronik.share.retry.backoff.max.ms': String(2 * backoffMs),
      'errors.deadletterqueue.topic.name': hasDeadLetters ? DEAD_LETTERS.topic : '',
      'errors.deadletterqueue.copy.record.enable': 'true',
    })
  }

  /** Creates a few records. Each token ends in `good`, `poison` or `invalid`, which tells the consumers how to acknowledge it. */
  #makeJobs({ chance }: Client, partition: number, fate: QueuedRecord['fate']): QueuedRecord[] {
    const { jobs } = this.history
    const made = Array.from({ length: chance.between(1, 4) }, (_, i): QueuedRecord => {
      const kind = chance.chance(0.15) ? chance.pick(['poison', 'invalid']) : 'good'
      const token = `job-${jobs.length + i}-${kind}`
      return { token, key: this.#variant.keyOf(chance, token), partition, fate }
    })
    jobs.push(...made)
    return made
  }

  /** Sends one batch without retries, and returns whether it was acknowledged. */
  async produce(client: Client, partition: number): Promise<boolean> {
    const jobs = this.#makeJobs(client, partition, 'commit')
    const place = { topic: SHARE_TOPIC, partition }
    const { outcome, response } = await client.call(produce, {
      to: place,
      version: 9,
      body: produceBody(place, createBatchBuilder(client, jobs).build({ codec: this.#variant.codecOf(client.chance) })),
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
    })
    if (outcome !== 'NONE') return false
    const { baseOffset } = response!.responses[0]!.partitionResponses[0]!
    for (const [i, job] of jobs.entries()) job.offset = baseOffset + i
    this.#world.acknowledged += jobs.length
    return true
  }

  async #transact(client: Client): Promise<void> {
    const { chance } = client
    const options = { transactionalId: 'transactor', version: 2, timeoutMs: 500 } as const
    let producer = new TransactionalProducer(client, options)
    while (this.#world.isFaulty) {
      if (producer.needsEpoch && !(await producer.takeEpoch())) {
        producer = new TransactionalProducer(client, options)
        continue
      }
      const partition = chance.below(this.#partitions)
      const jobs = this.#makeJobs(client, partition, 'abort')
      const commits = (await producer.send({ topic: SHARE_TOPIC, partition }, [jobs])) && chance.chance(0.5)
      await client.sleep(chance.between(0, 150))
      if (commits) for (const job of jobs) job.fate = 'unknown'
      const result = await producer.end(commits)
      if (commits && result === 'done') for (const job of jobs) job.fate = 'commit'
      if (!commits) this.#world.count('aborted transactions')
      await client.sleep(chance.between(50, 500))
    }
  }

  async #trim(client: Client): Promise<void> {
    const copy = new PartitionBatchArchive({ topic: SHARE_TOPIC, partition: 0 })
    while (this.#world.isFaulty) {
      await copy.follow(client)
      const trimmed = copy.trim(client)
      this.history.trimmedBelow[0] = copy.trimmedBelow
      await trimmed
      await client.sleep(client.chance.between(300, 1_500))
    }
  }

  /** Waits until the start offsets are at the end, and then reads the dead letters. `write` adds a batch to each partition first. */
  #drain(write?: (client: Client, partition: number) => Promise<boolean>): Promise<boolean> {
    let text = 'no response'
    const drained = this.#world.spawn('auditor', async (client) => {
      for (let partition = 0; partition < this.#partitions; partition++) {
        while ((await write?.(client, partition)) === false) await client.backOff()
        const end = await listOffsetWithRetry(client, { topic: SHARE_TOPIC, partition }, 'end')
        for (let start = 0; start < end; await client.sleep(100)) {
          start = await startOffsetOf(client, partition)
          text = `partition ${partition} ends at ${end}, and the group's start offset is ${start}`
        }
      }
      if (!this.history.settings.hasDeadLetters) return
      const letters = new PartitionBatchArchive(DEAD_LETTERS)
      await letters.catchUp(client)
      for (const { token } of letters.batches.flatMap(({ entries }) => entries)) this.history.deadLetters.add(token)
    })
    return this.#world.stage(drained, () => ({ name: 'record-stuck', where: SHARE_GROUP, text }))
  }
}

/** Returns the share partition's start offset, or -1 if it is unknown. */
async function startOffsetOf(client: Client, partition: number): Promise<number> {
  const { response } = await client.call(describeShareGroupOffsets, {
    to: { group: SHARE_GROUP },
    version: 1,
    body: { groups: [{ groupId: SHARE_GROUP, topics: [{ topicName: SHARE_TOPIC, partitions: [partition] }] }] },
    errorOf: ({ groups }) => groups[0]!.errorCode,
  })
  const found = response?.groups[0]?.topics[0]?.partitions[0]
  return found?.errorCode === 0 ? found.startOffset : -1
}
