// Tests tables, runs and merges against a map, the detection of damage, and the stored format of runs.
// `CHRONIK_WRITE_FIXTURE=run-v1` wrote the fixture.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { INDEX_ENTRY_WORDS, indexDigestOf, setEntryOffset } from '../entry.ts'
import { KeyTable } from '../key-table.ts'
import { OpenRunFiles, RunSummaryCache } from './run-caches.ts'
import { RunDirectory } from './run-directory.ts'
import { DamagedRunError, RUN_PAGE_ENTRIES, RUN_SECTION_ENTRIES, RUN_SUMMARY_WORDS } from './run-format.ts'
import type { RemovedOffsets, SortedEntries } from './run-merge.ts'
import type { IndexRun } from './run.ts'

type Entry = readonly [key: string, offset: number, isTombstone?: boolean]

const SPAN = { from: 3, to: 2 ** 40 + 9, epoch: 7, era: 0, undecodableTo: 5 }
const NOTHING_REMOVED = { recordsBelow: 0, tombstonesBelow: 0 }
const digestOf = (key: string): Int32Array => indexDigestOf(Buffer.from(key))
/** Keys of up to 15 bytes are their own digests, and the others are hashed. */
const keyOf = (i: number): string => (i % 50 === 0 ? `a key that is hashed ${i}` : `k${i}`)

function entryOf([key, offset, isTombstone = false]: Entry): Int32Array {
  const entry = new Int32Array(INDEX_ENTRY_WORDS)
  entry.set(digestOf(key))
  setEntryOffset(entry, 0, offset, isTombstone)
  return entry
}

function sortedOf(entries: readonly Entry[]): SortedEntries {
  const table = new KeyTable({ bytes: 0, bytesMax: Infinity, seed: 1 }, 2 ** 20)
  for (const entry of entries) assert.ok(table.put(entryOf(entry)))
  return [table.sorted()].values()
}

/** Its caches hold one summary and one file. */
function openDirectory() {
  const simulation = new Simulation(1)
  const host = simulation.host('node')
  const env = host.boot()
  const { disk } = env
  const summaries = new RunSummaryCache(RUN_SUMMARY_WORDS * 4)
  const services = { env, disk, files: new OpenRunFiles(disk, 1), summaries, hasSpaceFor: () => Promise.resolve(true) }
  const directory = new RunDirectory(services, '/index', 'owner')
  const write = async (inputs: readonly SortedEntries[], removed: RemovedOffsets = NOTHING_REMOVED) =>
    (await directory.write({ span: SPAN, inputs, entriesMax: 0, removed, isWanted: () => true }))!
  const settle = <T>(work: () => Promise<T>): Promise<T> => simulation.settle(work(), { withinMs: 1e6 })
  return { host, services, directory, write, settle }
}

const offsetsIn = (run: IndexRun, keys: readonly string[]) => Promise.all(keys.map((key) => run.find(digestOf(key))))

for (const count of [0, 1, RUN_PAGE_ENTRIES, RUN_PAGE_ENTRIES + 1, RUN_SECTION_ENTRIES, RUN_SECTION_ENTRIES + 1]) {
  test(`a run of ${count} entries is read as it was written`, async () => {
    const { directory, services, write, settle } = openDirectory()
    const entries = Array.from({ length: count }, (_, i): Entry => [keyOf(i), 2 ** 32 - 5 + i])
    await settle(async () => {
      await write([sortedOf(entries)])
      const [run] = await directory.load(() => assert.fail('it is intact'))
      assert.partialDeepStrictEqual(run!.facts, { ...SPAN, entries: count, firstTombstone: Infinity })
      const stored = (await Array.fromAsync(run!.chunks())).flatMap((chunk) => [...chunk])
      assert.deepEqual(stored, [...((await sortedOf(entries).next()).value ?? [])])
      for (let at = 0; at < stored.length; at += INDEX_ENTRY_WORDS * (at < stored.length - 200 ? 17 : 1))
        assert.equal((await run!.find(Int32Array.from(stored.slice(at, at + 4))))! | 0, stored[at + 4])
      const absent = Array.from({ length: 500 }, (_, i) => `absent ${i}`)
      assert.deepEqual(new Set(await offsetsIn(run!, absent)), new Set([undefined]))
      assert.ok(services.summaries.bytes <= RUN_SUMMARY_WORDS * 4)
    })
  })
}

test("a merge keeps each key's newest entry, and leaves out removed records and tombstones", async () => {
  const { write, settle } = openDirectory()
  const latest = new Map<string, Entry>()
  let offset = 0
  const inputs = [7_000, 3, 9_000, 400].map((count, input) =>
    Array.from({ length: count }, (_, i): Entry => {
      const entry = [keyOf(i * (input + 1)), offset++, i % 7 === 0] as const
      latest.set(entry[0], entry)
      return entry
    }),
  )
  const removed = { recordsBelow: 1_000, tombstonesBelow: 10_000 }
  const kept = [...latest.values()].filter(([, at, isTombstone]) => at >= (isTombstone ? 10_000 : 1_000))
  await settle(async () => {
    const runs: IndexRun[] = []
    for (const entries of inputs) runs.push(await write([sortedOf(entries)]))
    const merged = await write(
      runs.map((run) => run.chunks()),
      removed,
    )
    const stored = (await Array.fromAsync(merged.chunks())).flatMap((chunk) => [...chunk])
    assert.ok(kept.length > RUN_SECTION_ENTRIES)
    assert.deepEqual(stored, [...(await sortedOf(kept).next()).value!])
    assert.equal(
      merged.facts.firstTombstone,
      Math.min(...kept.flatMap(([, at, isTombstone]) => (isTombstone ? at : []))),
    )
  })
})

test('a flipped bit anywhere in a run is noticed, and so is a run of another owner', async () => {
  const { host, services, directory, write, settle } = openDirectory()
  const keys = Array.from({ length: 200 }, (_, i) => keyOf(i))
  await settle(async () => {
    const { bytes } = await write([sortedOf(keys.map((key, i) => [key, i]))])
    const footer = Array.from({ length: 88 }, (_, i) => bytes - 1 - i)
    for (const position of [0, 1_500, 16_383, 16_384, 20_479, 20_480, 24_000, ...footer]) {
      const { path } = await write([sortedOf(keys.map((key, i) => [key, i]))])
      host.files.file(path, 'flip').flipBit(position, position % 8)
      const damaged: string[] = []
      const run = (await directory.load((at) => damaged.push(at))).find((loaded) => loaded.path === path)
      if (run === undefined) assert.deepEqual(damaged, [path])
      else {
        await assert.rejects(offsetsIn(run, keys), DamagedRunError, `byte ${position}`)
        await directory.delete(run)
      }
    }
    assert.deepEqual(await new RunDirectory(services, '/index', 'another').load(() => undefined), [])
  })
})

test('a table grows only within its own limit and the memory of the node, and gives that back', () => {
  const memory = { bytes: 0, bytesMax: 40_000, seed: 1 }
  const tables = [512, 2 ** 20, 2 ** 20].map((keysMax) => new KeyTable(memory, keysMax))
  for (const table of tables) for (let i = 0; table.put(entryOf([keyOf(i), i])); i++);
  assert.deepEqual(
    tables.map(({ size }) => size),
    [512, 512, 256],
  )
  assert.ok(tables[0]!.put(entryOf([keyOf(1), 900])), 'a full table still replaces entries')
  assert.equal(tables[0]!.find(digestOf(keyOf(1))), 900)
  for (const table of tables) table.clear()
  assert.equal(memory.bytes, 0)
})

test('digests with the same first word are sorted by their other words', () => {
  const table = new KeyTable({ bytes: 0, bytesMax: Infinity, seed: 1 }, 8)
  for (const words of [
    [5, 2],
    [5, -1],
    [-5, 9],
    [5, 1],
  ])
    table.put(Int32Array.of(...words, 0, 0, 0, 0))
  assert.deepEqual([...table.sorted().filter((word) => word !== 0)], [-5, 9, 5, -1, 5, 1, 5, 2])
})

test('the run of version 1 is still read', async () => {
  const fixture = new URL('fixtures/run-v1.run.gz', import.meta.url)
  const entries = Array.from({ length: 200 }, (_, i): Entry => [keyOf(i), 2 ** 40 - i, i === 9])
  const { services, directory, write, settle } = openDirectory()
  await settle(async () => {
    const { disk } = services
    if (process.env['CHRONIK_WRITE_FIXTURE'] === 'run-v1') {
      const run = await write([sortedOf(entries)])
      const bytes = new Uint8Array(run.bytes)
      await services.files.read(run.path, bytes, 0)
      writeFileSync(fixture, gzipSync(bytes))
      await directory.delete(run)
    }
    await disk.makeDirectory('/index')
    await (await disk.open('/index/3-9.ab.run', 'create')).write([gunzipSync(readFileSync(fixture))], 0)
    const [run] = await directory.load(() => assert.fail('it is intact'))
    assert.partialDeepStrictEqual(run!.facts, { ...SPAN, entries: 200, firstTombstone: 2 ** 40 - 9 })
    assert.deepEqual(
      await offsetsIn(
        run!,
        entries.map(([key]) => key),
      ),
      entries.map(([, offset]) => offset),
    )
  })
})
