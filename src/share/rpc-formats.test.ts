// The fixture never changes. `CHRONIK_WRITE_FIXTURE=share-rpc node --test` of this file wrote it.

import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { decodeVersioned, encodeVersioned, type MessageFormat } from '../protocol/message.ts'
import { leaderCallRequest, leaderCallResponse } from './leader-calls.ts'
import { StateCommandKind, stateCallRequest, stateCallResponse } from './state/state-commands.ts'

const FIXTURE = join(import.meta.dirname, 'fixtures', 'share-rpc-v0.json')
const partition = { topicId: 'AAECAwQFBgcICQoLDA0ODw', partition: 3 }
const id = { groupId: 'workers', ...partition }
const state = {
  ...{ stateEpoch: 4, leaderEpoch: 5, startOffset: 10, createTimestamp: 1_700_000_000_000 },
  stateBatches: [
    { firstOffset: 11, lastOffset: 12, deliveryState: 3, deliveryCount: 2, retryAtMs: 77 },
  ],
  totals: { redelivered: 9, archived: 2, deadLettered: 1 },
}

function sample<Value extends Input, Input>(
  format: MessageFormat<Value, Input>,
  value: NoInfer<Value>,
) {
  const hex = Buffer.from(encodeVersioned(format, 0, value)).toString('hex')
  return {
    value,
    hex,
    decode: (bytes: Uint8Array): unknown => decodeVersioned(format, bytes).value,
  }
}

test('the RPCs of level 10 are read and written as they were', () => {
  const eraStarts = [{ era: 1, startOffset: 8 }]
  const samples = [
    sample(stateCallRequest, {
      commands: Object.values(StateCommandKind).map((kind) => ({
        kind,
        shard: 6,
        ...id,
        ...state,
        eraStarts,
      })),
    }),
    sample(stateCallResponse, {
      results: [
        {
          errorCode: 15,
          states: [{ ...partition, ...state, deliveryCompleteCount: 7, archivingCount: 2 }],
        },
      ],
    }),
    sample(leaderCallRequest, {
      appends: [{ ...partition, batch: Uint8Array.of(1, 2, 3) }],
      describes: [{ ...id, startOffset: 10 }],
      resumes: [id],
    }),
    sample(leaderCallResponse, {
      appended: [{ errorCode: 10, errorMessage: 'too large' }],
      described: [
        { logStartOffset: 1, endOffset: 20, skipped: 2, inFlight: 3, deadLetterError: 'missing' },
      ],
    }),
  ]
  const written = samples.map(({ hex }) => hex)
  if (process.env['CHRONIK_WRITE_FIXTURE'] === 'share-rpc') {
    writeFileSync(FIXTURE, `${JSON.stringify(written, null, 2)}\n`, { flag: 'wx' })
  }
  const fixture = JSON.parse(readFileSync(FIXTURE, 'utf8')) as string[]
  assert.deepEqual(written, fixture)
  for (const [i, { value, decode }] of samples.entries()) {
    assert.deepEqual(decode(Buffer.from(fixture[i]!, 'hex')), value)
  }
})
