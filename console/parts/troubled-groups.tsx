// The overview's list of groups that do not keep up or may lose records.

import {
  explainVerdict,
  type GroupVerdict,
  needsAttention,
  severityOf,
} from '#foundation/base/features/group-progress.ts'
import { fetchAllGroups } from '../live/all-groups.ts'
import { href } from '../live/route.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { pluralize } from '../words/format.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { ProblemMark } from './group-progress.tsx'
import { ClientSuppliedName } from './name.tsx'
import { Panel } from './page.tsx'
import { UnknownNotice, WarningBanner } from './state.tsx'

const REFRESH_MS = 15_000
const GROUPS_MAX = 5

/** Stuck groups come first: what another group has missed is over, and they are getting worse. */
const urgencyOf = ({ status }: GroupVerdict): number =>
  status === 'stuck' ? severityOf('missed') + 1 : severityOf(status)

export function TroubledGroups() {
  const { data, error } = useApiQuery('groups', fetchAllGroups, REFRESH_MS)
  if (error !== undefined) return <UnknownNotice what="the status of the groups" error={error} />
  if (data === undefined) return null
  const groups = data.groups
    .filter(needsAttention)
    .toSorted((a, b) => urgencyOf(b) - urgencyOf(a) || (b.lagSeconds ?? 0) - (a.lagSeconds ?? 0))
  const title = `${pluralize(groups.length, 'group')} ${groups.length === 1 ? 'needs' : 'need'} attention`
  return (
    <>
      {!data.complete && (
        <WarningBanner>The status of some groups is unknown: their coordinator is unavailable.</WarningBanner>
      )}
      {groups.length > 0 && (
        <div class="attention">
          <Panel title={title} note={<a href={href(['groups'])}>All groups</a>}>
            {groups.slice(0, GROUPS_MAX).map((group) => (
              <p key={group.id}>
                <ProblemMark verdict={group} />{' '}
                <a href={href(['groups', group.id])}>
                  <ClientSuppliedName text={group.id} />
                </a>
                : {escapeInvisibleCharacters(explainVerdict(group))}.
              </p>
            ))}
          </Panel>
        </div>
      )}
    </>
  )
}
