// Finds the offsets at which `chronik consume --until-end` stops.

import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey, findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { holdsBackCommittedRecords } from '#clients/client/transactions/held-records.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'
import type { ConsumePlan } from './consume-plan.ts'

/**
 * Returns the offsets by `clientPartitionKey`. They cover every record that is committed now, so the reader has to wait
 * for an open transaction that precedes one. A group stops there instead, because its next run goes on.
 */
export async function endOffsetsOf(
  context: Pick<CliContext, 'say'>,
  cluster: Cluster,
  { plan, listCommand }: { readonly plan: ConsumePlan; readonly listCommand: string },
  partitions: readonly TopicPartition[],
): Promise<ReadonlyMap<string, number>> {
  if (!plan.untilEnd) return new Map()
  const wanted = partitions.map((partition) => ({ ...partition, at: 'end' as const }))
  const highWatermarks = await findOffsets(cluster, wanted)
  const stable =
    plan.isolation === 'read_committed'
      ? await findOffsets(cluster, wanted, cluster.requestTimeoutMs, plan.isolation)
      : highWatermarks
  const ends = new Map(stable.map((end) => [clientPartitionKey(end), end.offset]))
  const [stopping, waiting] = [[] as typeof stable, [] as typeof stable]
  for (const [i, end] of stable.entries()) {
    const range = { from: end.offset, to: highWatermarks[i]!.offset }
    if (range.from >= range.to) continue
    if (plan.group === undefined && (await holdsBackCommittedRecords(cluster, end, range))) {
      ends.set(clientPartitionKey(end), range.to)
      waiting.push(end)
    } else stopping.push(end)
  }
  const say = (action: string, [held, ...others]: typeof stable): void => {
    if (held === undefined) return
    const more = others.length > 0 ? ` and in ${plural(others.length, 'other partition')}` : ''
    context.say(
      `${action} an open transaction in ${partitionName(held)} at offset ${held.offset}${more} ` +
        `(${listCommand} shows it; --uncommitted reads on)`,
    )
  }
  // Even with --quiet, because it explains a timeout.
  say('committed records wait behind', waiting)
  if (!plan.quiet) say('stopping at', stopping)
  return ends
}

/** The fraction of an --until-end run that is done after `count` records. Undefined if it is not known. */
export function shareOfEnd(
  plan: ConsumePlan,
  endOf: ReadonlyMap<string, number>,
  unfinished: readonly (TopicPartition & { readonly position: number | undefined })[] | undefined,
  count: number,
): number | undefined {
  if (!plan.untilEnd || !plan.where.isEmpty || unfinished === undefined) return undefined
  const left = unfinished.reduce((sum, at) => sum + (endOf.get(clientPartitionKey(at)) ?? 0) - (at.position ?? 0), 0)
  return count / Math.min(count + left, plan.max)
}
