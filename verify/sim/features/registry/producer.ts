// Produces to a topic that validates schema ids: an idempotent producer pipelines registered ids, and another client sends wrong ones.

import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { BatchBuilder, type BatchOptions } from '#foundation/records/build.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import { SchemaRegistry } from '#kafka/schema-registry/registry.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { Client } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import { produceBody } from '../../client/producer.ts'
import type { World } from '../../world/world.ts'
import type { SchemaHistory } from './schema-history.ts'
import type { MultiWriterSubject } from './shared-subject.ts'

export const VALIDATED_TOPIC = {
  name: 'clicks',
  partitions: 1,
  configs: { 'confluent.value.schema.validation': 'true' },
}
const PLACE = { topic: VALIDATED_TOPIC.name, partition: 0 }
const INVALID_KEY = 'invalid'
const UNASSIGNED_ID = 1_000_000

/** Makes some id checks fail, because a batch waits for the registry for longer than the faults last. Returns an undo function. */
export function failSomeIdChecks(world: World): () => void {
  const chance = world.simulation.chance.split('id checks')
  return replaceMethod(SchemaRegistry.prototype, 'run', (_self, original, [command, requester]) =>
    command.kind === 'validateId' && world.isFaulty && chance.chance(0.1)
      ? Promise.reject(new RegistryError('noLeader', 'a simulated outage'))
      : original(command, requester),
  )
}

export class SchemaValidatedProducer {
  readonly #history: SchemaHistory
  readonly #subject: MultiWriterSubject
  readonly #log = new PartitionBatchArchive(PLACE)
  #identity: { readonly producerId: number; readonly producerEpoch: number } | undefined
  /** Each batch has one record, whose key is its sequence number. */
  #sequence = 0

  constructor(history: SchemaHistory, subject: MultiWriterSubject) {
    this.#history = history
    this.#subject = subject
  }

  /** Pipelines two valid batches. The first has the newest schema id, which is rarely cached, and the second must not overtake it. */
  async sendValid(client: Client): Promise<void> {
    const { ids } = this.#subject
    if (ids.length === 0) return
    const { producerId, producerEpoch } = (this.#identity ??= await client.insist(initProducerId, {
      to: PLACE,
      version: 4,
      body: { transactionalId: null, transactionTimeoutMs: 0 },
      errorOf: ({ errorCode }) => errorCode,
    }))
    // Send the producer's first batch alone, because a partition accepts any initial sequence number and could not detect reordering.
    let pending = (this.#sequence === 0 ? [ids[0]!] : [ids.at(-1)!, ids[0]!]).map((id) => {
      const producer = { producerId, producerEpoch, baseSequence: this.#sequence++ }
      return batchOf(client, String(producer.baseSequence), id, { producer })
    })
    while (pending.length > 0) {
      const replies = await Promise.all(pending.map((batch) => send(client, batch)))
      for (const [i, { outcome, isRetriable }] of replies.entries()) {
        const hasOvertaken = outcome === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && i > 0
        if (outcome === 'NONE' || isRetriable || hasOvertaken) continue
        return this.#history.report('valid-id-refused', PLACE.topic, `the error is ${outcome}`)
      }
      pending = pending.filter((_, i) => replies[i]!.outcome !== 'NONE')
      if (pending.length > 0) await client.backOff()
    }
  }

  /** Sends a batch with the id of another subject's schema, or with an unassigned id. */
  async sendInvalid(client: Client): Promise<void> {
    const id = client.chance.pick([UNASSIGNED_ID, this.#history.owned.at(-1)?.id ?? UNASSIGNED_ID])
    const { outcome, isRetriable } = await send(client, batchOf(client, INVALID_KEY, id, {}))
    if (outcome === 'INVALID_RECORD') client.world.count('refused batches')
    else if (outcome === 'NONE') this.#history.report('invalid-id-stored', PLACE.topic, `id ${id}`)
    else if (!isRetriable) throw new Error(`Produce: unexpected ${outcome}`)
  }

  async follow(client: Client): Promise<void> {
    await this.#log.follow(client)
    if (client.misbehaves(0.03)) await this.#log.trim(client)
  }

  /** Checks the topic's contents. Call it after all valid batches have been acknowledged. */
  async check(client: Client): Promise<void> {
    await this.#log.catchUp(client)
    const keys = this.#log.batches.flatMap(({ entries }) => entries.map(({ key }) => key))
    const report = this.#history.report.bind(this.#history)
    if (keys.includes(INVALID_KEY)) {
      report('invalid-id-stored', PLACE.topic, `at offset ${keys.indexOf(INVALID_KEY)}`)
    } else if (keys.length !== this.#sequence || keys.some((key, i) => key !== String(i))) {
      const name = keys.length > this.#sequence ? 'retry-written' : 'record-lost'
      report(name, PLACE.topic, `${this.#sequence} records were sent, and it has ${keys.join(' ')}`)
    }
  }
}

function batchOf({ env }: Client, key: string, id: number, options: BatchOptions): Uint8Array {
  // The value is a zero byte and the schema id, padded so that segments fill up during the run.
  const value = Buffer.alloc(200)
  value.writeInt32BE(id, 1)
  const builder = new BatchBuilder()
  builder.append({ key: Buffer.from(key), value, timestampMs: Math.floor(env.clock.nowMs()) })
  return builder.build(options)
}

async function send(client: Client, batch: Uint8Array) {
  const reply = await client.call(produce, {
    to: PLACE,
    version: 9,
    moment: 'produce',
    mayDelay: true,
    body: { ...produceBody(PLACE, batch), timeoutMs: 200 },
    errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
  })
  const message = reply.response?.responses[0]?.partitionResponses[0]?.errorMessage
  if (reply.isRetriable && message?.includes('schema')) client.world.count('unchecked batches')
  return reply
}
