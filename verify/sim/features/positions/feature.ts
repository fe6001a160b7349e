// Makes a partition's log lose records up to three times while groups of every kind read it, and checks law R17. No reader may skip a
// record that was acknowledged after a loss, whether or not it got an error meanwhile.

import { fetchGroupLag } from '#clients/client/admin/groups.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { commitOffsets, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { findShareOffsets, resetShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import { retry } from '#foundation/env/retry.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import type { Feature } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { RollbackSite } from '../rollback/site.ts'
import { POSITION_BUGS } from './bugs.ts'
import { LossMaker } from './losses.ts'
import { drawPositionsPlan, type GroupPlan, type PositionsPlan } from './plan.ts'
import {
  fetchFrom,
  HEARTBEAT_MS,
  isClientFailure,
  PARTITION,
  Reader,
  SESSION_MS,
  type StoredRecord,
  TIMEOUT_MS,
} from './readers.ts'

/** Longer than a session, because a member whose response was lost holds its partition until then. */
const PATIENCE_MS = SESSION_MS + 60_000
const CONFIGS = {
  'offsets.topic.num.partitions': '2',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': '1000',
  'group.consumer.session.timeout.ms': String(SESSION_MS),
  'group.consumer.max.session.timeout.ms': String(SESSION_MS),
  ...Object.fromEntries(
    ['consumer', 'share'].flatMap((kind) =>
      ['heartbeat', 'min.heartbeat'].map((name) => [`group.${kind}.${name}.interval.ms`, String(HEARTBEAT_MS)]),
    ),
  ),
}

export const positions: Feature = {
  name: 'positions',
  bugs: POSITION_BUGS,
  isStandalone: true,
  counters: [
    'cuts below a stopped group',
    'logs that regrew past a stopped group',
    'repeated rollbacks',
    'newer snapshots after older ones',
  ],
  create: (world) => ({ check: () => new LosingLog(world).run() }),
}

class LosingLog {
  readonly #world: World
  readonly #chance: Prng
  readonly #plan: PositionsPlan
  readonly #site: RollbackSite
  readonly #cluster: SimCluster
  readonly #lossMaker: LossMaker
  readonly #operator: Cluster
  readonly #readers: readonly Reader[]
  /** The round in which each leader epoch has stored records. */
  readonly #roundOfEpoch = new Map<number, number>()
  /** Where each group without members must stand. */
  readonly #expected = new Map<GroupPlan, number>()
  /** The log as it was before the last loss. */
  #logBefore: readonly StoredRecord[] = []
  #serial = 0

  constructor(world: World) {
    this.#world = world
    this.#chance = new Prng(`positions of seed ${world.spec.seed}`)
    this.#plan = drawPositionsPlan(this.#chance, world.spec.needs)
    this.#site = new RollbackSite(world, this.#chance, this.#plan.nodes, CONFIGS)
    this.#cluster = this.#site.cluster
    this.#lossMaker = new LossMaker(world, this.#site, this.#plan, this.#chance)
    const clientOf = (name: string, options: { readonly clientId?: string } = {}): Cluster =>
      this.#cluster.client(world.simulation.host(name).boot(), { requestTimeoutMs: TIMEOUT_MS, ...options })
    this.#operator = clientOf('operator', { clientId: 'chronik-cli' })
    this.#readers = this.#plan.groups.map(
      (group) => new Reader(clientOf(group.name), group, (text) => world.note(text)),
    )
    world.note(JSON.stringify(this.#plan))
  }

  /** Whether the coordinators keep all of their state. */
  get #isExact(): boolean {
    return this.#plan.loss.endsWith('its only replica')
  }

  async run(): Promise<void> {
    await this.#site.serving()
    await this.#cluster.create(PARTITION.topic, { assignments: [this.#lossMaker.replicas] })
    if ((await this.#setUp()) && (await this.#loseRepeatedly())) {
      for (const reader of this.#readers) if (!reader.isRunning) reader.start()
      await this.#requireDelivery(await this.#readLog())
    }
    this.#site.sendAway(this.#cluster.ids)
    for (const { plan } of this.#readers) this.#world.simulation.host(plan.name).kill()
  }

  /** Leaves the groups without members at the end of records that will be lost. */
  async #setUp(): Promise<boolean> {
    for (const { plan } of this.#readers) if (plan.kind === 'share') await this.#reset(plan, 0)
    for (const reader of this.#readers) if (reader.plan.life !== 'reset') reader.start()
    await this.#settle(this.#write(0))
    if (!(await this.#requireDelivery(await this.#readLog(), 0))) return false
    await this.#cluster.pass(1_000)
    await this.#lossMaker.beginDoomedWrites()
    await this.#settle(this.#write(0))
    const log = await this.#readLog()
    if (!(await this.#requireDelivery(log, 0))) return false
    this.#logBefore = log
    await this.#lossMaker.endDoomedWrites()
    for (const reader of this.#readers) {
      const { plan } = reader
      if (plan.life === 'stopped') await this.#settle(reader.stop())
      if (plan.life === 'reset') await this.#reset(plan, log.length)
      if (!reader.isRunning) this.#expected.set(plan, (await this.#describe(plan)).offset ?? 0)
    }
    return true
  }

  async #loseRepeatedly(): Promise<boolean> {
    const { loss, rounds, hasFaults } = this.#plan
    // A fault of the only intact replica's node would be a further loss.
    const disturb = (): Promise<void> =>
      this.#site.disturb(hasFaults && loss === 'rollback of its only replica' ? 2 : 0)
    for (let round = 1; round <= rounds; round++) {
      if (round > 1 && loss.startsWith('rollback')) this.#world.count('repeated rollbacks')
      await this.#lossMaker.loseRecords()
      for (const reader of this.#readers) reader.commits = true
      // The producer is waiting, so the log may regrow before a coordinator or a consumer has heard of the new leader.
      const written = this.#write(round)
      await disturb()
      if (!(await this.#lossMaker.recover())) {
        this.#world.report({ name: 'not-settled', where: 'the cluster', text: `after round ${round}` })
        return false
      }
      await this.#settle(written)
      if (this.#chance.chance(0.5)) await this.#site.disturb(hasFaults ? 2 : 0)
      await this.#site.serving()
      const log = await this.#readLog()
      this.#checkEpochs(log)
      await this.#checkStoppedGroups(log, round)
      if (!(await this.#requireDelivery(log, this.#isExact ? 0 : 1))) return false
      if (round === rounds) break
      this.#forgetLostRecords(log)
      await this.#lossMaker.beginDoomedWrites()
      await this.#settle(this.#write(round))
      this.#logBefore = await this.#readLog()
      await this.#lossMaker.endDoomedWrites()
      await this.#cluster.pass(this.#chance.between(0, 1_000))
    }
    return true
  }

  #settle<T>(work: Promise<T>): Promise<T> {
    return this.#cluster.settle(work, PATIENCE_MS)
  }

  #retry<T>(attempt: () => Promise<T>): Promise<T> {
    const { env } = this.#operator
    return retry(env, { delay: 20, timeoutMs: PATIENCE_MS, isRetriable: isClientFailure }, attempt)
  }

  /** Resolves once some records, named after the round, are acknowledged. */
  #write(round: number): Promise<void> {
    const values = Array.from({ length: this.#chance.between(1, 12) }, () => `${round}:${this.#serial++}`)
    return this.#retry(async () => {
      const options = { lingerMs: 0, requestTimeoutMs: TIMEOUT_MS, autoCreateTopics: false }
      const producer = new Producer(this.#operator, options)
      const sent = values.map((value) => producer.send({ ...PARTITION, key: null, value: Buffer.from(value) }))
      await Promise.all(sent).finally(() => producer.abort())
    })
  }

  #readLog(): Promise<StoredRecord[]> {
    const read = async (): Promise<StoredRecord[]> => {
      await this.#operator.refresh([PARTITION.topic])
      const [end] = await findOffsets(this.#operator, [{ ...PARTITION, at: 'end' }])
      const log: StoredRecord[] = []
      while (log.length < end!.offset) log.push(...(await fetchFrom(this.#operator, log.length, 100)))
      return log
    }
    return this.#settle(this.#retry(read))
  }

  #reset({ name, kind }: GroupPlan, offset: number): Promise<void> {
    const [client, offsets] = [this.#operator, [{ ...PARTITION, offset }]]
    const commit = () => commitOffsets(new Coordinator(client, name), name, offsets, NON_MEMBER_COMMITTER, TIMEOUT_MS)
    return this.#settle(this.#retry(kind === 'share' ? () => resetShareOffsets(client, name, offsets) : commit))
  }

  /** Asks as `chronik group describe` does. */
  #describe({ name, kind }: GroupPlan): Promise<{ readonly offset: number | null; readonly lag: number | null }> {
    const describe = async () => {
      if (kind === 'share') {
        const [progress] = await findShareOffsets(this.#operator, name)
        return { offset: progress?.startOffset ?? null, lag: progress?.lag ?? null }
      }
      const [progress] = await fetchGroupLag(this.#operator, { groupId: name, members: [] })
      return { offset: progress?.committed ?? null, lag: progress?.lag ?? null }
    }
    return this.#settle(this.#retry(describe))
  }

  /** Returns undefined if no node has a series for the group. */
  async #lagMetric({ name, kind }: GroupPlan): Promise<number | undefined> {
    const metric = kind === 'share' ? 'chronik_share_lag_records' : 'chronik_group_lag_records'
    for (const id of this.#cluster.up) {
      const { metrics } = this.#cluster.node(id)
      await this.#settle(metrics.refresh())
      if ([...metrics.series(metric)].some((series) => series?.labels[0] === name))
        return metrics.sum(metric, { group: name })
    }
    return undefined
  }

  #checkEpochs(log: readonly StoredRecord[]): void {
    for (const { epoch, value } of log) {
      const round = roundOf(value)
      const earlier = this.#roundOfEpoch.get(epoch) ?? round
      this.#roundOfEpoch.set(epoch, earlier)
      if (earlier === round) continue
      return this.#world.report({
        name: 'epoch-reused',
        where: PARTITION.topic,
        text: `${epoch}, in rounds ${earlier} and ${round}`,
      })
    }
  }

  /** A coordinator that keeps its state must deliver a lost record again if a newer snapshot brings it back. */
  #forgetLostRecords(log: readonly StoredRecord[]): void {
    if (!this.#isExact) return
    const stored = new Set(log.map(({ value }) => value))
    for (const { received } of this.#readers)
      for (const value of received) if (!stored.has(value)) received.delete(value)
  }

  /** The loss offset is where the log differs from what it was. A coordinator that has lost state may be anywhere in round 0's records. */
  async #checkStoppedGroups(log: readonly StoredRecord[], round: number): Promise<void> {
    const lossOffset = log.findIndex(({ value }, i) => value !== this.#logBefore[i]?.value)
    const isExact = this.#isExact
    for (const [group, before] of this.#expected) {
      const expected = Math.min(before, lossOffset)
      if (lossOffset < before) this.#world.count('cuts below a stopped group')
      if (lossOffset < before && before <= log.length) this.#world.count('logs that regrew past a stopped group')
      // The metric comes first, because describing a group makes its coordinator look at it.
      const metric = isExact && !this.#plan.hasFaults ? await this.#lagMetric(group) : undefined
      const { offset, lag } = await this.#describe(group)
      const lags = [metric, lag].filter((value) => typeof value === 'number')
      const isRight = isExact
        ? offset === expected && lags.every((value) => value === log.length - expected)
        : (offset ?? 0) <= log.findIndex(({ value }) => roundOf(value) > 0)
      const text = `at ${offset} with lags ${lags.join(', ')}, after a loss at ${lossOffset} from ${before}; the log ends at ${log.length}`
      if (!isRight) this.#world.report({ name: 'wrong-position', where: group.name, text })
      this.#expected.set(group, isExact ? expected : Math.max(expected, offset ?? 0))
      // An operator's reset after the loss is no position among the lost records, and must stay.
      if (!isExact || group.life !== 'reset' || round === this.#plan.rounds || this.#chance.chance(0.5)) continue
      await this.#reset(group, log.length)
      await this.#cluster.pass(500)
      const kept = await this.#describe(group)
      if (kept.offset !== log.length)
        this.#world.report({
          name: 'wrong-position',
          where: group.name,
          text: `a reset to ${log.length} became ${kept.offset}`,
        })
      this.#expected.set(group, log.length)
    }
  }

  /** Waits until the running readers have every record of the log from round `roundMin` on, except those that a reset has passed. */
  async #requireDelivery(log: readonly StoredRecord[], roundMin = 1): Promise<boolean> {
    const missingOf = ({ plan, received }: Reader): StoredRecord[] =>
      log
        .slice(plan.life === 'reset' ? this.#expected.get(plan) : 0)
        .filter(({ value }) => roundOf(value) >= roundMin && !received.has(value))
    const behind = (): Reader | undefined =>
      this.#readers.find((reader) => reader.isRunning && missingOf(reader).length > 0)
    for (let waitedMs = 0; behind() !== undefined && waitedMs < PATIENCE_MS; waitedMs += 100)
      await this.#cluster.pass(100)
    const reader = behind()
    if (reader === undefined) return true
    const text = `${JSON.stringify(reader.plan)} lacks offsets ${missingOf(reader)
      .map(({ offset }) => offset)
      .join(', ')}`
    this.#world.report({ name: 'record-skipped', where: reader.plan.name, text })
    return false
  }
}

const roundOf = (value: string): number => Number.parseInt(value, 10)
