import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError } from '../api/client.ts'
import type { SqlResult } from '../api/types.ts'
import { type SqlOutcome, SqlSession } from './sql-session.ts'

function fixture() {
  const sent: { query: string; signal: AbortSignal; resolve: (outcome: SqlOutcome) => void }[] = []
  const session = new SqlSession(
    (request, signal) =>
      new Promise((resolve) =>
        sent.push({ query: 'query' in request ? request.query : request.words, signal, resolve }),
      ),
  )
  const answer = async (index: number, outcome: SqlOutcome): Promise<void> => {
    sent[index]?.resolve(outcome)
    await Promise.resolve()
  }
  const requests = (): string[] => sent.map(({ query, signal }) => (signal.aborted ? `aborted ${query}` : query))
  return { session, answer, requests }
}

const rows = (...given: string[][]): { data: SqlResult } => ({ data: { rows: given } as unknown as SqlResult })

test("the user's query interrupts a DESCRIBE, which is repeated afterwards", async () => {
  const { session, answer, requests } = fixture()
  const columns = session.columnsOf('a')
  void session.columnsOf('b')
  session.start({ query: 'SELECT 1' })
  assert.deepEqual(requests(), ['aborted DESCRIBE "a"', 'SELECT 1'])
  await answer(1, rows())
  await answer(2, rows(['id', 'BIGINT']))
  assert.deepEqual(await columns, [{ name: 'id', type: 'BIGINT' }])
  assert.deepEqual(await session.columnsOf('a'), await columns)
  assert.deepEqual(requests().slice(2), ['DESCRIBE "a"', 'DESCRIBE "b"'])
})

test('the response to a replaced or cancelled query is ignored', async () => {
  const { session, answer, requests } = fixture()
  session.start({ query: 'first' })
  session.start({ query: 'second' })
  await answer(0, rows())
  assert.deepEqual(session.run.value, { status: 'running' })
  session.cancel()
  await answer(1, rows())
  assert.deepEqual(session.run.value, { status: 'cancelled' })
  assert.deepEqual(requests(), ['aborted first', 'aborted second'])
})

test('completion does not repeat a failed DESCRIBE, but the user can', async () => {
  const { session, answer, requests } = fixture()
  const error = new ApiError(403, 'TOPIC_AUTHORIZATION_FAILED', 'no')
  session.describe('a')
  await answer(0, { error })
  assert.deepEqual(await session.columnsOf('a'), [])
  assert.deepEqual(session.columns.value.get('a'), { status: 'failed', error })
  assert.equal(requests().length, 1)
  session.describe('a')
  assert.equal(requests().length, 2)
})
