// Loads all topics page by page, so that the first ones appear immediately.

import type { Api, GetRequestParams } from '../api/client.ts'
import type { TopicRow } from '../api/types.ts'

/** The first page is small so that it loads quickly. Later pages stay small so that they do not delay a search. */
const FIRST_ROWS = 100
const PAGE_ROWS = 200
/** The pause after the first page. Users often start typing a search now, so the node should be free to serve it. */
const PAUSE_MS = 300

export interface TopicList {
  readonly rows: readonly TopicRow[]
  /** The cursor for the next page, or null if the list is complete. */
  readonly next: string | null
}

type Query = GetRequestParams<'/topics'>
type Asking = Pick<Api, 'get'>

export async function loadAllTopics(
  api: Asking,
  query: Query,
  signal: AbortSignal,
  meanwhile: (first: TopicList) => void,
): Promise<TopicList> {
  const first = await loadTopicPage(api, query, signal)
  if (first.next === null) return first
  meanwhile(first)
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  const rows = [...first.rows]
  let next: string | null = first.next
  while (next !== null) {
    const page = await loadTopicPage(api, { ...query, limit: PAGE_ROWS, after: next }, signal)
    rows.push(...page.rows)
    next = page.next
  }
  return { rows, next }
}

export async function loadTopicPage(api: Asking, query: Query, signal: AbortSignal): Promise<TopicList> {
  const asked = { limit: FIRST_ROWS, ...query }
  const { topics, next } = await api.get('/topics', asked, signal)
  return { rows: topics, next }
}
