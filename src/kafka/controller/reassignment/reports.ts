// Records the voter sets that Raft leaders report as committed, which is how the controller learns that a step of a
// reassignment is done. `era` rises each time that an operator lets the metadata log continue without some of its
// committed records. It keeps the ids of steps increasing across such a loss.

import type { LogId } from '#foundation/base/brand.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type CommandResult, COMMAND_OK, commandError } from '../commands.ts'
import type { MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import type { VoterSetReport } from './commands.ts'
import { raftMembershipOf, buildVoterChangeRecords } from './groups.ts'
import type { RaftGroupMembership } from './membership.ts'
import { stepIdOf, withVoterSetReport } from './transitions.ts'

export function decideVoterSetReports(
  image: MetadataImage,
  reports: readonly VoterSetReport[],
  { era }: { readonly era: number },
): CommandDecision<MetadataRecord, CommandResult[]> {
  const changed = new Map<LogId, RaftGroupMembership>()
  const response = reports.map((report) => {
    if (report.voters.length === 0) return commandError('INVALID_REQUEST', 'A group must have voters.')
    const group = changed.get(report.logId) ?? raftMembershipOf(image, report.logId)
    if (group === undefined) return COMMAND_OK
    const next = withVoterSetReport(group, report, stepIdOf(image, era))
    if (next !== group) changed.set(report.logId, next)
    return COMMAND_OK
  })
  return { changes: buildVoterChangeRecords(changed), response }
}
