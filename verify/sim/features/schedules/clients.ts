// The clients that write schedules. They keep little history, because the checks read the committed logs.

import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { cancellationOf, scheduleOf, scheduleWith } from '#node/server/testing/schedules.ts'
import type { Client } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import type { World } from '../../world/world.ts'
import { reuseSequences } from './reused-sequences.ts'

export const TARGET = 'timed'
export const SCHEDULES = { topic: 'timed-scheduled', partition: 0 }
/** The longest delay of a schedule that the run delivers. */
export const DELAY_MS_MAX = 1500
/** The delay of a schedule that stays pending. */
export const FAR_MS = 24 * 3_600_000
/** Begins the id and the value of each repeating or deduplicated schedule. */
export const ONCE = 'once'
/** Begins the id of each schedule that skips occurrences. No share group reads the target, so its first copy waits for ever. */
export const SKIPPING = `${ONCE} skipping`
export const EVERY_MS = 150
export const REPEAT_LIMIT = 4
export const WINDOW_MS = 200
/** Longer than an election, and shorter than a leader trusts its peers' clocks. */
const STALE_MS = 1900
/** Longer than the call that sends a copy, and than a copy takes to leave the disk. */
const UNHEARD_MS = 5500

/** The choices that a profile fixes. */
export interface ForcedScheduleChoices {
  /** Allows clock jumps, the scripted fault and a last power cut, which other features' checks do not expect. */
  readonly isScheduleProfile?: true
  /** The leader is replaced while it is paused, and resumes after a cancellation. */
  readonly staleLeader?: true
  /** The responses of the target's leader are lost until their copies are in tiered storage. */
  readonly losesResponses?: true
  /** Some rules skip their occurrences while one waits. */
  readonly skipsWaiting?: true
}

export class ScheduleClients {
  /** When each acknowledged deduplicated schedule was sent and acknowledged, by the client's clock. */
  readonly deduplicated: { readonly sentMs: number; readonly acknowledgedMs: number }[] = []
  /** The ids of the rules that skip, which have no end. */
  readonly #skipping = new Set<string>()
  readonly #world: World
  /** The latest ids, which later records replace or cancel. */
  readonly #ids: string[] = []
  #serial = 0

  constructor(world: World) {
    this.#world = world
  }

  /** Resolves when the clients have stopped. */
  run(): Promise<unknown> {
    const world = this.#world
    const repeat = (role: string, step: (client: Client) => Promise<unknown>): Promise<void> =>
      world.spawn(role, async (client) => {
        while (world.phase !== 'ending') {
          await step(client)
          await client.sleep(client.chance.pick([10, 40, 120]) * world.plan.leisure)
        }
      })
    // An older build refuses these schedules, and the checks of backups and links know only the plain ones.
    const hasOnce = world.spec.needs.isScheduleProfile === true && world.plan.builds === undefined
    return Promise.all([
      ...(hasOnce ? ['once-1', 'once-2'] : []).map((role) => repeat(role, (client) => this.#sendOnce(client))),
      ...(hasOnce ? [world.spawn('reuser', (client) => reuseSequences(client, SCHEDULES))] : []),
      repeat('scheduler', (client) => this.#send(client, this.#someRecords(client))),
      repeat('racer', (client) => this.#race(client)),
      world.spawn('transactional-scheduler', (client) => this.#transact(client)),
    ]).then(() => (this.#skipping.size === 0 ? undefined : world.spawn('ender', (client) => this.#endSkipping(client))))
  }

  async #endSkipping(client: Client): Promise<void> {
    // A request that is still held back would write its rule again after the cancellation.
    await this.#world.until(() => this.#world.heldBack === 0)
    const cancellations = Array.from(this.#skipping, (id) => cancellationOf(id))
    while (!(await this.#send(client, cancellations))) await client.sleep(50)
  }

  /**
   * A scripted fault that tests the read barrier. The leader is paused, its successor acknowledges cancellations, and it resumes at
   * their due time, before it hears of the election. Random faults almost never produce this sequence.
   */
  async deposeLeader(client: Client): Promise<void> {
    const world = this.#world
    const { network } = world.simulation
    const ids = Array.from({ length: 4 }, () => `stale ${++this.#serial}`)
    const dueMs = client.env.clock.nowMs() + STALE_MS
    await this.#send(
      client,
      ids.map((id) => this.#schedule(client, id, dueMs)),
    )
    await client.sleep(20)
    const { machines } = world.cluster
    const leader = machines[((await client.locate(SCHEDULES)) ?? 0) - 1]?.host
    if (leader === undefined || !leader.alive || leader.paused) return
    const others = machines.map(({ host }) => host.name).filter((name) => name !== leader.name)
    world.note(`fault: ${leader.name} is paused, and hears nothing`)
    world.featureFaults += 1
    for (const name of others) network.block(name, leader.name)
    leader.pause()
    const resumed = world.sleep(dueMs - client.env.clock.nowMs()).then(async () => {
      leader.resume()
      await world.sleep(50)
      for (const name of others) network.unblock(name, leader.name)
    })
    const cancellations = ids.map((id) => ({ ...cancellationOf(id), ...SCHEDULES }))
    let isCancelled = false
    await client.sleep(STALE_MS / 2)
    client.forget(SCHEDULES)
    while (!isCancelled && leader.paused) {
      isCancelled = await this.#send(client, cancellations)
      await client.sleep(20)
    }
    if (isCancelled) world.count('cancellations past a deposed leader')
    await resumed
  }

  /** A scripted fault: the leader's copies arrive, but it hears nothing from the target's leader, and so it retries them much later. */
  async loseResponses(client: Client): Promise<void> {
    const world = this.#world
    const { network } = world.simulation
    const hostOf = async (place: typeof SCHEDULES): Promise<string | undefined> =>
      world.cluster.machines[((await client.locate(place)) ?? 0) - 1]?.host.name
    const leader = await hostOf(SCHEDULES)
    const targets = [await hostOf({ topic: TARGET, partition: 0 }), await hostOf({ topic: TARGET, partition: 1 })]
    const target = targets.find((name) => name !== undefined && name !== leader)
    if (leader === undefined || target === undefined) return
    world.note(`fault: ${leader} hears nothing from ${target}`)
    world.featureFaults += 1
    network.block(target, leader)
    const unblocked = world.sleep(UNHEARD_MS).then(() => network.unblock(target, leader))
    const rule = { 'repeat-every': EVERY_MS, 'repeat-limit': REPEAT_LIMIT }
    await this.#send(
      client,
      Array.from({ length: 4 }, () => scheduleWith(`${ONCE} unheard ${++this.#serial}`, rule)),
    )
    await unblocked
  }

  #newId(): string {
    // Ids beyond 15 bytes are hashed.
    const id = `job ${++this.#serial}`.padEnd(this.#serial % 2 === 0 ? 20 : 0, '.')
    if (this.#ids.push(id) > 12) this.#ids.shift()
    return id
  }

  #schedule({ chance }: Client, id: string, dueMs: number): ProducerRecord {
    const value = `value ${++this.#serial}`.padEnd(chance.pick([20, 200]), '.')
    return { ...scheduleOf(id, dueMs, { value, ...(chance.chance(0.5) && { targetKey: id }) }), ...SCHEDULES }
  }

  #someRecords(client: Client): ProducerRecord[] {
    const { chance, env } = client
    return Array.from({ length: chance.between(1, 3) }, () => {
      const id = this.#ids.length > 0 && chance.chance(0.5) ? chance.pick(this.#ids) : this.#newId()
      if (chance.chance(0.25)) return { ...cancellationOf(id), ...SCHEDULES }
      const delayMs = chance.chance(0.05) ? FAR_MS : chance.between(-10, chance.pick([100, 500, DELAY_MS_MAX]))
      return this.#schedule(client, id, env.clock.nowMs() + delayMs)
    })
  }

  /** All deduplicated schedules share one id. A repeating one is new, or is written again while it runs. */
  async #sendOnce(client: Client): Promise<void> {
    const { chance, env } = client
    const { seed, needs } = this.#world.spec
    if ((needs.skipsWaiting ?? seed % 10 === 9) && chance.chance(0.3)) {
      const rule = { 'repeat-every': EVERY_MS, 'repeat-skip-if-waiting': 'true' }
      const id = `${SKIPPING} ${Math.floor(++this.#serial / 40)}`
      this.#skipping.add(id)
      await this.#send(client, [scheduleWith(id, rule)])
    } else if (chance.chance(0.3)) {
      const rule = { 'repeat-every': EVERY_MS, 'repeat-limit': REPEAT_LIMIT }
      await this.#send(client, [scheduleWith(`${ONCE} repeating ${chance.below(4)}`, rule)])
    } else {
      const sentMs = env.clock.nowMs()
      const delay = chance.chance(0.3) && { 'deliver-at': sentMs + chance.pick([5, 300]) }
      const headers = { 'deduplication-id': 'the id', 'deduplication-ttl': WINDOW_MS, ...delay }
      if (!(await this.#send(client, [scheduleWith(`${ONCE} ${++this.#serial}`, headers)]))) return
      this.deduplicated.push({ sentMs, acknowledgedMs: env.clock.nowMs() })
    }
  }

  /** Replaces or cancels a schedule within a few milliseconds of its due time, which also triggers faults. */
  async #race(client: Client): Promise<void> {
    const { chance, env } = client
    const [id, dueMs] = [`race ${++this.#serial}`, env.clock.nowMs() + chance.between(30, 80)]
    await this.#send(client, [this.#schedule(client, id, dueMs)])
    await client.sleep(Math.max(0, dueMs - env.clock.nowMs() + chance.between(-4, 4)))
    const place = chance.chance(0.7) ? SCHEDULES : { topic: TARGET, partition: 0 }
    this.#world.reach('due', (await client.locate(place)) ?? 1)
    if (chance.chance(0.3)) return
    const next = chance.chance(0.7) ? this.#schedule(client, id, dueMs + 100) : { ...cancellationOf(id), ...SCHEDULES }
    await this.#send(client, [next])
  }

  async #send(client: Client, records: readonly ProducerRecord[]): Promise<boolean> {
    const batch = buildBatch(records.map((record) => ({ ...record, timestampMs: client.env.clock.nowMs() })))
    const { outcome, isRetriable } = await client.call(produce, {
      to: SCHEDULES,
      version: 9,
      moment: 'schedule',
      mayDelay: true,
      body: { transactionalId: null, ...produceBody(SCHEDULES, batch) },
      errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
    })
    if (outcome === 'NONE') this.#world.acknowledged += records.length
    else if (!isRetriable) throw new Error(`Produce: unexpected ${outcome}`)
    return outcome === 'NONE'
  }

  /** After any failure, a new producer takes over the transactional id, which aborts what the old one left open. */
  async #transact(client: Client): Promise<void> {
    const { chance } = client
    for (let isClean = false; !isClean; await client.backOff()) {
      const producer = new TransactionalProducer(client.cluster, {
        transactionalId: 'scheduler',
        producer: { lingerMs: 0, deliveryTimeoutMs: 1000, requestTimeoutMs: 500, retryBackoffMaxMs: 200 },
      })
      try {
        await producer.init()
        while (this.#world.phase !== 'ending') {
          await producer.begin()
          await Promise.all(this.#someRecords(client).map((record) => producer.send(record)))
          await client.sleep(chance.pick([0, 50, 400]))
          await (chance.chance(0.6) ? producer.commit() : producer.abort())
          await client.sleep(chance.pick([100, 400]))
        }
        isClean = true
      } catch (error) {
        const expected = [TransactionError, ProduceError, KafkaError, RequestError, ClientError]
        if (!expected.some((type) => error instanceof type)) throw error
        client.note(`the transaction failed: ${String(error)}`)
      }
      producer.close()
    }
  }
}
