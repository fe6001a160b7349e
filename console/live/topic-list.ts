// All topics, the first ones at once.

import type { Api, Asked } from '../api/client.ts'
import type { TopicRow } from '../api/types.ts'

/** So few are there at once. Not many more at a time follow, so that a search in between does not wait for them. */
const FIRST_ROWS = 100
const PAGE_ROWS = 200
/** Whoever knows what to look for begins to type now; the node should have its hands free for that. */
const PAUSE_MS = 300

export interface TopicList {
  readonly rows: readonly TopicRow[]
  /** What the next ones come after; null: these are all. */
  readonly next: string | null
}

type Query = Asked<'/topics'>
type Asking = Pick<Api, 'get'>

export async function allTopics(
  api: Asking,
  query: Query,
  signal: AbortSignal,
  meanwhile: (first: TopicList) => void,
): Promise<TopicList> {
  const first = await someTopics(api, query, signal)
  if (first.next === null) return first
  meanwhile(first)
  await new Promise((resolve) => setTimeout(resolve, PAUSE_MS))
  const rows = [...first.rows]
  let next: string | null = first.next
  while (next !== null) {
    const page = await someTopics(api, { ...query, limit: PAGE_ROWS, after: next }, signal)
    rows.push(...page.rows)
    next = page.next
  }
  return { rows, next }
}

export async function someTopics(api: Asking, query: Query, signal: AbortSignal): Promise<TopicList> {
  const asked = { limit: FIRST_ROWS, ...query }
  const { topics, next } = await api.get('/topics', asked, signal)
  return { rows: topics, next }
}
