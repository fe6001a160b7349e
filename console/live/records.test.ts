// Tests that records are read from the search's start position and resume at the node's cursor, even across pages without matches.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { test } from 'node:test'
import type { EventSourceMessage } from 'eventsource-parser'
import { setImmediate } from 'node:timers/promises'
import type { Api } from '../api/client.ts'
import type { RecordPage, RecordRow } from '../api/types.ts'
import { RecordReader, type RecordSearch } from './records.ts'

const search: RecordSearch = {
  topic: 'a/b',
  partition: '',
  from: 'oldest',
  at: '',
  isolation: '',
  jsonIn: '',
  keyFormat: '',
  valueFormat: '',
  key: '',
  contains: '',
  headerKey: '',
  headerValue: '',
  jsonPath: '',
  jsonValue: '',
}

function record(offset: number): RecordRow {
  const text = { text: String(offset) }
  const sizes = { keyBytes: 1, valueBytes: 1, headers: [] }
  const rest = { ...sizes, compression: 'none' } as const
  return { partition: 0, offset, timestampMs: offset, key: null, value: text, ...rest }
}

/** Creates a reader whose fake API returns these pages in order and records the requests. A tail sends one page, and ends. */
function reader(some: Partial<RecordSearch>, pages: readonly Partial<RecordPage>[]) {
  const asked: unknown[] = []
  const get = async (path: string, values: object): Promise<never> => {
    const page = pages[asked.length]
    asked.push({ path, ...values })
    return { records: [], next: '', older: null, atEnd: false, scanned: 10, ...page } as never
  }
  async function* stream(path: string, values: object): AsyncGenerator<EventSourceMessage[]> {
    const { gaps, next, ...page }: RecordPage = await get(path, values)
    if (gaps !== undefined) yield [{ event: 'gaps', data: JSON.stringify({ gaps }) }]
    yield [{ data: JSON.stringify(page), id: next }]
  }
  return {
    asked,
    reader: new RecordReader({ get: get as Api['get'], stream: stream as Api['stream'] }, { ...search, ...some }),
  }
}

const SHOWN = { hidden: false, hasFocus: () => true }

const page = (...numbers: number[]) => ({ records: numbers.map(record), atEnd: true })

const offsets = ({ state }: RecordReader): number[] => state.value.records.map(({ offset }) => offset)

test('a filtered search continues until it finds a match', async () => {
  const pages = [{ next: '0:10' }, { next: '0:20' }, { next: '0:30', records: [record(25)] }]
  const { asked, reader: found } = reader({ key: 'k' }, pages)
  await found.more()
  assert.deepEqual(offsets(found), [25])
  assert.equal(found.state.value.scanned, 30)
  assert.equal(found.state.value.busy, false)
  const common = { path: '/topics/{name}/records', name: 'a/b', key: 'k', decode: 'true' }
  assert.deepEqual(asked, [
    { ...common, partition: '', limit: 50, offset: 0 },
    { ...common, from: '0:10', limit: 50 },
    { ...common, from: '0:20', limit: 50 },
  ])
})

test('a time is read as local time, and an incomplete time starts at the beginning', async () => {
  for (const [at, start] of [
    ['2026-12-20', { time: new Date(2026, 11, 20).getTime() }],
    ['2026-12-20T08:30', { time: new Date(2026, 11, 20, 8, 30).getTime() }],
    ['1798033569', { time: 1_798_033_569_000 }],
    ['01.12.2026', { offset: 0 }],
  ] as const) {
    const { asked, reader: found } = reader({ from: 'time', at }, [{ atEnd: true }])
    await found.more()
    const common = { path: '/topics/{name}/records', name: 'a/b', decode: 'true' }
    assert.deepEqual(asked, [{ ...common, partition: '', limit: 50, ...start }])
  }
})

test('a list that starts at a time is extended backwards, also across pages without a match', async () => {
  const pages = [page(5), { ...page(4), older: '0:4' }, { ...page(), older: '0:2' }, page(0, 1)]
  const { asked, reader: found } = reader({ from: 'time', at: '1798033569' }, pages)
  await found.more()
  for (let i = 0; i < 2; i++) await found.earlier()
  assert.deepEqual([offsets(found), found.state.value.hasEarlier], [[0, 1, 4, 5], false])
  assert.partialDeepStrictEqual(asked, [{}, { until: 1_798_033_569_000 }, { before: '0:4' }, { before: '0:2' }])
})

test('the newest records come first, and paging stops at the end', async () => {
  const newest = reader({ from: 'newest' }, [{ records: [record(1), record(2)], atEnd: true }])
  await newest.reader.more()
  assert.deepEqual(offsets(newest.reader), [2, 1])
  const none = reader({}, [{ atEnd: true }])
  await none.reader.more()
  assert.deepEqual([offsets(none.reader), none.reader.state.value.hasMore], [[], false])
  assert.equal(none.asked.length, 1)
})

test('the list is frozen while the pointer is over it, and no record is lost', async () => {
  const live = reader({ from: 'newest' }, [page(1, 2), page(3), page(4, 5), page(6)])
  const more = (): Promise<unknown> => live.reader.listen(SHOWN)
  await live.reader.more()
  live.reader.hold(true)
  await more()
  await more()
  assert.deepEqual([offsets(live.reader), live.reader.state.value.waiting], [[2, 1], 3])
  live.reader.hold(false)
  assert.deepEqual(offsets(live.reader), [5, 4, 3, 2, 1])
  await more()
  assert.deepEqual([offsets(live.reader).length, live.reader.state.value.waiting], [6, 0])
})

test('after a burst, a frozen list gives its count of new records as a lower bound', async () => {
  const burst = page(...Array.from({ length: 501 }, (_, i) => 3 + i))
  const { reader: live } = reader({ from: 'newest' }, [
    page(1),
    page(2),
    burst,
    { ...page(503), older: '0:503' },
    page(),
  ])
  await live.more()
  live.hold(true)
  await live.listen(SHOWN)
  assert.partialDeepStrictEqual(live.state.value, { waiting: 1, isWaitingPartial: false })
  for (let i = 0; i < 2; i++) await live.listen(SHOWN)
  assert.partialDeepStrictEqual(live.state.value, { waiting: 1, isWaitingPartial: true })
})

test('records that did not fit the first page are announced, and can be read', async () => {
  const pages = [{ ...page(4, 5), older: '0:4' }, { ...page(), older: '0:2' }, page(0, 1)]
  const { asked, reader: found } = reader({ from: 'newest' }, pages)
  await found.more()
  assert.equal(found.state.value.hasMore, true)
  await found.more()
  assert.deepEqual([offsets(found), found.state.value.hasMore], [[5, 4, 1, 0], false])
  assert.partialDeepStrictEqual(asked, [{}, { before: '0:4' }, { before: '0:2' }])
})

test('a scan that ends before the newest records is repeated over fewer, or reported', async () => {
  const early = { ...page(1), atEnd: false }
  const { asked, reader: found } = reader({ from: 'newest' }, [early, page(9)])
  await found.more()
  assert.deepEqual([offsets(found), found.state.value.error], [[9], undefined])
  assert.partialDeepStrictEqual(asked, [{ latest: 50 }, { latest: 10 }])
  const never = reader({ from: 'newest' }, [early, early, early, early])
  await never.reader.more()
  assert.equal(never.reader.state.value.error?.code, 'INCOMPLETE')
})

test('a live list has no gap: what is left out can be read as older records', async () => {
  const many = (from: number, length: number) => page(...Array.from({ length }, (_, i) => from + i))
  const { asked, reader: live } = reader({ from: 'newest' }, [
    page(1),
    many(2, 501),
    { ...page(300), older: '0:300' },
    page(),
    many(301, 200),
    many(501, 200),
    many(701, 100),
    page(300),
  ])
  await live.more()
  for (let i = 0; i < 2; i++) await live.listen(SHOWN)
  assert.deepEqual([offsets(live), live.state.value.hasMore, live.state.value.hasSkipped], [[300], true, true])
  for (let i = 0; i < 3; i++) await live.listen(SHOWN)
  assert.equal(offsets(live).at(-1), 301)
  await live.more()
  assert.partialDeepStrictEqual(asked.at(-1), { before: '0:301' })
})

test('the tail resumes at its last id, and is not opened while the page is hidden or paused', async () => {
  const { asked, reader: live } = reader({ from: 'newest', key: 'k' }, [
    { ...page(1), next: '0:2' },
    { ...page(2), next: '0:3' },
  ])
  await live.more()
  await live.listen({ ...SHOWN, hidden: true })
  await live.listen(SHOWN)
  live.pause(true)
  await live.listen(SHOWN)
  live.pause(false)
  await live.listen(SHOWN)
  const common = { path: '/topics/{name}/events', name: 'a/b', key: 'k', decode: 'true', batch: true }
  assert.deepEqual(asked.slice(1), [
    { ...common, from: '0:2' },
    { ...common, from: '0:3' },
  ])
})

test('the untested-record counts of the newest page and of older pages are summed', async () => {
  const untested = { encoded: 0, binaryKeys: 2, binaryValues: 0, binaryHeaders: 0 }
  const page = { atEnd: true, undecoded: 1, untested }
  const { reader: newest } = reader({ from: 'newest', key: '7' }, [{ ...page, older: '0:5' }, page])
  await newest.more()
  await newest.more()
  assert.partialDeepStrictEqual(newest.state.value, { undecoded: 2, untested: { binaryKeys: 4 } })
})

const lostFrom = (resumedAt: number): NonNullable<RecordPage['gaps']> => [
  { partition: 0, reason: 'lost', offset: 3, resumedAt, missed: null, message: 'lost' },
]

test('the live list starts over after a loss, because new records have the offsets of listed ones', async () => {
  const { reader: live } = reader({ from: 'newest' }, [page(0, 1, 2), { ...page(1), gaps: lostFrom(1) }, page(0, 1)])
  await live.more()
  for (let i = 0; i < 2; i++) await live.listen(SHOWN)
  assert.deepEqual([offsets(live), live.state.value.gaps], [[1, 0], lostFrom(1)])
})

test('a list that is read forwards drops its lost records', async () => {
  const { reader: forwards } = reader({}, [page(0, 1, 2), { ...page(1), gaps: lostFrom(1) }])
  await forwards.more()
  await forwards.more()
  assert.deepEqual([offsets(forwards), forwards.state.value.gaps], [[0, 1], lostFrom(1)])
})

test('a window without the focus gives up its connection every two seconds', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] })
  const get = async (): Promise<never> => ({ ...page(1), next: '0:2', older: null, scanned: 1 }) as never
  async function* stream(_path: string, _values: object, signal: AbortSignal): AsyncGenerator<EventSourceMessage[]> {
    await once(signal, 'abort')
    yield []
  }
  const live = new RecordReader({ get, stream: stream as Api['stream'] }, { ...search, from: 'newest' })
  await live.more()
  let hasFocus = true
  const listening = live.listen({ hidden: false, hasFocus: () => hasFocus })
  t.mock.timers.tick(10_000)
  assert.equal(await Promise.race([listening, setImmediate('open')]), 'open')
  hasFocus = false
  t.mock.timers.tick(2_000)
  assert.equal(await Promise.race([listening, setImmediate('open')]), 0)
})
