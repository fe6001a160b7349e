// One connection to a topic's tail. It hands on the events a few times a second, so that a busy topic does not redraw the
// list for each record.

import { type Api, ApiError, type GetRequestParams } from '../api/client.ts'
import type { RecordPage } from '../api/types.ts'

export type TailUpdate = { readonly id: string | undefined } & (
  | { readonly type: 'ready' }
  | {
      readonly type: 'message'
      readonly page: Pick<RecordPage, 'records' | 'scanned' | 'undecoded' | 'untested' | 'field'>
    }
  | { readonly type: 'gaps'; readonly page: Pick<RecordPage, 'gaps'> }
  | { readonly type: 'problem'; readonly error: ApiError }
)

export interface TailListener {
  /** Called at every tick, also without updates. Returns false to close the connection. */
  take(updates: readonly TailUpdate[], openMs: number): boolean
}

export const TAIL_TICK_MS = 200
/** The node sends a heartbeat every 15 seconds. */
const SILENT_MS_MAX = 40_000

/** Resolves with true if the listener has closed the connection, and with false if it has ended otherwise. Throws ApiError. */
export async function readTail(
  api: Pick<Api, 'stream'>,
  asked: GetRequestParams<'/topics/{name}/events'>,
  listener: TailListener,
  gone: AbortSignal,
): Promise<boolean> {
  const [closed, silent] = [new AbortController(), new AbortController()]
  const signal = AbortSignal.any([gone, closed.signal, silent.signal])
  const updates: TailUpdate[] = []
  let [openMs, silentMs] = [0, 0]
  const tick = (): void => {
    if (!signal.aborted && !listener.take(updates.splice(0), openMs)) closed.abort()
  }
  const ticker = setInterval(() => {
    openMs += TAIL_TICK_MS
    silentMs += TAIL_TICK_MS
    tick()
    if (silentMs > SILENT_MS_MAX) silent.abort()
  }, TAIL_TICK_MS)
  try {
    for await (const events of api.stream('/topics/{name}/events', { ...asked, batch: true }, signal)) {
      silentMs = 0
      for (const { event = 'message', data, id } of events) updates.push(...updateOf(event, JSON.parse(data), id))
    }
  } catch (error) {
    // A TypeError means that the connection broke.
    if (!signal.aborted && !(error instanceof TypeError)) throw error
  } finally {
    clearInterval(ticker)
  }
  tick()
  return closed.signal.aborted
}

/** Empty for `position`, whose records the next page passes too, and for a type of event that a newer node may send. */
function updateOf(type: string, data: unknown, id: string | undefined): TailUpdate[] {
  if (type === 'ready') return [{ type, id }]
  if (type === 'message' || type === 'gaps') return [{ type, id, page: data as RecordPage }]
  if (type !== 'problem') return []
  const { code, message } = data as Pick<ApiError, 'code' | 'message'>
  return [{ type, id, error: new ApiError(0, code, message) }]
}
