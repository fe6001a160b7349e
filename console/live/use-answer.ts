// A question to the API as part of a view: asked when the view appears, again as often as it wishes, and never while the page
// is hidden. The last answer stays while the next one is on its way.

import { useCallback, useEffect, useRef, useState } from 'preact/hooks'
import { ApiError, type Api } from '../api/client.ts'
import { useApp } from './app.ts'
import { useCell } from './use-cell.ts'

export interface Answer<T> {
  readonly data: T | undefined
  readonly error: ApiError | undefined
  /** Asks at once, after a change for example. */
  readonly again: () => void
}

/** What it has already may be given to `meanwhile`, to be shown where there is nothing yet. */
export type Question<T> = (api: Api, signal: AbortSignal, meanwhile: (data: T) => void) => Promise<T>

/** `key` names the question: with another one, the former answer goes. Without `everyMs` it is asked once. */
export function useAnswer<T>(key: string, question: Question<T>, everyMs?: number): Answer<T> {
  const { api } = useApp()
  const locked = useCell(api.locked)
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
      if (!document.hidden) {
        const answer = await settled(latest.current(api, gone.signal, meanwhile))
        if (gone.signal.aborted) return
        setState((before) => {
          const kept = before.key === key && before.data !== undefined ? { data: before.data } : {}
          return { key, ...kept, ...answer }
        })
      }
      if (everyMs !== undefined) timer = setTimeout(() => void ask(), everyMs)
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

async function settled<T>(promise: Promise<T>): Promise<{ data: T } | { error: ApiError }> {
  try {
    return { data: await promise }
  } catch (error) {
    if (error instanceof ApiError) return { error }
    return { error: new ApiError(0, 'OTHER', error instanceof Error ? error.message : String(error)) }
  }
}
