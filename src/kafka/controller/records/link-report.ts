// The metadata record with a cluster link's problem report. It replaces the earlier report for the same source cluster
// and topic selection. The report lists what the link could not copy. The next report is due within `leaseMs`.

import { assert } from '#foundation/base/assert.ts'
import { LINK_REPORTS_MAX, linkReportKey } from '#foundation/base/features/link-report.ts'
import { LINK_REPORT_FIELDS } from '#foundation/protocol/messages/link.ts'
import { bool, field } from '#foundation/protocol/schema.ts'
import { defineRecord, recordFormat } from './definition.ts'

export const linkReport = defineRecord({
  id: 41,
  form: recordFormat('LinkReportRecord', [...LINK_REPORT_FIELDS, field('isRemoved', bool)]),
  apply: (state, { sourceClusterId, selection, reportedAtMs, leaseMs, problems, isRemoved }) => {
    const report = { sourceClusterId, selection, reportedAtMs, leaseMs, problems }
    const key = linkReportKey(report)
    const linkReports = isRemoved ? state.linkReports.without(key) : state.linkReports.with(key, report)
    assert(linkReports.size <= LINK_REPORTS_MAX, 'too many link reports')
    return { ...state, linkReports }
  },
  snapshot: {
    ofCluster: ({ linkReports }) =>
      [...linkReports.keys()].toSorted().map((key) => ({ ...linkReports.get(key)!, isRemoved: false })),
  },
  changes: 'nothing',
})
