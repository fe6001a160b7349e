// Carries the ordered topic into another cluster while its group works, by a link and a failover or by a backup and a restore. The
// group then finishes it there. A copy may replay a key from an earlier record, but only in order, and may skip only what the source
// had finished.

import { alterConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { dumpLog, linkOptions } from '#node/server/testing/linked.ts'
import { SMALL_INTERNAL_TOPICS } from '#node/server/testing/transaction-script.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { describeLinks } from '#side-processes/link/link-state.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { failover } from '#side-processes/link/promotion.ts'
import { COMMAND_CLIENT_OPTIONS } from '../../client/command.ts'
import type { ClusterHandle } from '../../cluster/handle.ts'
import { SecondaryCluster } from '../../cluster/side-cluster.ts'
import { formatErrorStack } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import { ContinuousBackup } from '../backup/continuous-backup.ts'
import { readRestoredPoint } from '../backup/store.ts'
import { RestoreTarget } from '../backup/target.ts'
import type { QueueHistory } from '../queues/deliveries.ts'
import { SHARE_GROUP, SHARE_TOPIC } from '../queues/share-member.ts'
import type { RecordPlace, StoredProgress } from './stored-progress.ts'

export type CopyKind = 'failover' | 'restore'

interface CopyDelivery extends RecordPlace {
  readonly atMs: number
  /** Counts the times that the group has begun to work in the copy. */
  readonly shift: number
  acceptedMs: number
}

const WORKERS = 2
const POLL_MS = 200

export class OrderedCopy {
  readonly #world: World
  readonly #chance: Prng
  readonly #history: QueueHistory
  readonly #stored: StoredProgress
  readonly #partitions: readonly number[]
  readonly #deliveries: CopyDelivery[] = []
  #shifts = 0
  /** Nothing that happened in the source after this time is in the copy. */
  #copiedUntilMs = Infinity

  constructor(world: World, history: QueueHistory, stored: StoredProgress, partitionCount: number) {
    this.#world = world
    this.#chance = world.simulation.chance.split('ordered copy')
    this.#history = history
    this.#stored = stored
    this.#partitions = Array.from({ length: partitionCount }, (_, partition) => partition)
  }

  /** `beforeWork` is awaited once the copy is writable. */
  async run(kind: CopyKind, keys: readonly string[], beforeWork: () => Promise<void>): Promise<void> {
    const world = this.#world
    await world.until(() => this.#stored.readPartitions.size === this.#partitions.length)
    const cluster = kind === 'failover' ? await this.#failOver() : await this.#restore()
    await beforeWork()
    const client = this.#clientOf(cluster, 'copy-operator')
    const producer = new Producer(client, { codec: 'gzip' })
    const sent = Array.from({ length: 12 }, () => {
      const [partition, key] = [this.#chance.pick(this.#partitions), Buffer.from(this.#chance.pick(keys))]
      return producer.send({ topic: SHARE_TOPIC, partition, key, value: key })
    })
    await Promise.all(sent)
    await this.#work(cluster, async () => {
      if (this.#deliveries.at(-1)?.shift !== this.#shifts) return false
      const offsets = await findShareOffsets(client, SHARE_GROUP)
      return offsets.length === this.#partitions.length && offsets.every(({ lag }) => lag === 0)
    })
    for (const partition of this.#partitions) await this.#judge(client, partition)
    world.count(`${kind}s of an ordered topic`)
    for (const id of cluster.ids) cluster.crash(id, 'kill', Infinity)
  }

  async #failOver(): Promise<ClusterHandle> {
    const [world, chance] = [this.#world, this.#chance]
    const destination = new SecondaryCluster(world, { hostPrefix: 'copy', nodes: 1, config: SMALL_INTERNAL_TOPICS })
    destination.supervise()
    await world.until(() => destination.isServing)
    const processOf = (name: string) => {
      const host = world.simulation.host(name)
      const env = host.boot()
      const [from, to] = [world.cluster, destination].map((one) => one.client(env, COMMAND_CLIENT_OPTIONS))
      const options = { ...linkOptions(env, from!, to!), includesTopic: (topic: string) => topic === SHARE_TOPIC }
      const planner = new TopicPlanner(options)
      return { ...options, host, planTopics: planner.plan.bind(planner) }
    }
    const [link, operator] = [processOf('link'), processOf('failover')]
    new RunningClusterLink(link)
      .run()
      .catch((error: unknown) =>
        world.report({ name: 'client-failed', where: 'the link', text: formatErrorStack(error) }),
      )
    while ((await describeLinks(operator.destination)).length === 0) await world.sleep(POLL_MS)
    await world.sleep(chance.between(500, 2_500))
    if (chance.chance(0.4)) {
      // The link then merges the progress of both clusters.
      const untilMs = world.nowMs + 1_000
      await this.#work(destination, () => world.nowMs >= untilMs)
      await world.sleep(chance.between(0, 2_500))
      world.count('groups that worked in both clusters')
    }
    link.host.kill()
    this.#copiedUntilMs = world.nowMs
    await failover(operator)
    return destination
  }

  async #restore(): Promise<ClusterHandle> {
    const world = this.#world
    await world.sleep(this.#chance.between(0, 1_500))
    await new ContinuousBackup(world).once()
    this.#copiedUntilMs = world.nowMs
    const target = new RestoreTarget(world)
    await target.restore(undefined, await readRestoredPoint(world, undefined))
    await world.until(() => target.cluster.isServing)
    return target.cluster
  }

  #clientOf(cluster: ClusterHandle, name: string): Cluster {
    return cluster.client(this.#world.simulation.host(`${name}.${this.#shifts}`).boot(), COMMAND_CLIENT_OPTIONS)
  }

  /** Runs the group's workers. It sets only group configs, because the order must have come with the topic. */
  async #work(cluster: ClusterHandle, isOver: () => Promise<boolean> | boolean): Promise<void> {
    const [world, chance, shift] = [this.#world, this.#chance, ++this.#shifts]
    await alterConfig(
      this.#clientOf(cluster, 'copy-admin'),
      { type: 'group', name: SHARE_GROUP },
      {
        'share.auto.offset.reset': 'earliest',
        'share.isolation.level': this.#history.settings.isReadCommitted ? 'read_committed' : 'read_uncommitted',
        'share.record.lock.duration.ms': null,
        'share.delivery.count.limit': '10',
        'errors.deadletterqueue.topic.name': null,
      },
    )
    let isRunning = true
    const workers = Array.from({ length: WORKERS }, async (_, i) => {
      const client = this.#clientOf(cluster, `copy-worker-${i}`)
      const consumer = new ShareConsumer(client, { groupId: SHARE_GROUP, topics: [SHARE_TOPIC] })
      while (isRunning) {
        const handled = (await consumer.poll(POLL_MS)).map(async (record) => {
          const { partition, offset } = record
          const delivery = { partition, offset, shift, atMs: world.nowMs, acceptedMs: Infinity }
          this.#deliveries.push(delivery)
          await world.sleep(chance.between(1, 10))
          const isAccepted = record.deliveryCount > 1 || chance.chance(0.8)
          if (isAccepted) delivery.acceptedMs = world.nowMs
          await consumer.acknowledge(record, isAccepted ? 'accept' : 'release')
        })
        await Promise.all(handled)
      }
      await consumer.close()
    })
    do await world.sleep(POLL_MS)
    while (!(await isOver()))
    isRunning = false
    await Promise.all(workers)
  }

  async #judge(client: Cluster, partition: number): Promise<void> {
    const world = this.#world
    const { settings, trimmedBelow } = this.#history
    const isolation = settings.isReadCommitted ? 'read_committed' : 'read_uncommitted'
    const { records } = await dumpLog(client, { topic: SHARE_TOPIC, partition }, isolation)
    const byOffset = Map.groupBy(
      this.#deliveries.filter((one) => one.partition === partition),
      ({ offset }) => offset,
    )
    const isFinishedBy = (offset: number, atMs: number): boolean =>
      offset < trimmedBelow[partition]! ||
      this.#stored.givenUpAtMs({ partition, offset }) <= Math.min(atMs, this.#copiedUntilMs) ||
      byOffset.get(offset)?.some(({ acceptedMs }) => acceptedMs <= atMs) === true
    for (const ofKey of Map.groupBy(
      records.filter(({ key }) => key !== null),
      ({ key }) => key,
    ).values()) {
      for (const [i, { offset }] of ofKey.entries()) {
        const where = `offset ${offset} of partition ${partition} of the copy`
        if (!isFinishedBy(offset, world.nowMs))
          world.report({ name: 'record-dropped', where, text: 'it was never finished' })
        for (const { atMs, shift } of byOffset.get(offset) ?? []) {
          const isRunning = (one: CopyDelivery): boolean =>
            one.shift === shift && one.acceptedMs < Infinity && one.acceptedMs > atMs
          const passed = ofKey
            .slice(0, i)
            .find((earlier) => !isFinishedBy(earlier.offset, atMs) || byOffset.get(earlier.offset)?.some(isRunning))
          if (passed !== undefined)
            world.report({ name: 'key-overtaken', where, text: `it passed offset ${passed.offset}` })
          world.count('deliveries in a copy')
        }
      }
    }
  }
}
