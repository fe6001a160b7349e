// Pins the wire format of the link APIs at feature level 14. Kafka has no classes to compare with, and a link is upgraded separately
// from the nodes.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import type { AnyApi } from '../message.ts'
import { alterLinksApi, commitLinkedOffsets, describeLinksApi, LinkAction, writeLinkedApi } from './link.ts'

const APIS: readonly AnyApi[] = [describeLinksApi, alterLinksApi, writeLinkedApi, commitLinkedOffsets]

/** Whether a field is one of the tagged fields added after feature level 14 and still has its default value. */
const isAbsentReport = (name: string, field: unknown): boolean =>
  (name === 'shareState' && (field as { endOffset: number }).endOffset === 0) ||
  (name === 'report' && field === null) ||
  (['reports', 'commits'].includes(name) && JSON.stringify(field) === '[]')

test('the keys and the wire format of the link APIs do not change', () => {
  const text = readFileSync(new URL('fixtures/link-v0.json', import.meta.url), 'utf8')
  const fixtures = JSON.parse(text) as Record<string, [base64: string, value: unknown]>
  for (const api of APIS) {
    for (const kind of ['request', 'response'] as const) {
      const [base64, value] = fixtures[`${api.key} ${kind}`]!
      const decoded = api[kind].decode(Buffer.from(base64, 'base64'), 0)
      const withoutReports = JSON.stringify(decoded, (name, field: unknown) =>
        isAbsentReport(name, field) ? undefined : field,
      )
      assert.deepEqual(JSON.parse(withoutReports), JSON.parse(JSON.stringify(value)))
    }
  }
})

test("a share group's state keeps its place in CommitLinkedOffsets", () => {
  const position = `${'00'.repeat(16)}${'00000001'.repeat(2)}000000000000000300`
  const { offsets } = commitLinkedOffsets.request.decode(
    Buffer.from(`02670102${position}01000b000000000000000902070000`, 'hex'),
    0,
  )
  assert.deepEqual([offsets[0]?.offset, offsets[0]?.shareState.endOffset, offsets[0]?.shareState.data[0]], [3, 9, 7])
})

test('the numbers of the link actions do not change', () => {
  assert.deepEqual(LinkAction, {
    create: 0,
    claim: 1,
    update: 2,
    report: 3,
    beginPromotion: 4,
    finishPromotion: 5,
    endCopy: 6,
    reportProblems: 7,
  })
})
