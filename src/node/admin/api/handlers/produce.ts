// Handlers for producing one record or a list.

import { isLinkOrRestoreStateTopic } from '#foundation/base/features/link-status.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { ProducerRecord } from '#clients/client/producer/record-partitioner.ts'
import { Turns } from '#foundation/env/turns.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { ApiError } from '../../errors.ts'
import { apiErrorOfClientError } from '../client-errors.ts'
import type { ApiContext, Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import { authorizeWriteForOlderNodes } from '../older-nodes.ts'
import type { IsAuthorized, OperationResponse } from '../operation.ts'
import type { produceOperations } from '../operations/produce.ts'
import { RecordEncoder } from '../record-encoding.ts'

type Result = OperationResponse<(typeof produceOperations)['produceBatch']>['results'][number]

export const produceHandlers: Handlers<typeof produceOperations> = {
  produce: async ({ params: { name: topic }, body }, context, may, _visit, _meter, requester) => {
    checkProduceTopic(context, may, topic)
    const encoder = new RecordEncoder(context, requester, topic, body)
    const record = await encoder.encode(body)
    const { partition, offset, timestampMs } = await context.kafka.producer.send(record)
    context.traffic.ofCaller(requester).produced(topic, { bytes: contentBytes(record), records: 1 })
    return { partition, offset, timestampMs }
  },

  produceBatch: async ({ params: { name: topic }, body }, context, may, _visit, _meter, requester) => {
    checkProduceTopic(context, may, topic)
    const encoder = new RecordEncoder(context, requester, topic, body)
    const encoded: (ProducerRecord | Result)[] = []
    const turns = new Turns(context.timers)
    for (const record of body.records) {
      if (turns.spend(1)) await turns.take(0)
      encoded.push(await encoder.encode(record).catch(resultOfError))
    }
    // Send all records in one event loop turn, so that they share batches.
    const results = await Promise.all(
      encoded.map(async (record) => ('status' in record ? record : send(context, record))),
    )
    const count = (status: Result['status']): number => results.filter((result) => result.status === status).length
    let bytes = 0
    for (const [i, record] of encoded.entries()) {
      if (!('status' in record) && results[i]!.status === 'stored') bytes += contentBytes(record)
    }
    context.traffic.ofCaller(requester).produced(topic, { bytes, records: count('stored') })
    return { stored: count('stored'), refused: count('refused'), unknown: count('unknown'), results }
  },
}

/** Throws ApiError. A state topic is where a cluster link or a restore remembers what it has copied. */
export function checkProduceTopic(context: ApiContext, may: IsAuthorized, topic: string): void {
  authorizeWriteForOlderNodes(context, may, topic)
  if (isLinkOrRestoreStateTopic(topic))
    throw new ApiError('BAD_REQUEST', `only a cluster link or a restore writes to ${topic}`)
  requirePartitionsExist(context, topic, [])
}

function send({ kafka }: ApiContext, record: ProducerRecord): Promise<Result> {
  return kafka.producer
    .send(record)
    .then(
      ({ partition, offset, timestampMs }): Result => ({ status: 'stored', partition, offset, timestampMs }),
      resultOfError,
    )
}

function resultOfError(error: unknown): Result {
  const refusal = error instanceof ApiError ? error : apiErrorOfClientError(error)
  if (refusal === undefined) throw error
  const isUnknown = error instanceof ProduceError && error.outcome === 'unknown'
  return { status: isUnknown ? 'unknown' : 'refused', code: refusal.code, message: refusal.message }
}
