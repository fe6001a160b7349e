// A topic's `max.decompressed.message.bytes`, which a loaded upgrade sets with the released build.

import assert from 'node:assert/strict'
import type { Site } from './site.ts'

const TOPIC = 'small-records'
const BYTES_MAX = 1000

export async function setRecordLimit(site: Site, program: string): Promise<void> {
  await site.run(program, `topic create ${TOPIC} --partitions 1 --config max.decompressed.message.bytes=${BYTES_MAX}`)
}

export async function checkRecordLimit(site: Site, program: string): Promise<void> {
  const produce = (bytes: number) => site.run(program, `produce ${TOPIC} --codec gzip`, `${'x'.repeat(bytes)}\n`)
  await produce(BYTES_MAX / 2)
  await assert.rejects(produce(BYTES_MAX * 2), /max\.decompressed\.message\.bytes/)
}
