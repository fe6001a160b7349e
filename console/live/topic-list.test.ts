import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Api, GetRequestParams } from '../api/client.ts'
import type { TopicRow } from '../api/types.ts'
import { loadAllTopics, type TopicList } from './topic-list.ts'

/** A fake API of a node with `count` topics. */
function nodeWith(count: number) {
  const topics = Array.from({ length: count }, (_, i) => ({ name: String(1000 + i) }) as TopicRow)
  const asked: GetRequestParams<'/topics'>[] = []
  const get = (_path: string, query: GetRequestParams<'/topics'>): Promise<never> => {
    asked.push(query)
    const rest = topics.filter(({ name }) => name > String(query.after ?? ''))
    const page = rest.slice(0, Number(query.limit))
    const next = rest.length > page.length ? page.at(-1)?.name : null
    return Promise.resolve({ topics: page, next } as never)
  }
  return { topics, asked, get: get as Api['get'] }
}

async function listed(count: number) {
  const node = nodeWith(count)
  const early: TopicList[] = []
  const { signal } = new AbortController()
  const all = await loadAllTopics(node, { internal: true }, signal, (first) => early.push(first))
  assert.deepEqual(all, { rows: node.topics, next: null })
  assert.ok(node.asked.every(({ internal }) => internal === true))
  return { early, questions: node.asked.length }
}

test('a short topic list takes one request', async () => {
  for (const count of [0, 1, 100]) assert.deepEqual(await listed(count), { early: [], questions: 1 })
})

test('the first topics of a long list are shown while the rest load', async () => {
  const { early, questions } = await listed(501)
  assert.deepEqual([early.length, early[0]?.rows.length, early[0]?.next], [1, 100, '1099'])
  assert.equal(questions, 4)
})
