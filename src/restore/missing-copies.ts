// Finds the schedules that count as delivered although their copy is missing. A schedule's tombstone and its copy are in two
// partitions, which a backup or a link reads at different moments (law R14).

import { messageOfError } from '../base/error-text.ts'
import { escapeControlCharacters } from '../base/visible-text.ts'
import { KafkaError, RequestError } from '../client/client-error.ts'
import type { Cluster } from '../client/cluster.ts'
import { readStoredBatches } from '../client/consumer/stored-batches.ts'
import { findOffsets, type TopicPartition } from '../client/partition-offsets.ts'
import { isControlAt } from '../records/batch-header.ts'
import { receiptIn } from '../records/delivery-receipt.ts'
import { BadBatchError, recordsOf } from '../records/read.ts'

/** Where the surviving records of a partition end, by its topic's id in the old cluster. Undefined for a topic that was not copied. */
export type CopiedEndOf = (topicId: string, partition: number) => number | undefined

const NAMED_MAX = 1000

/** Returns one message for each such schedule, up to `NAMED_MAX`, and for each partition that could not be checked. */
export async function describeMissingCopies(
  cluster: Cluster,
  { topic, partitions }: { readonly topic: string; readonly partitions: number },
  endOf: CopiedEndOf,
): Promise<string[]> {
  const messages: string[] = []
  let missing = 0
  for (let partition = 0; partition < partitions; partition++) {
    try {
      for await (const { id, offset } of missingIn(cluster, { topic, partition }, endOf)) {
        if (++missing > NAMED_MAX) continue
        const name = escapeControlCharacters(Buffer.from(id).toString())
        messages.push(
          `schedule ${name} (${topic}-${partition}, offset ${offset}) counts as delivered, but its copy is missing`,
        )
      }
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof RequestError || error instanceof BadBatchError)) throw error
      messages.push(`${topic}-${partition} could not be checked for missing copies: ${messageOfError(error)}`)
    }
  }
  if (missing > NAMED_MAX) messages.push(`the copies of ${missing - NAMED_MAX} more schedules of ${topic} are missing`)
  return messages
}

async function* missingIn(
  cluster: Cluster,
  place: TopicPartition,
  endOf: CopiedEndOf,
): AsyncGenerator<{ id: Uint8Array; offset: number }> {
  const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
  for await (const { bytes } of readStoredBatches(cluster, place, start!.offset)) {
    if (isControlAt(bytes, 0)) continue
    for (const { key, value, headers } of recordsOf(bytes, 0)) {
      const receipt = value === null ? receiptIn(headers) : undefined
      if (receipt === undefined || key === null) continue
      const end = endOf(receipt.topicId, receipt.partition) ?? Infinity
      if (receipt.offset >= end) yield { id: key, offset: receipt.scheduleOffset }
    }
  }
}
