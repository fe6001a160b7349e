import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ProblemName } from '../../world/problems.ts'
import type { Batch } from '../../client/fetch.ts'
import { checkTransactions } from './check.ts'
import { emptyHistory, type History, type ReadCommittedFetch, type Transaction } from './history.ts'

const batch = (offset: number, producerId: number, what: string): Batch => ({
  offset,
  nextOffset: offset + 1,
  producerId,
  producerEpoch: 0,
  isTransactional: true,
  ...(what === 'commit' || what === 'abort'
    ? { entries: [], marker: { outcome: what, coordinatorEpoch: 1 } }
    : { entries: [{ offset, key: 'k', token: what }] }),
})

/** Returns a valid history: transaction `a` commits an input record, `b` processes it, and `c` is aborted. */
function sound() {
  const txn = (id: string, producerId: number, outcome: 'commit' | 'abort'): Transaction => ({
    id,
    transactionalId: id,
    version: 2,
    producerId,
    producerEpoch: 0,
    input: id === 'b' ? 'in' : '',
    writes: [],
    reads: [],
    asked: { outcome, atMs: 10 },
    told: { result: 'done', atMs: 20 },
  })
  const [a, b, c] = [txn('a', 1, 'commit'), txn('b', 2, 'commit'), txn('c', 3, 'abort')]
  a.writes.push({ partition: 'in', key: 'k', token: 'a0', offset: 0 })
  c.writes.push({ partition: 'in', key: 'k', token: 'c0', offset: 1 })
  b.writes.push({ partition: 'out', key: 'k', token: 'b0', offset: 0, source: 0 })
  b.writes.push({ partition: 'table', key: 'k', token: 'b1', offset: 0 })
  b.reads.push('a0')
  b.offset = 4
  const input = [batch(0, 1, 'a0'), batch(1, 3, 'c0'), batch(2, 1, 'commit'), batch(3, 3, 'abort')]
  const output = [batch(0, 2, 'b0'), batch(1, 2, 'commit')]
  const history: History = emptyHistory()
  const read: ReadCommittedFetch = {
    partition: 'in',
    reader: 'r',
    from: 0,
    nextOffset: 4,
    entries: input[0]!.entries,
    lastStableOffset: 4,
    highWatermark: 4,
    atMs: 30,
  }
  const offset = { partition: 'in', offset: 4, transaction: 'b', requireStable: true, sentMs: 30 }
  history.transactions.push(a, b, c)
  history.reads.push(read)
  history.offsets.push({ ...offset, outputEnd: 2 })
  history.logs.set('in', { batches: input, trimmedBelow: 0 }).set('out', { batches: output, trimmedBelow: 0 })
  history.tables.set('table', [{ offset: 0, key: 'k', token: 'b1' }])
  return { history, a, b, c, input, output, read, offset }
}

const SPOILERS: readonly [ProblemName, (parts: ReturnType<typeof sound>) => unknown][] = [
  ['aborted-read', ({ history, read, input }) => history.reads.push({ ...read, entries: input[1]!.entries })],
  ['unstable-read', ({ history, read }) => history.reads.push({ ...read, atMs: 5 })],
  ['unstable-read', ({ history, read }) => history.reads.push({ ...read, lastStableOffset: 2, highWatermark: 3 })],
  ['lost-transaction', ({ history, read }) => history.reads.push({ ...read, entries: [] })],
  ['lost-transaction', ({ output }) => (output[1] = batch(1, 2, 'abort'))],
  ['torn-transaction', ({ a }) => a.writes.push({ partition: 'out', key: 'k', token: 'a1' })],
  ['hanging-transaction', ({ input }) => input.pop()],
  ['aborted-committed', ({ input }) => (input[3] = batch(3, 3, 'commit'))],
  ['aborted-committed', ({ history }) => history.grants.push({ producerId: 1, producerEpoch: 1, atMs: 5 })],
  ['retry-written', ({ output }) => output.push(batch(2, 2, 'b0'), batch(3, 2, 'commit'))],
  ['wrong-offset', ({ c }) => (c.writes[0]!.offset = 0)],
  ['not-exactly-once', ({ b }) => b.writes.push({ partition: 'table', key: 'k', token: 'b1', source: 0 })],
  ['not-exactly-once', ({ b }) => (b.writes[0] = { partition: 'out', key: 'k', token: 'b0' })],
  ['offset-without-output', ({ history, offset }) => history.offsets.push({ ...offset, transaction: 'c' })],
  ['offset-without-output', ({ history, offset }) => history.offsets.push({ ...offset, outputEnd: 1 })],
  ['offset-lost', ({ history, offset }) => history.offsets.push({ ...offset, offset: -1 })],
  [
    'stale-stable-offset',
    ({ history }) => history.stableOffsets.push({ partition: 'in', offset: 1, sentMs: 40, atMs: 41 }),
  ],
  ['newest-lost', ({ history }) => history.tables.set('table', [])],
  ['read-cycle', ({ a }) => a.reads.push('b0')],
]

test('a sound history has no findings', () => {
  assert.deepEqual(checkTransactions(sound().history), [])
})

test('each anomaly is found', () => {
  for (const [name, spoil] of SPOILERS) {
    const parts = sound()
    spoil(parts)
    const names = checkTransactions(parts.history).map((problem) => problem.name)
    assert.ok(names.includes(name), `${name} is not among [${names.join()}] after ${String(spoil)}`)
  }
})
