// The reports of link processes in the metadata. `verify/sim/features/link` covers the other link changes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LINK_REPORTS_MAX, LINK_REPORT_LENGTH_MAX } from '#foundation/base/features/link-report.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { LinkAction } from '#foundation/protocol/messages/link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { decideAlterLinks, type LinkChange } from './alter-links.ts'
import { applyRecord, EMPTY_METADATA } from './metadata/metadata-state.ts'

function emptyController() {
  let state = EMPTY_METADATA
  return {
    selections: (): string[] => Array.from(state.linkReports.values(), ({ selection }) => selection).toSorted(),
    report(sourceClusterId: string, selection: string, nowMs: number, message = ''): number {
      const change: LinkChange = {
        action: LinkAction.reportProblems,
        name: '',
        topicId: ZERO_UUID,
        generation: 0,
        sequence: 0,
        sourceClusterId,
        sourceTopicId: ZERO_UUID,
        partitionCount: 0,
        replicationFactor: -1,
        configs: [],
        leaseMs: 1_000,
        lagMs: -1,
        partitions: [],
        report: { selection, problems: [{ kind: 'acl', severity: 'error', message, names: [], count: 0 }] },
      }
      const context = { nowMs } as Parameters<typeof decideAlterLinks>[2]
      const { changes, response } = decideAlterLinks(state, [change], context)
      state = changes.reduce(applyRecord, state)
      return response[0]!.errorCode
    },
  }
}

test('a report is rejected above its size limit', () => {
  const controller = emptyController()
  assert.equal(controller.report('east', 'a', 0, 'm'.repeat(LINK_REPORT_LENGTH_MAX)), ErrorCode.INVALID_REQUEST)
  assert.deepEqual(controller.selections(), [])
})

test("a report removes its source's expired reports, and the oldest one above the limit", () => {
  const controller = emptyController()
  controller.report('east', 'expired', 0)
  controller.report('west', 'other source', 0)
  controller.report('east', 'live', 900)
  for (const nowMs of [1_100, 1_200]) controller.report('east', 'new', nowMs)
  assert.deepEqual(controller.selections(), ['live', 'new', 'other source'])
  for (let i = 2; i < LINK_REPORTS_MAX; i++) controller.report(`source ${i}`, 'many', 1_300)
  assert.equal(controller.selections().length, LINK_REPORTS_MAX)
  assert.ok(!controller.selections().includes('other source'))
})
