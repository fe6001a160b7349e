// Tests `chronik dump` on a real data directory: single files, subdirectories and the whole directory.

import assert from 'node:assert/strict'
import {
  chmodSync,
  copyFileSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, describe, test } from 'node:test'
import { asLeaderEpoch, asLogId } from '#foundation/base/brand.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { assignBatchOffsetsAndEpoch, summarizeBatches } from '#foundation/records/batch-header.ts'
import { buildBatch } from '#foundation/records/build.ts'
import { buildMarker } from '#foundation/records/markers.ts'
import { Chronik } from '#node/server/chronik.ts'
import { openStore } from '#log/storage/open-store.ts'
import { Failure } from '#foundation/base/failure.ts'
import { dumpCommand } from './dump.ts'

const folder = mkdtempSync(join(tmpdir(), 'chronik-dump-'))
const data = join(folder, 'data')
after(() => rmSync(folder, { recursive: true }))

async function dump(...args: string[]): Promise<string> {
  let printed = ''
  const output = { isClosed: false, write: async (text: string | Uint8Array) => void (printed += String(text)) }
  const command = dumpCommand({ disk: nodeEnv().disk, workingDirectory: folder, output })
  await command.exitOverride().parseAsync(args, { from: 'user' })
  return printed
}

/** A store writes segments and indexes for a limited time when it closes. This one's clock stands still, so it writes all on any disk. */
function openUnhurriedStore(directory: string) {
  const clock = { nowMs: Date.now, monotonicMs: () => 0 }
  return openStore({ ...nodeEnv({ log: { level: 'silent' } }), clock }, { directory })
}

before(async () => {
  const store = await openUnhurriedStore(data)
  const config = { segmentBytes: 1024 * 1024, segmentMs: 60_000, indexIntervalBytes: 64 }
  const log = store.create(asLogId('t-0'), { directory: 'greetings-3', config })
  log.startEpoch(asLeaderEpoch(1))
  for (const text of ['hello', 'world']) {
    const batch = buildBatch([{ key: null, value: new TextEncoder().encode(text), timestampMs: 5 }])
    assignBatchOffsetsAndEpoch(batch, log.end.offset, asLeaderEpoch(1))
    log.append(batch, summarizeBatches(batch))
  }
  await store.flush()
  await store.close()
})

test("users' credentials are hidden", async () => {
  const dataDir = join(folder, 'users')
  const firstUser = { name: 'alice', password: 'secret' }
  await (await Chronik.start({ dataDir, firstUser })).stop()
  chmodSync(join(dataDir, 'logs'), 0o755)
  await (await openUnhurriedStore(dataDir)).close()
  assert.equal(statSync(join(dataDir, 'logs')).mode & 0o777, 0o750)
  // The data directory must be accessible only to its owner.
  assert.equal(statSync(dataDir).mode & 0o777, 0o700)
  const logs = join(dataDir, 'logs')
  const [name = ''] = readdirSync(logs)
  const [segment = ''] = readdirSync(join(logs, name)).filter((file) => file.endsWith('.log'))
  const copied = join(folder, 'copied.log')
  copyFileSync(join(logs, name, segment), copied)
  for (const path of [join(logs, name, segment), copied]) {
    const values = (await dump('--records', path))
      .trimEnd()
      .split('\n')
      .map((line) => (JSON.parse(line) as { value?: string }).value)
    assert.equal(values.filter((value) => value === 'hidden').length, 2)
    assert.doesNotMatch(values.join(), /alice/)
  }
})

describe('dump', () => {
  test('prints the batches and index entries of a partition directory', async () => {
    const [name = ''] = readdirSync(join(data, 'logs'))
    const text = await dump(`data/logs/${name}`)
    assert.match(text, /offsets 0\.\.0 .*records 1 .* ok\n/)
    assert.match(text, /offsets 1\.\.1 .*records 1 .* ok\n/)
    assert.match(text, /0\.log\n[^]*0\.timeindex\n/)
  })

  test('prints records as JSON lines', async () => {
    const [name = ''] = readdirSync(join(data, 'logs'))
    const text = await dump('--records', join(data, 'logs', name, '00000000000000000000.log'))
    const lines = text.trimEnd().split('\n')
    assert.deepEqual(
      lines.map((line) => JSON.parse(line) as unknown),
      ['hello', 'world'].map((value, offset) => {
        return { topic: 'greetings', partition: 3, offset, timestamp: 5, key: null, value }
      }),
    )
  })

  test('prints the checkpoint and journal of a data directory', async () => {
    const text = await dump(`${data}/`)
    assert.match(text, /checkpoint\n.*next LSN \d+/)
    assert.match(text, /log t-0 .*offsets 0\.\.2\n/)
    assert.match(text, /\.journal\n.*generation/)
    assert.match(text, /create log \d+ {2}t-0 in greetings-3/)
  })

  test('reports corruption', async () => {
    const [name = ''] = readdirSync(join(data, 'logs'))
    const bytes = readFileSync(join(data, 'logs', name, '00000000000000000000.log'))
    bytes[bytes.length - 1]! ^= 1
    writeFileSync(join(folder, '00000000000000000000.log'), bytes)
    assert.match(await dump('00000000000000000000.log'), /offsets 1\.\.1 .* WRONG\n/)
    writeFileSync(join(folder, '00000000000000000000.log'), bytes.subarray(0, -1))
    assert.match(await dump('00000000000000000000.log'), /bytes that are no whole batch\n$/)
    writeFileSync(join(folder, 'checkpoint'), 'nonsense')
    await assert.rejects(dump('checkpoint'), Failure)
  })

  test('rejects paths that it cannot dump', async () => {
    await assert.rejects(dump('missing'), /missing does not exist/)
    await assert.rejects(dump(join(data, 'logs')), /holds no segment/)
    await assert.rejects(dump(join(data, 'chronik.json')), /unrecognized file name/)
  })
})

test('markers and aborted transactions are shown', async () => {
  const marker = { producerId: 7, producerEpoch: 2, committed: false, coordinatorEpoch: 3 }
  writeFileSync(join(folder, '0.log'), buildMarker(marker, 5))
  assert.match(await dump('0.log'), /producer 7\/2 .* ABORT marker {2}coordinator epoch 3\n$/)
  assert.match(await dump('--records', '0.log'), /"offset":0,.*"marker":"abort","producerId":7/)
  const options = { producer: { producerId: 7, producerEpoch: 2, baseSequence: 0 }, transactional: true }
  writeFileSync(join(folder, '0.log'), buildBatch([{ key: null, value: null, timestampMs: 5 }], options))
  assert.equal(JSON.parse(await dump('--records', '0.log')).producerId, 7)
  const entry = Buffer.alloc(34)
  for (const [i, value] of [7n, 10n, 12n, 13n].entries()) entry.writeBigInt64BE(value, 2 + 8 * i)
  writeFileSync(join(folder, '0.txnindex'), entry)
  assert.match(await dump('0.txnindex'), /producer 7 {2}offsets 10\.\.12 {2}last stable offset 13/)
})
