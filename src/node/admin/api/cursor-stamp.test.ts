// Tests that a stamped cursor is still a list of offsets to those who know no stamps, and that its size is bounded.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogHistory } from '#clients/client/reader/log-history.ts'
import { JsonWriter } from '#foundation/base/text/json-writer.ts'
import { CursorFormat, type CursorStamp, cursorText, CursorWriter, parseCursor } from './cursor-stamp.ts'
import { partitionOffsetsField } from './operations/records.ts'
import { offsetsText, parseOffsets } from './record-pages.ts'

const afterLoss = (epoch: number, startOffset: number): LogHistory =>
  new LogHistory([{ firstEpoch: epoch, lastEpoch: epoch + 2, startOffset }, ...LogHistory.INTACT.eras])

function cursorOf(histories: readonly LogHistory[], referenceEpoch = 0) {
  const offsets = new Map(histories.map((_, partition) => [partition, 1_000_000 + partition]))
  const identity = { cluster: 2 ** 32 - 1, topic: 7 }
  const stamp: CursorStamp = {
    ...identity,
    scope: 'topic',
    isAhead: false,
    referenceEpoch,
    histories: new Map(histories.entries()),
  }
  return { offsets, stamp, text: cursorText('orders', offsets, stamp) }
}

test('a stamp survives the round trip, in the syntax that version 0.7.0 accepts and understands', () => {
  const { offsets, stamp, text } = cursorOf(
    [LogHistory.INTACT, afterLoss(10_100_005, 0), afterLoss(11_200_000, 2 ** 49)],
    10_100_007,
  )
  assert.deepEqual(parseCursor('orders', text), { offsets, stamp, isAltered: false })
  assert.equal(parseCursor('orders', cursorOf([LogHistory.INTACT], -1).text).stamp?.referenceEpoch, -1)
  assert.ok(partitionOffsetsField().safeParse(text).success)
  assert.deepEqual(parseOffsets(text), offsets)
  assert.ok(text.startsWith(`${offsetsText(offsets)},`), 'the first pair of each partition is its offset too')
})

test('the first format of a stamp stays readable', () => {
  const { offsets, stamp } = cursorOf([LogHistory.INTACT, afterLoss(10_100_005, 20)])
  const text = '0:1000000,1:1000001,0:274955829772287,0:562812514468080,0:352668528830580,0:325802075947008,0:1000000'
  assert.deepEqual(parseCursor('orders', text), { offsets, stamp, isAltered: false })
})

test('a cursor that moves in place has the text of one that is encoded again, also when its offsets get longer', () => {
  const { offsets, stamp } = cursorOf([LogHistory.INTACT, afterLoss(10_100_005, 20), LogHistory.INTACT])
  const [writer, out] = [new CursorWriter(new CursorFormat('orders', offsets.keys(), stamp), offsets), new JsonWriter()]
  for (const [i, offset] of [1_000_005, 9_999_999, 9_999_999, 10_000_000, 2 ** 49, 0, 10_000_001].entries()) {
    offsets.set(i % 3, offset)
    writer.move(i % 3, offset)
    writer.write(out)
    assert.equal(out.take().toString(), cursorText('orders', offsets, stamp))
  }
})

test('a plain or edited cursor has no stamp', () => {
  const { text } = cursorOf([LogHistory.INTACT, LogHistory.INTACT])
  const edited = [text.replace('1:1000001', '1:5'), text.replace('1:1000001,', ''), `${text},2:0`, `${text},1:3`]
  for (const other of ['0:5', '0:5,0:7', '0:1,0:2,0:3,0:4', ...edited]) {
    assert.deepEqual(
      parseCursor('orders', other),
      { offsets: parseOffsets(other), stamp: undefined, isAltered: edited.includes(other) },
      other,
    )
  }
  assert.equal(parseCursor('payments', text).stamp, undefined)
})

test('a stamp adds under 50 characters to an intact topic, and a few percent after thousands of losses', () => {
  const extraOf = ({ offsets, text }: ReturnType<typeof cursorOf>): number => text.length - offsetsText(offsets).length
  assert.ok(extraOf(cursorOf(Array.from({ length: 10_000 }, () => LogHistory.INTACT))) < 50)
  const epochOf = (i: number): number => 10_100_000 + (i % 17)
  const lost = cursorOf(
    Array.from({ length: 10_000 }, (_, i) => (i % 3 === 0 ? afterLoss(epochOf(i), i) : LogHistory.INTACT)),
  )
  assert.ok(extraOf(lost) < lost.text.length * 0.03, `${extraOf(lost)} of ${lost.text.length} characters`)
  for (const [i, history] of parseCursor('orders', lost.text).stamp!.histories) {
    assert.deepEqual(
      [history.covers(epochOf(i)), history.covers(5), history.covers(11_100_000)],
      [i % 3 === 0, i % 3 !== 0, false],
    )
  }
})
