// Decides the leaders' reports of committed configurations.

import type { LogId } from '../../base/brand.ts'
import type { Decision } from '../../replicated-log/state-machine.ts'
import { type CommandResult, DONE, failed } from '../commands.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import type { ConfigurationReport } from './commands.ts'
import { groupOf, reassignmentLevelError, votersRecords } from './groups.ts'
import type { GroupMembership } from './membership.ts'
import { stepIdOf, withReport } from './transitions.ts'

export function decideReports(
  image: MetadataImage,
  reports: readonly ConfigurationReport[],
  { era }: { readonly era: number },
): Decision<MetadataRecord, CommandResult[]> {
  const refusal = reassignmentLevelError(image)
  if (refusal !== undefined) return { changes: [], response: reports.map(() => refusal) }
  const changed = new Map<LogId, GroupMembership>()
  const response = reports.map((report) => {
    if (report.voters.length === 0) return failed('INVALID_REQUEST', 'A group must have voters.')
    const group = changed.get(report.logId) ?? groupOf(image, report.logId)
    if (group === undefined) return DONE
    const next = withReport(group, report, stepIdOf(image, era))
    if (next !== group) changed.set(report.logId, next)
    return DONE
  })
  return { changes: votersRecords(changed), response }
}
