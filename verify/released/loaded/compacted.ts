// Checks the compacted topics of a loaded upgrade against the writes that their producers saw succeed.

import assert from 'node:assert/strict'
import { waitFor } from '../../../harness/wait.ts'
import type { KeyedRecord, Load, Seen } from './load.ts'
import { type Site, WAIT_MS } from './site.ts'

/** Idempotent producers write to `latest`, and the pipeline writes to `balances` in its transactions. */
export const COMPACTED_TOPICS = ['latest', 'balances'] as const

export const COMPACTED_SETUP = COMPACTED_TOPICS.map(
  (topic) =>
    `topic create ${topic} --partitions 1 --config cleanup.policy=compact --config segment.ms=4000 ` +
    '--config min.cleanable.dirty.ratio=0.01',
)

async function read(site: Site, program: string, topic: string): Promise<KeyedRecord[]> {
  const records = await site.json<KeyedRecord>(program, `consume ${topic} --until-end`)
  return records.map(({ offset, key, value }) => ({ offset, key, value }))
}

/** Waits until compaction has removed the newest record that is superseded now, in each topic. */
export async function waitUntilCompacted(site: Site, program: string, load: Load): Promise<void> {
  const seen = await load.ask('report')
  for (const topic of COMPACTED_TOPICS) {
    const last = lastOfEachKey(seen[topic])
    const superseded = seen[topic].findLast((record) => last.get(record.key) !== record)
    assert.ok(superseded !== undefined)
    const isGone = async () => (await read(site, program, topic)).every(({ offset }) => offset !== superseded.offset)
    await waitFor(`the compaction of ${topic}`, WAIT_MS, isGone, 2000)
  }
}

/** Each topic must have the last write of every key, including tombstones, and no record that was aborted or never written. */
export async function checkCompacted(site: Site, program: string, seen: Seen): Promise<void> {
  for (const topic of COMPACTED_TOPICS) {
    const records = await read(site, program, topic)
    const written = new Map(seen[topic].map((record) => [record.offset, record]))
    assert.deepEqual(
      records,
      records.map(({ offset }) => written.get(offset)),
    )
    assert.deepEqual(lastOfEachKey(records), lastOfEachKey(seen[topic]))
  }
}

function lastOfEachKey(records: readonly KeyedRecord[]): Map<string, KeyedRecord> {
  return new Map(records.toSorted((a, b) => a.offset - b.offset).map((record) => [record.key, record]))
}
