import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type EarlierMembersRecord, UNKNOWN_ERA } from './earlier-members-records.ts'
import { decodeOffsetsTopicRecord, encodeOffsetsTopicRecord } from './stored-groups.ts'

const cohorts = [
  { era: UNKNOWN_ERA, notedAtMs: 7, members: [-2, 3], topics: null },
  { era: 10, notedAtMs: 8, members: [3], topics: [4] },
]

test('the records of earlier members of feature level 31 are unchanged', () => {
  const fixtures: readonly [EarlierMembersRecord, string, string | null][] = [
    [
      { type: 'cohorts', group: 'g', cohorts },
      '2710000167',
      '000003ffffffff000000000000000703fffffffe000000030000' + '0000000a0000000000000008020000000302000000040000',
    ],
    [{ type: 'cohorts', group: 'g', cohorts: null }, '2710000167', null],
    [{ type: 'noted-eras', noted: { clusterEra: 11, logEra: 1 } }, '2711', '00000000000b0000000100'],
  ]
  const hexOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
  for (const [record, key, value] of fixtures) {
    const encoded = encodeOffsetsTopicRecord(record)
    assert.deepEqual([hexOf(encoded.key), hexOf(encoded.value)], [key, value])
    assert.deepEqual(decodeOffsetsTopicRecord(encoded), record)
  }
})
