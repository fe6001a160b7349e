// The clients that write schedules. They keep no history, because the check reads the committed logs.

import { ClientError, KafkaError, RequestError } from '../../../../src/client/client-error.ts'
import { ProduceError } from '../../../../src/client/producer/produce-batch.ts'
import type { ProducerRecord } from '../../../../src/client/producer/record-partitioner.ts'
import { TransactionError } from '../../../../src/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '../../../../src/client/transactions/transactional-producer.ts'
import { produce } from '../../../../src/protocol/messages/produce.ts'
import { buildBatch } from '../../../../src/records/build.ts'
import { cancellationOf, scheduleOf } from '../../../../src/server/testing/schedules.ts'
import type { Client } from '../../client/client.ts'
import { produceBody } from '../../client/producer.ts'
import type { World } from '../../world/world.ts'

export const TARGET = 'timed'
export const SCHEDULES = { topic: 'timed-scheduled', partition: 0 }
/** The longest delay of a schedule that the run delivers. */
export const DELAY_MS_MAX = 1500
/** The delay of a schedule that stays pending. */
export const FAR_MS = 24 * 3_600_000

/** The choices that a profile fixes. */
export interface ForcedScheduleChoices {
  /** Clocks jump, and the run may end with a power cut. Other features' checks expect neither. */
  readonly clockJumps?: true
}

export class ScheduleClients {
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
    const repeat = (role: string, step: (client: Client) => Promise<void>): Promise<void> =>
      world.spawn(role, async (client) => {
        while (world.phase !== 'ending') {
          await step(client)
          await client.sleep(client.chance.pick([10, 40, 120]) * world.plan.leisure)
        }
      })
    return Promise.all([
      repeat('scheduler', (client) => this.#send(client, this.#someRecords(client))),
      repeat('racer', (client) => this.#race(client)),
      world.spawn('transactional-scheduler', (client) => this.#transact(client)),
    ])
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

  async #send(client: Client, records: readonly ProducerRecord[]): Promise<void> {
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
