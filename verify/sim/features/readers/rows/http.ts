// The HTTP API. Each request goes to any node, as it does behind a load balancer.

import { sleepFor } from '#foundation/env/retry.ts'
import { ApiError } from '#node/admin/errors.ts'
import { POLL_MS, runApplication } from '../drivers/application.ts'
import { ALWAYS_EXACT, type ReaderRow, TELLS_OF_EVERY_GAP, type WriterRow } from '../row.ts'

/** Passes each response's `next` as `from`. */
export const httpCursor: ReaderRow = {
  kind: 'reader',
  name: 'HTTP cursor',
  cells: TELLS_OF_EVERY_GAP,
  lives: ['running', 'stopped'],
  prepare(context) {
    const { site, id, account } = context
    let query: Record<string, string> = { offset: '0' }
    const readPage = async (nodeId: number): Promise<void> => {
      const page = await site.apis.call(site.cluster.host(nodeId), 'records', { query })
      if (page instanceof ApiError) return site.world.note(`${id}: ${page.message}`)
      for (const { partition, reason, missed, message } of page.gaps ?? []) {
        site.world.note(`${id}: ${message}`)
        const { from = 0, to = 0 } = missed ?? {}
        if (reason === 'trimmed') account.missed(to! - from)
        else if (reason === 'lost') account.mayHaveMissed({ partition, from, to: to ?? from })
        else account.toldOfChange()
      }
      account.receiveOnce(
        page.records.map(({ partition, offset, value }) => ({
          partition,
          offset,
          value: (value as { text: string }).text,
        })),
      )
      query = { from: page.next }
    }
    return () =>
      runApplication(context, ({ env }) => ({
        async step() {
          const { up } = site.cluster
          if (up.length > 0) await readPage(site.chance.pick(up))
          await sleepFor(env.timers, POLL_MS)
        },
        close: () => undefined,
      }))
  },
}

export const httpProduce: WriterRow = {
  kind: 'writer',
  name: 'HTTP produce',
  cells: ALWAYS_EXACT,
  staleMsMax: 0,
  prepare: ({ site, id }) => ({
    async send(records) {
      const { up } = site.cluster
      const sent = [...Map.groupBy(records, (_, i) => up[i % up.length]!)].map(async ([nodeId, some]) => {
        const response = await site.apis.call(site.cluster.host(nodeId), 'produceBatch', { body: { records: some } })
        if (!(response instanceof ApiError)) return some.filter((_, i) => response.results[i]!.status === 'stored')
        site.world.note(`${id}: ${response.message}`)
        return []
      })
      return (await Promise.all(sent)).flat()
    },
  }),
}
