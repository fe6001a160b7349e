// `chronik iceberg status --wait`: waits until tables have the records that their topics have now.

import { Deadline, poll } from '../../env/retry.ts'
import type { AdminClient, AdminCliContext, IcebergStatus } from '../connect/admin-client.ts'

const POLL_MS = 500

/** Returns the topics whose tables have not caught up in time, or never will. */
export async function awaitCatchUp(
  { env }: AdminCliContext,
  client: AdminClient,
  topics: readonly string[],
  timeoutMs: number,
): Promise<string[]> {
  const deadline = new Deadline(env.clock, timeoutMs)
  const late: string[] = []
  for (const topic of topics) {
    const ends = new Map<number, number>()
    const policy = { delay: POLL_MS, timeoutMs: deadline.leftMs, until: (progress: Progress) => progress !== 'behind' }
    const progress = await poll(env, policy, async () => progressOf(await client.icebergStatus(topic), ends))
    if (progress !== 'caught-up') late.push(topic)
  }
  return late
}

type Progress = 'caught-up' | 'behind' | 'never'

/** `ends` keeps the first end that was seen of each partition, because the lag of a busy topic is never 0. */
function progressOf({ tables }: Pick<IcebergStatus, 'tables'>, ends: Map<number, number>): Progress {
  const table = tables.find(({ state }) => state !== 'topic-deleted')
  if (table === undefined || table.state === 'stopped' || table.state === 'off') return 'never'
  const behind = table.partitions.filter(({ partition, offset, lag }) => {
    if (offset !== null && lag !== null && !ends.has(partition)) ends.set(partition, offset + lag)
    return lag !== 0 && (offset ?? -1) < (ends.get(partition) ?? Infinity)
  })
  return table.committedAtMs !== null && behind.length === 0 ? 'caught-up' : 'behind'
}
