// Makes the events happen, as the manual tells an operator to, and tells the model which histories they replace.

import { deleteRecordsBefore, deleteTopic, increasePartitionCount } from '#clients/client/admin/topics.ts'
import { SHARE_STATE_TOPIC } from '#kafka/controller/internal-topics.ts'
import { OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { acceptAllDataLoss, replaceDisks } from '#node/server/testing/lost-disks.ts'
import { declareRollback, snapshotDisk } from '#node/server/testing/rollbacks.ts'
import { TOPIC } from './fetch.ts'
import type { Histories } from './log-model.ts'
import type { TopicEvent } from './row.ts'
import { PATIENCE_MS, type TopicSite } from './site.ts'

/** Where an event has replaced a partition's history. */
export type OnReplaced = (event: TopicEvent, at: { readonly partition: number; readonly offset: number }) => void

interface Snapshot {
  /** Works once. */
  revert: () => void
  /** Counts the topics that have had the name. */
  readonly incarnation: number
  readonly histories: Histories
  /** The snapshots that were taken on the way to this one. */
  readonly ancestors: readonly Snapshot[]
}

interface ExposedPartition {
  readonly partition: number
  /** True if the victim has its only replica. */
  readonly isAlone: boolean
}

export class TopicEvents {
  readonly #site: TopicSite
  readonly #onReplaced: OnReplaced
  /** Those of the victim's present disk. */
  #snapshots: Snapshot[] = []
  /** The snapshots that the disk descends from. */
  #ancestors: readonly Snapshot[] = []
  #incarnation = 0
  #incarnations = 0

  /** Each resolves as soon as writes may begin, so that the log can regrow before a reader has heard of the event. */
  readonly begin: Readonly<Record<TopicEvent, () => Promise<void> | void>> = {
    'partitions added': () => this.#addPartition(),
    recreated: () => this.#recreate(),
    trimmed: () => this.#trim(),
    'leader moved': () => this.#moveLeader(TOPIC, 1),
    'coordinator moved': () => this.#moveCoordinators(),
    restart: () => this.#restart(),
    'accepted loss': () => this.#loseDisk(),
    'older snapshot': () => this.#restore('older snapshot', this.#ancestors),
    'newer snapshot': () =>
      this.#restore(
        'newer snapshot',
        this.#snapshots.filter((snapshot) => !this.#ancestors.includes(snapshot)),
      ),
  }

  constructor(site: TopicSite, onReplaced: OnReplaced) {
    this.#site = site
    this.#onReplaced = onReplaced
  }

  /** The model must be up to date. */
  takeSnapshot(): void {
    const { cluster, victim, model } = this.#site
    const state = { incarnation: this.#incarnation, histories: model.histories, ancestors: this.#ancestors }
    const snapshot = { ...state, revert: snapshotDisk(cluster, victim) }
    this.#snapshots.push(snapshot)
    this.#ancestors = [...this.#ancestors, snapshot]
  }

  /** Waits until the cluster is whole again. */
  async finish(event: TopicEvent): Promise<void> {
    const { cluster, nodes, victim } = this.#site
    await nodes.serving()
    const isHealed = (id: number): boolean => cluster.node(id).admin.view().suspects === undefined
    // A partition is listed only once its former leader has stepped down.
    for (
      let waitedMs = 0;
      event === 'accepted loss' && waitedMs < PATIENCE_MS && !cluster.up.every(isHealed);
      waitedMs += 500
    ) {
      await acceptAllDataLoss(cluster, victim)
      await cluster.pass(500)
    }
    await cluster.until('no replica is suspect', () => cluster.up.every(isHealed), PATIENCE_MS)
  }

  async #addPartition(): Promise<void> {
    const site = this.#site
    const count = site.model.partitions + 1
    await site.withoutOrder(() => site.settle(increasePartitionCount(site.operator, TOPIC, count, { repeat: true })))
    const isKnown = (id: number): boolean => site.cluster.node(id).admin.partitionsOf(TOPIC).length === count
    await site.cluster.until('every node knows the partition', () => site.cluster.up.every(isKnown))
  }

  async #recreate(): Promise<void> {
    const site = this.#site
    await site.settle(deleteTopic(site.operator, TOPIC, { repeat: true }))
    this.#forgetTopic()
    this.#incarnation = ++this.#incarnations
    await site.cluster.pass(site.chance.pick([20, 20, 1_500]))
    await site.createTopic()
  }

  #forgetTopic(): void {
    const { model } = this.#site
    for (let partition = 0; partition < model.partitions; partition++) this.#replace('recreated', partition, [])
    model.forgetLosses()
  }

  async #trim(): Promise<void> {
    const site = this.#site
    const offsets = site.model.histories.map(({ length }, partition) => {
      const offset = Math.max(site.model.logStartOf(partition), length - site.chance.below(4))
      return { topic: TOPIC, partition, offset }
    })
    await site.settle(site.retry((operator) => deleteRecordsBefore(operator, offsets)))
  }

  async #moveCoordinators(): Promise<void> {
    const { cluster, victim } = this.#site
    for (const topic of [OFFSETS_TOPIC, TRANSACTIONS_TOPIC, SHARE_STATE_TOPIC])
      if (cluster.node(victim).admin.partitionsOf(topic).length > 0) await this.#moveLeader(topic, 0)
  }

  async #moveLeader(topic: string, partition: number): Promise<void> {
    const site = this.#site
    const { cluster, victim } = site
    for (let waitedMs = 0; waitedMs < PATIENCE_MS; waitedMs += 200) {
      const { leader, replicas } = cluster.partition(victim, topic, partition)
      const to = site.chance.pick(replicas.filter((id) => id !== leader))
      if ((await site.settle(cluster.node(victim).admin.transferLeader({ topic, partition, to }))).ok) return
      await cluster.pass(200)
    }
    site.world.report({ name: 'not-settled', where: `${topic}-${partition}`, text: 'its leader could not be moved' })
  }

  async #restart(): Promise<void> {
    const { cluster, chance, nodes, victim } = this.#site
    const how = chance.pick(['kill', 'power cut', 'stop'] as const)
    if (how !== 'stop') return chance.pick([[victim], cluster.ids]).forEach((id) => nodes.crash(id, how))
    await cluster.stop(victim)
  }

  async #loseDisk(): Promise<void> {
    const { cluster, nodes, victim } = this.#site
    const partitions = this.#partitionsOfVictim()
    nodes.sendAway([victim])
    cluster.lostDirectories.clear()
    await replaceDisks(cluster, victim)
    nodes.away.clear()
    this.#snapshots = []
    this.#ancestors = []
    this.#replaceOnVictim('accepted loss', partitions, [])
  }

  /** The disk as it is now becomes a snapshot too, which is newer than the restored one. */
  #restore(event: TopicEvent, candidates: readonly Snapshot[]): void {
    const { cluster, chance, victim } = this.#site
    const snapshot = chance.pick(candidates)
    const partitions = this.#partitionsOfVictim()
    this.takeSnapshot()
    snapshot.revert()
    snapshot.revert = snapshotDisk(cluster, victim)
    declareRollback(cluster, victim)
    this.#ancestors = [...snapshot.ancestors, snapshot]
    if (cluster.ids.length > 1)
      return this.#replaceOnVictim(
        event,
        partitions,
        snapshot.incarnation === this.#incarnation ? snapshot.histories : [],
      )
    if (snapshot.incarnation !== this.#incarnation) this.#forgetTopic()
    this.#incarnation = snapshot.incarnation
    for (let partition = 0; partition < Math.max(partitions.length, snapshot.histories.length); partition++) {
      this.#replace(event, partition, snapshot.histories[partition] ?? [])
      // The positions that the cluster stores have gone back too.
      this.#onReplaced(event, { partition, offset: 0 })
    }
  }

  /** A partition with three replicas does not notice what happens to one disk. */
  #partitionsOfVictim(): ExposedPartition[] {
    const { cluster, victim } = this.#site
    return cluster
      .node(victim)
      .admin.partitionsOf(TOPIC)
      .filter(({ replicas }) => replicas.includes(victim) && replicas.length < 3)
      .map(({ partition, replicas }) => ({ partition, isAlone: replicas.length === 1 }))
  }

  #replaceOnVictim(event: TopicEvent, partitions: readonly ExposedPartition[], onDisk: Histories): void {
    const { histories } = this.#site.model
    for (const { partition, isAlone } of partitions)
      this.#replace(event, partition, (isAlone ? onDisk : histories)[partition] ?? [])
  }

  #replace(event: TopicEvent, partition: number, history: readonly string[]): void {
    const { model, world } = this.#site
    const offset = model.replace(partition, history, { event, atMs: world.nowMs })
    world.note(`partition ${partition} has ${history.length} records, of which ${offset} are as before`)
    this.#onReplaced(event, { partition, offset })
  }
}
