// The HTTP API. Each request goes to any node, as it does behind a load balancer.

import type { Timers } from '#foundation/env/env.ts'
import { raceTimeout, sleepFor } from '#foundation/env/retry.ts'
import type { RecordGap } from '#node/admin/api/record-gaps.ts'
import type { RecordJson } from '#node/admin/api/record-json.ts'
import { ApiError } from '#node/admin/errors.ts'
import { TailEventParser } from '#node/admin/testing/tail-events.ts'
import { POLL_MS, runApplication } from '../drivers/application.ts'
import { ALWAYS_EXACT, type ReaderRow, type RowContext, TELLS_OF_EVERY_GAP, type WriterRow } from '../row.ts'

function enter(
  { site, id, account }: RowContext,
  page: { records?: readonly RecordJson[]; gaps?: readonly RecordGap[] | undefined },
): void {
  for (const { partition, reason, missed, message } of page.gaps ?? []) {
    site.world.note(`${id}: ${message}`)
    const { from = 0, to = 0 } = missed ?? {}
    if (reason === 'trimmed') account.missed(to! - from)
    else if (reason === 'lost') account.mayHaveMissed({ partition, from, to: to ?? from })
    else account.toldOfChange()
  }
  account.receiveOnce(
    (page.records ?? []).map(({ partition, offset, value }) => ({
      partition,
      offset,
      value: (value as { text: string }).text,
    })),
  )
}

/** Passes each response's `next` as `from`. */
export const httpCursor: ReaderRow = {
  kind: 'reader',
  name: 'HTTP cursor',
  cells: TELLS_OF_EVERY_GAP,
  lives: ['running', 'stopped'],
  prepare(context) {
    const { site, id } = context
    let query: Record<string, string> = { offset: '0' }
    const readPage = async (nodeId: number): Promise<void> => {
      const page = await site.apis.call(site.cluster.host(nodeId), 'records', { query })
      if (page instanceof ApiError) return site.world.note(`${id}: ${page.message}`)
      enter(context, page)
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

/** A killed node does not end its streams. A real client would notice that the heartbeats have stopped. */
const SILENT_MS_MAX = 4_000
/** The chance that the connection breaks after an event, which may be in the middle of a page. */
const BREAK_CHANCE = 0.1

/** Two clients, as EventSource behaves. The second only shares the nodes' feeds and pages with the one that is judged. */
export const httpTail: ReaderRow = {
  kind: 'reader',
  name: 'HTTP tail',
  cells: TELLS_OF_EVERY_GAP,
  lives: ['running', 'paused', 'stopped'],
  prepare(context) {
    const { site, id } = context
    const lastIds = new Map<string, string>()
    const connect = async (client: 'judged' | 'other', timers: Timers): Promise<void> => {
      const nodeId = site.chance.pick(site.cluster.up)
      const headers = { 'last-event-id': lastIds.get(client) ?? '' }
      const stream = await site.apis.tail(site.cluster.host(nodeId), { query: { offset: '0' }, headers })
      if (stream instanceof ApiError) return site.world.note(`${id}: ${stream.message}`)
      const parser = new TailEventParser()
      try {
        for (let bytes; (bytes = await raceTimeout(timers, stream.next(), SILENT_MS_MAX)) !== undefined;) {
          for (const event of parser.push(bytes)) {
            if (event.type === 'problem') site.world.note(`${id}: ${event.data.message}`)
            if (client === 'judged' && event.type === 'gaps') enter(context, event.data)
            if (client === 'judged' && event.type === 'message') enter(context, { records: [event.data] })
            if (event.id !== undefined) lastIds.set(client, event.id)
            if (site.chance.chance(BREAK_CHANCE)) return
          }
          // A paused host reads no further page.
          await sleepFor(timers, 0)
        }
      } finally {
        stream.close()
      }
    }
    return () =>
      runApplication(context, ({ env }) => ({
        async step() {
          if (site.cluster.up.length > 0)
            await Promise.all([connect('judged', env.timers), connect('other', env.timers)])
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
