// A hook that fetches API data for a view: on mount, then at an optional interval, which rests while the page is hidden.
// The previous response stays visible while the next one loads.

import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { ApiError, type Api } from '../api/client.ts'
import { useApp } from './app.ts'
import { useObservable } from './use-observable.ts'

/** The interval for what only an operator changes, such as configs and the number of partitions. */
export const RARE_CHANGES_MS = 5000
const RETRY_MS = 3000

export interface ApiQueryResult<T> {
  readonly data: T | undefined
  readonly error: ApiError | undefined
  /** Refetches immediately, for example after a change. */
  readonly again: () => void
}

/** Fetches a view's data. It may pass partial results to `meanwhile`, which are shown if there is no data yet. */
export type ApiQuery<T> = (api: Api, signal: AbortSignal, meanwhile: (data: T) => void) => Promise<T>

/**
 * `key` identifies the query: when it changes, the previous data is discarded. Without `everyMs`, the query is repeated
 * only while the node is unavailable.
 */
export function useApiQuery<T>(key: string, question: ApiQuery<T>, everyMs?: number): ApiQueryResult<T> {
  const { api } = useApp()
  const locked = useObservable(api.locked)
  const [turn, setTurn] = useState(0)
  const [state, setState] = useState<{ key: string; data?: T; error?: ApiError }>({ key })
  const latest = useRef(question)
  latest.current = question
  useEffect(() => {
    if (locked) return undefined
    const gone = new AbortController()
    let timer: number | undefined
    const meanwhile = (data: T): void => {
      if (gone.signal.aborted) return
      setState((before) => (before.key === key && before.data !== undefined ? before : { key, data }))
    }
    const ask = async (): Promise<void> => {
      const answer = await settled(latest.current(api, gone.signal, meanwhile))
      if (gone.signal.aborted) return
      const error = 'error' in answer ? answer.error : undefined
      setState((before) => {
        const isKept = before.key === key && before.data !== undefined && error?.isGoneOrDenied !== true
        return { key, ...(isKept && { data: before.data }), ...answer }
      })
      const delayMs = everyMs ?? (error?.isOutage === true ? RETRY_MS : undefined)
      if (delayMs !== undefined) timer = setTimeout(askWhenVisible, delayMs)
    }
    const askWhenVisible = (): void => {
      if (!document.hidden) void ask()
      else document.addEventListener('visibilitychange', askWhenVisible, { once: true, signal: gone.signal })
    }
    void ask()
    return () => {
      gone.abort()
      clearTimeout(timer)
    }
  }, [api, key, everyMs, turn, locked])
  const again = useCallback(() => setTurn((before) => before + 1), [])
  const mine = state.key === key
  return { data: mine ? state.data : undefined, error: mine ? state.error : undefined, again }
}

export async function settled<T>(promise: Promise<T>): Promise<{ data: T } | { error: ApiError }> {
  try {
    return { data: await promise }
  } catch (error) {
    if (error instanceof ApiError) return { error }
    return { error: new ApiError(0, 'OTHER', error instanceof Error ? error.message : String(error)) }
  }
}
