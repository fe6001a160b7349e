// Calls a program's own serializer and deserializer for the data of jobs. They have the signatures of Confluent's, so those of
// `@confluentinc/schemaregistry` fit as they are, and the library needs no codec of its own.

import { types } from 'node:util'
import { refuseArgument } from '#foundation/base/arguments.ts'
import type { Timers } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { LogRecord } from '#foundation/records/read.ts'
import type { RecordHeader } from '#foundation/records/record-cursor.ts'
import { QueueError, UnrecoverableError } from './errors.ts'
import { utf8TextOf } from './job-data.ts'
import type { JobDeserializer, JobSerializer, SerializerHeaders } from './types.ts'

export interface SerializedJob {
  readonly value: Uint8Array
  /** Those that the serializer has added, such as a schema id. */
  readonly headers: readonly RecordHeader[]
}

/** Serializes a queue's jobs concurrently, but hands them on in the order of the calls. */
export class SerializerCalls {
  readonly #timers: Timers
  readonly #serializer: JobSerializer
  readonly #topic: string
  readonly #timeoutMs: number
  /** Resolves when all earlier calls have settled. */
  #last: Promise<unknown> = Promise.resolve()

  constructor(timers: Timers, serializer: JobSerializer, topic: string, timeoutMs: number) {
    this.#timers = timers
    this.#serializer = serializer
    this.#topic = topic
    this.#timeoutMs = timeoutMs
  }

  /**
   * A call without a job, such as a cancellation, only waits for its turn. Rejects with the serializer's own error, with TypeError if
   * its result is not valid, and with QueueError if it takes too long.
   */
  inTurn(job: { readonly data: unknown } | undefined): Promise<SerializedJob | undefined> {
    const serialized = job && this.#serialize(job.data)
    const turn = Promise.allSettled([this.#last, serialized]).then(() => undefined)
    this.#last = turn
    return turn.then(() => serialized)
  }

  async #serialize(data: unknown): Promise<SerializedJob> {
    const added: SerializerHeaders = Object.create(null)
    const call = async () => ({ value: await this.#serializer.serialize(this.#topic, data, added) })
    const result = await raceTimeout(this.#timers, call(), this.#timeoutMs)
    if (result === undefined)
      throw new QueueError('unavailable', `the serializer has not returned within ${this.#timeoutMs} ms`)
    if (!types.isUint8Array(result.value))
      refuseArgument("the serializer's result", result.value, 'a Buffer or a Uint8Array')
    const headers = Object.entries(added).flatMap(([name, values]) =>
      [values ?? []].flat().map((value) => ({ key: Buffer.from(name), value: Buffer.from(value) })),
    )
    return { value: Buffer.from(result.value), headers }
  }
}

/** Rejects with the deserializer's own error, which may be temporary, or with UnrecoverableError. */
export async function deserializeJobData(
  deserializer: JobDeserializer,
  topic: string,
  { value, headers }: Pick<LogRecord, 'value' | 'headers'>,
): Promise<unknown> {
  if (value === null) throw new UnrecoverableError('the record has no value')
  const named = headers.map((header) => [
    utf8TextOf(header.key),
    header.value === null ? undefined : Buffer.from(header.value),
  ])
  return deserializer.deserialize(topic, Buffer.from(value), Object.fromEntries(named))
}
