// Pins what is stored of ids: a job's batch, its keys in the index, and the releases of its ids.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { STORED_UNCOMPRESSED_BYTES_MAX } from '#foundation/records/codecs.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { openRecordCursor } from '#foundation/records/read.ts'
import { setTimestamps } from '#foundation/records/rewrite.ts'
import { releaseRecordOf } from '#kafka/schedule/released-ids.ts'
import { holdersIn, idIndexDefinition } from './id-index.ts'

const FILE = new URL('fixtures/stored-ids-v0.json', import.meta.url)
const NOW_MS = 1_800_000_000_000

const textOf = (bytes: Uint8Array | null): string => Buffer.from(bytes ?? []).toString('latin1')

function meaningOf(batch: Uint8Array) {
  const cursor = openRecordCursor(batch, 0, STORED_UNCOMPRESSED_BYTES_MAX)
  const keys: string[][] = []
  while (cursor.next())
    keys.push(
      idIndexDefinition(() => true)
        .keysOf(cursor)
        .map(textOf),
    )
  const holders = holdersIn(batch, 2)
  const releases = holders.map((holder) => {
    const { key, headers } = releaseRecordOf(holder, NOW_MS)
    return {
      key: Buffer.from(key!).toString('hex'),
      headers: headers.map((header) => [header.key, header.value].map(textOf)),
    }
  })
  return { keys, holders, releases }
}

function writeFixture(): void {
  const ids = { 'deduplication-id': 'a', 'deduplication-ttl': '5000', 'deduplication-job-id': 'b', 'unique-group': 'g' }
  const named = { 'schedule-id': 'chronik-job:b' }
  const records = [{ ...ids, ...named }, { ...ids, ...named, origin: '0/1/2' }, {}].map((texts) => {
    const headers = Object.entries<string>(texts).map(([name, text]) => ({
      key: Buffer.from(`chronik-${name}`),
      value: Buffer.from(text),
    }))
    return { key: null, value: Buffer.from('1'), headers, timestampMs: NOW_MS - 1000 }
  })
  const batch = buildBatch(records)
  setTimestamps(batch, 0, { type: 'LogAppendTime', maxTimestampMs: NOW_MS })
  const fixture = { batch: Buffer.from(batch).toString('hex'), ...meaningOf(batch) }
  writeFileSync(FILE, `${JSON.stringify(fixture, null, 2)}\n`, { flag: 'wx' })
}

test('stored ids keep their meaning, their keys in the index, and the records of their releases', () => {
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'stored-ids') writeFixture()
  const { batch, ...expected } = JSON.parse(readFileSync(FILE, 'utf8')) as { batch: string }
  assert.deepEqual(meaningOf(Buffer.from(batch, 'hex')), expected)
})
