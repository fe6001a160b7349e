// The source's clients: plain and transactional producers, a group that commits and rewinds, and an operator who trims and adds.

import { createTopic, deleteRecordsBefore, growTopic } from '../../../../src/client/admin/topics.ts'
import { findOffsets, type TopicPartition } from '../../../../src/client/partition-offsets.ts'
import { ProduceError } from '../../../../src/client/producer/produce-batch.ts'
import { TransactionError } from '../../../../src/client/transactions/transaction-error.ts'
import type { TransactionalProducer } from '../../../../src/client/transactions/transactional-producer.ts'
import { commitAt, writeBatch } from '../../../../src/server/testing/linked.ts'
import { initialized, transact } from '../../../../src/server/testing/transaction-script.ts'
import { isExpected, type LinkWorld } from './pair.ts'

export const PLAIN = { topic: 'plain', partition: 0 }
export const TRIMMED = { topic: 'trimmed', partition: 0 }
export const COMPACTED = { topic: 'compacted', partition: 0 }
export const GROUP = 'readers'
/** A producer of each cluster has this id. */
export const SHARED_PRODUCER = { producerId: 7, producerEpoch: 0, baseSequence: 0 }

const WRITERS = ['first', 'second']

export class Workload {
  readonly #world: LinkWorld
  readonly #places: TopicPartition[] = [PLAIN, TRIMMED, COMPACTED]
  #loops: Promise<void>[] = []
  #isStopped = false
  #serial = 0

  constructor(world: LinkWorld) {
    this.#world = world
  }

  async start(): Promise<void> {
    const { from, chance } = this.#world
    for (const { topic: name } of this.#places) {
      const policy = name === COMPACTED.topic ? 'compact' : 'delete'
      await createTopic(from, { name, partitions: 1, configs: { 'cleanup.policy': policy } })
    }
    await writeBatch(from, PLAIN, ['of the source'], { producer: SHARED_PRODUCER })
    this.#repeat(250, () => this.write(chance.pick(this.#places)))
    this.#repeat(700, async () => {
      const place = chance.pick(this.#places)
      await commitAt(from, GROUP, place, await this.#nearEnd(place))
    })
    this.#repeat(3_000, async () => deleteRecordsBefore(from, [{ ...TRIMMED, offset: await this.#nearEnd(TRIMMED) }]))
    this.#repeat(9_000, async () => {
      const partition = this.#places.filter(({ topic }) => topic === 'added').length
      if (partition === 0) await createTopic(from, { name: 'added', partitions: 1 })
      else await growTopic(from, 'added', partition + 1)
      this.#places.push({ topic: 'added', partition })
    })
    for (const id of WRITERS) this.#transactRepeatedly(id)
  }

  /** Leaves no transaction open. */
  async stop(): Promise<void> {
    this.#isStopped = true
    await Promise.all(this.#loops)
    for (const id of WRITERS) await initialized(this.#world.from, id)
  }

  async write(place: TopicPartition, count = this.#world.chance.between(1, 4)): Promise<void> {
    const { from, chance } = this.#world
    const values = Array.from({ length: count }, () => `${chance.below(6)}/${this.#serial++}`.padEnd(600 / count))
    await writeBatch(from, place, values, { codec: chance.pick(['none', 'none', 'lz4'] as const) })
    this.#world.acknowledged += count
  }

  #transactRepeatedly(id: string): void {
    const { from, chance } = this.#world
    let producer: TransactionalProducer | undefined
    this.#repeat(900, async () => {
      const current = producer ?? (await initialized(from, id))
      producer = undefined
      const { topic } = chance.pick([PLAIN, TRIMMED])
      const end = chance.pick(['commit', 'abort', 'open', 'open'] as const)
      await transact(current, { topic, values: [`${id}/${this.#serial++}`], end })
      producer = current
    })
  }

  async #nearEnd(place: TopicPartition): Promise<number> {
    const [end] = await findOffsets(this.#world.from, [{ ...place, at: 'end' }])
    return Math.max(0, end!.offset - this.#world.chance.below(4))
  }

  /** The source's log is the reference, so it does not matter which operations fail. */
  #repeat(pauseMsMax: number, operation: () => Promise<unknown>): void {
    const world = this.#world
    const loop = async (): Promise<void> => {
      for (let waitMs = world.chance.below(pauseMsMax); !this.#isStopped; waitMs -= 50) {
        await world.sleep(50)
        if (waitMs > 0) continue
        waitMs = world.chance.below(pauseMsMax)
        await operation().catch((error: unknown) => {
          if (!isExpected(error) && !(error instanceof ProduceError || error instanceof TransactionError)) throw error
        })
      }
    }
    this.#loops.push(loop())
  }
}
