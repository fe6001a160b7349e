import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FIRST_FETCHES, FirstFetches } from './first-fetches.ts'
import { FetcherRegistry } from './skip-log.ts'

const newFetcher = () => ({ clientId: 'client', connection: {} })

test('each connection has its own lowest offset, until the partition has had too many', () => {
  const [fetches, partition, fetcher] = [new FirstFetches(new FetcherRegistry()), {}, newFetcher()]
  fetches.watch(partition)
  for (const offset of [5, 3, 9]) fetches.note(partition, offset, fetcher)
  const others = Array.from({ length: FIRST_FETCHES.connectionsMax - 1 }, (_, offset) => offset)
  for (const offset of others) fetches.note(partition, offset, newFetcher())
  assert.deepEqual(
    fetches.of(partition)?.map(({ offset }) => offset),
    [3, ...others],
  )
  for (const offset of [7, 8]) fetches.note(partition, offset, newFetcher())
  assert.equal(fetches.of(partition), undefined)
})

test('the oldest partition makes room', () => {
  const fetches = new FirstFetches(new FetcherRegistry())
  const partitions = Array.from({ length: FIRST_FETCHES.entriesMax }, () => ({}))
  for (const partition of partitions) fetches.watch(partition)
  assert.deepEqual(fetches.of(partitions[0]!), [])
  fetches.note(partitions[1]!, 0, newFetcher())
  assert.deepEqual(
    partitions.slice(0, 3).map((partition) => fetches.of(partition)?.length),
    [undefined, 1, 0],
  )
})
