// Looks for erased keys among the records that a table has not read yet, because those would become rows after the
// erasure.

import type { Cluster } from '#clients/client/cluster.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { BadBatchError, dataRecordsIn } from '#foundation/records/read.ts'
import type { CommittedRun } from '../convert/converter.ts'
import { readLogChunks } from '../verify/log-chunks.ts'

export interface PendingRange extends TopicPartition {
  readonly topicId: string
  /** The table's next offset. */
  readonly start: number
}

/** Returns a partition whose committed records from `start` on may have one of the keys, which are in hex. */
export async function partitionWithPendingKey(
  cluster: Cluster,
  ranges: readonly PendingRange[],
  keys: ReadonlySet<string>,
): Promise<number | undefined> {
  const wanted = ranges.map(({ topic, partition }) => ({ topic, partition, at: 'end' as const }))
  const ends = await findOffsets(cluster, wanted, cluster.requestTimeoutMs, 'read_committed')
  for (const [i, range] of ranges.entries()) {
    const runs: CommittedRun[] = []
    const chunks = readLogChunks(cluster, { ...range, end: ends[i]!.offset }, (run) => {
      runs.push(run)
      return (async function* () {})()
    })
    for await (const _ of chunks) if (runs.splice(0).some((run) => mayHaveKey(run, keys))) return range.partition
  }
  return undefined
}

function mayHaveKey({ batches, from }: CommittedRun, keys: ReadonlySet<string>): boolean {
  try {
    for (const { offset, key } of dataRecordsIn(batches))
      if (offset >= from && key !== null && keys.has(Buffer.from(key).toString('hex'))) return true
    return false
  } catch (error) {
    if (error instanceof BadBatchError) return true
    throw error
  }
}
