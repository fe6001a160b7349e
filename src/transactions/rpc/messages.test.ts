// The bytes of the transaction RPCs. Nodes of different versions exchange them, so they never change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeVersioned, encodeVersioned } from '../../protocol/message.ts'
import { type BatchedRpcSpec, INQUIRY_RPC, JOIN_RPC, MARKER_RPC, ORPHAN_CHECK_RPC } from './messages.ts'

interface Fixture<Item, Result> {
  readonly address: readonly [method: number, kind: number]
  /** Each with the bytes of a message that holds it alone, in hex; spaces separate the fields. */
  readonly item: readonly [Item, string]
  readonly result: readonly [Result, string]
}

function check<Item, Result>(
  spec: BatchedRpcSpec<Item, Result>,
  { address, item, result }: NoInfer<Fixture<Item, Result>>,
): void {
  assert.deepEqual([spec.method, spec.kind], address)
  checkMessage(spec.request, item)
  checkMessage(spec.response, result)
}

function checkMessage<Item>(
  format: BatchedRpcSpec<Item, unknown>['request'],
  [item, fields]: readonly [Item, string],
): void {
  const hex = fields.replaceAll(' ', '')
  assert.equal(Buffer.from(encodeVersioned(format, 0, { items: [item] })).toString('hex'), hex)
  assert.deepEqual(decodeVersioned(format, Buffer.from(hex, 'hex')).value, { items: [item] })
}

const inPartition = { producerId: 7, producerEpoch: 3, topic: 'a', partition: 5 }
const position = { coordinatorEpoch: 4, offset: 9 }

test('a join', () => {
  check(JOIN_RPC, {
    address: [14, 0],
    item: [
      { transactionalId: 't', ...inPartition, topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', verifyOnly: true },
      '0000 02 0274 0000000000000007 0003 0261 00000000000000000000000000000001 00000005 01 00 00',
    ],
    result: [{ errorCode: 90, position }, '0000 02 005a 00000004 0000000000000009 00 00 00'],
  })
})

test('an inquiry', () => {
  check(INQUIRY_RPC, {
    address: [14, 1],
    item: [
      { shards: [6], abort: true, transactions: [inPartition] },
      '0000 02 02 00000006 01 02 0000000000000007 0003 0261 00000005 00 00 00',
    ],
    result: [{ errorCode: 16, verdicts: [105] }, '0000 02 0010 02 0069 00 00'],
  })
})

test('a marker', () => {
  check(MARKER_RPC, {
    address: [15, 0],
    item: [
      {
        topicId: 'AAAAAAAAAAAAAAAAAAAAAQ',
        partition: 5,
        leaderEpoch: 6,
        producerId: 7,
        producerEpoch: 3,
        committed: true,
        transactionVersion: 2,
        position,
      },
      '0000 02 00000000000000000000000000000001 00000005 00000006 0000000000000007 0003 01 02 ' +
        '00000004 0000000000000009 00 00 00',
    ],
    result: [52, '0000 02 0034 00'],
  })
})

test('an orphan check', () => {
  check(ORPHAN_CHECK_RPC, { address: [15, 1], item: [3, '0000 02 00000003 00'], result: [true, '0000 02 01 00'] })
})
