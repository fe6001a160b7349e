// One SQL query after another, without the engine. Each scans the topic twice with a pause between, as a self-join does, so that an
// event can fall into it. Its copy is the result of the last query that has succeeded.

import type { Cluster } from '#clients/client/cluster.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { dataRecordsIn } from '#foundation/records/read.ts'
import type { QueryContext } from '#side-processes/query/query.ts'
import { QueryError } from '#side-processes/query/result.ts'
import { QueryTopics } from '#side-processes/query/runner/query-topics.ts'
import { RangeFetcher } from '#side-processes/query/runner/range-fetcher.ts'
import { RangeScan, type RangeToScan } from '#side-processes/query/runner/range-scan.ts'
import { planTopic } from '#side-processes/query/runner/topic-plan.ts'
import { POLL_MS, runApplication } from '../drivers/application.ts'
import { textOf, TOPIC } from '../fetch.ts'
import type { PlacedValue } from '../log-model.ts'
import { ALWAYS_EXACT, atEveryLoss, type ReaderRow } from '../row.ts'

export const sqlQuery: ReaderRow = {
  kind: 'reader',
  name: 'running SQL query',
  cells: { ...ALWAYS_EXACT, recreated: 'stops', trimmed: 'stops', ...atEveryLoss('stops') },
  lives: ['running', 'paused'],
  prepare(context) {
    const { site, id, account } = context
    const countMissed = account.missedCounter()
    const step = async (client: Cluster): Promise<void> => {
      try {
        const { ranges = [], first = [], second = [] } = (await query(client)) ?? {}
        const valuesOf = (records: readonly PlacedValue[]): string =>
          records
            .map(({ value }) => value)
            .toSorted()
            .join()
        if (valuesOf(first) !== valuesOf(second))
          account.contradictsItself(`one query read ${valuesOf(first)}, and ${valuesOf(second)}`)
        // The summary of a query has its ranges.
        countMissed(ranges.reduce((sum, { start }) => sum + start, 0))
        account.holds(second)
      } catch (error) {
        if (!(error instanceof QueryError)) throw error
        site.world.note(`${id}: ${error.message}`)
        if (error.code === 'data-changed') account.toldOfChange()
      }
    }
    return () => runApplication(context, (client) => ({ step: () => step(client), close: () => undefined }))
  },
}

/** Returns undefined if the topic does not exist. Throws QueryError. */
async function query(cluster: Cluster) {
  const [context, { signal }] = [{ cluster } as QueryContext, new AbortController()]
  const topics = new QueryTopics(context, signal)
  const fetcher = new RangeFetcher(context, topics, signal)
  try {
    if ((await topics.resolve([TOPIC])) !== null)
      return await sleepFor(cluster.env.timers, POLL_MS).then(() => undefined)
    const { ranges } = await planTopic(topics, TOPIC, {}, true)
    const first = await scan(fetcher, ranges)
    await sleepFor(cluster.env.timers, POLL_MS)
    const second = await scan(fetcher, ranges)
    await topics.confirm()
    await fetcher.confirmPositions()
    return { ranges, first, second }
  } finally {
    fetcher.close()
  }
}

async function scan(fetcher: RangeFetcher, ranges: readonly RangeToScan[]): Promise<PlacedValue[]> {
  const records: PlacedValue[] = []
  const pieces = new RangeScan(fetcher, TOPIC, ranges)
  for (let some; (some = await pieces.next()).length > 0;) {
    for (const { run, batches } of some) {
      for (const { offset, value } of dataRecordsIn(Buffer.concat(batches)))
        if (offset >= run.from && offset < run.to)
          records.push({ partition: run.partition, offset, value: textOf(value) })
    }
  }
  return records
}
