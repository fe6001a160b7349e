// Tests that --format templates print literal text and the parts of a record.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import * as fc from 'fast-check'
import { asOffset } from '#foundation/base/brand.ts'
import type { ConsumedRecord } from '#clients/client/consumer/consumer.ts'
import { OutputLines } from './output-lines.ts'
import { parseTemplate, printRecordTemplate } from './record-template.ts'

const record: ConsumedRecord = {
  topic: 'orders',
  partition: 3,
  offset: asOffset(17),
  timestampMs: 1_769_860_800_000,
  key: null,
  value: Uint8Array.of(0xff, 0x41),
  headers: [
    { key: Buffer.from('a'), value: Uint8Array.of(0x04, 0xd2) },
    { key: Buffer.from('b'), value: null },
  ],
}

function rendered(format: string, printed: Parameters<typeof printRecordTemplate>[1]): Buffer {
  const output = new OutputLines()
  printRecordTemplate(output, printed, parseTemplate(format))
  return Buffer.from(output.bytes)
}

const print = (format: string): string => rendered(format, record).toString('latin1')

test('every part of a record has a placeholder', () => {
  assert.equal(print('%t %p %o %T [%k] %K %V %h'), 'orders 3 17 1769860800000 [] -1 2 a=\x04\xd2,b=NULL')
  assert.equal(print(String.raw`%v|%s\\n\n\t\x00%%`), '\xffA|\xffA\\n\n\t\0%')
  assert.match(print('%d'), /^2026-01-31 \d\d:\d\d:00 [+-]\d\d:\d\d$/)
  assert.equal((JSON.parse(print('%j')) as { offset: number }).offset, 17)
  for (const wrong of ['%x', '100%', String.raw`\q`, 'a\\']) {
    assert.throws(() => parseTemplate(wrong), /--format: unknown .*; use/, wrong)
  }
})

test('literal text is printed unchanged', async () => {
  await fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const escaped = text.replaceAll('\\', '\\\\').replaceAll('%', '%%')
      assert.equal(rendered(escaped, record).toString(), text)
    }),
  )
})
