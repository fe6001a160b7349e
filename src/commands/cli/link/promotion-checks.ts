// What `chronik link promote` checks and copies besides records and group offsets: the topics that belong together, and
// the last changes of the metadata.

import { Failure, usageError } from '#foundation/base/failure.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { findGroupsOnlyInDestination } from '#side-processes/link/inspect/left-behind.ts'
import { findUnselectedStreamsTopics } from '#side-processes/link/inspect/streams-topics.ts'
import { skippedMessage } from '#side-processes/link/link-problems.ts'
import { readLinkStates } from '#side-processes/link/link-state.ts'
import { isExpectedLinkError, type PromotionObstacle } from '#side-processes/link/link-types.ts'
import type { LinkScope } from '#side-processes/link/metadata/scope.ts'
import { readLinkState } from '#side-processes/link/metadata/state-topic.ts'
import { type LinkMetadataKind, metadataKindsToSync, metadataSyncFailure, syncLinkMetadata } from './metadata.ts'
import {
  isDataKindCopied,
  type LinkCliContext,
  type LinkCommandOptions,
  type LinkDataKind,
  type SelectedLinkScope,
} from './options.ts'
import {
  formatLinkNotices,
  formatNameList,
  groupLinkProblems,
  type LinkNotice,
  linkNoticesWithSeverity,
  linkNoticeWithoutTopic,
} from './report.ts'
import { isRegistryInImportMode } from './schemas.ts'

export const NOTHING = 'nothing was promoted'

const STATE_KINDS = {
  acls: 'acl',
  revocations: 'revocation',
  quotas: 'quota',
  'group-configs': 'group-config',
  'queue-configs': 'topic-config',
} as const

/** The topics that the selected ones need, or that need a selected companion. */
export async function findUnselectedTopics(
  options: LinkCommandOptions,
  scope: SelectedLinkScope,
  { linked, promoted }: Readonly<Record<'linked' | 'promoted', readonly string[]>>,
): Promise<PromotionObstacle[]> {
  const { topicSelection, includesTopic } = scope
  const staying = new Set(linked.filter((name) => !includesTopic(name)))
  const shared = linked.filter(includesTopic).flatMap((topic) => {
    const owners = topicSelection.ownersOfAdded(topic).filter((owner) => staying.has(owner))
    return owners.length === 0
      ? []
      : { topic, message: `it also serves ${formatNameList(owners)}, which would stay linked` }
  })
  const streams = isDataKindCopied(options, 'groups') ? await findUnselectedStreamsTopics(scope, promoted) : []
  return [...topicSelection.hidden, ...shared, ...streams].map((problem) => ({
    kind: 'not-selected',
    partition: null,
    ...problem,
  }))
}

/** Only the operator knows whether a group has moved, or a trial has used its id. Throws Failure. */
export function refuseGroupsAhead(groupsAhead: readonly string[], moved: readonly string[]): void {
  const unexplained = moved.includes('*') ? [] : groupsAhead.filter((group) => !moved.includes(group))
  if (unexplained.length === 0) return
  throw new Failure(
    `${NOTHING}, because these groups have read further here than in the source, and would skip those records: ` +
      `${escapeControlCharacters(formatNameList(unexplained))}. If a test has used a group's id, delete the group ` +
      'here, and repeat this command. If its application has moved here, add --moved-group NAME.',
  )
}

export async function leftoverOffsetWarnings(options: LinkCommandOptions, scope: LinkScope): Promise<string[]> {
  try {
    const groups = isDataKindCopied(options, 'groups') ? await findGroupsOnlyInDestination(scope) : []
    if (groups.length === 0) return []
    return [
      'these groups resume at offsets that the source does not have; ' +
        `if they were deleted there, delete them here too: ${formatNameList(groups)}`,
    ]
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    return [`groups may have offsets here that the source has deleted; they could not be compared: ${error.message}`]
  }
}

/**
 * Syncs the kinds of metadata in `parts`, and only compares the other kinds. Throws Failure if anything of `parts` is
 * missing. Returns warnings about the other differences from the source.
 */
export async function copyMetadata(
  context: LinkCliContext,
  options: LinkCommandOptions,
  scope: LinkScope,
  { parts, dryRun }: { readonly parts: readonly LinkMetadataKind[]; readonly dryRun: boolean },
): Promise<LinkNotice[]> {
  const found: LinkProblem[] = []
  const remarks = (options.skip ?? []).map((part) => linkNoticeWithoutTopic(`${part} were not copied (--skip ${part})`))
  for (const part of metadataKindsToSync(options)) {
    const isCopied = parts.includes(part)
    try {
      const round = { part, dryRun: dryRun || !isCopied, namesPending: !isCopied }
      const { problems, refusal } = await syncLinkMetadata(context, options, scope, round)
      const errors = linkNoticesWithSeverity(groupLinkProblems(problems), 'error')
      const reason = errors.length > 0 ? `\n${formatLinkNotices('Problems', errors)}` : refusal
      if (isCopied && reason !== undefined) throw metadataSyncFailure(part, reason)
      found.push(...problems)
    } catch (error) {
      if (isCopied || !(error instanceof Failure)) throw error
      remarks.push(linkNoticeWithoutTopic(error.message))
    }
  }
  const all = groupLinkProblems(found)
  return [...linkNoticesWithSeverity(all, 'error'), ...linkNoticesWithSeverity(all, 'warning'), ...remarks]
}

/** Returns whether `link start` was given --skip for a part, as its stored reports say. */
export async function skippedByLink({
  destination,
  sourceClusterId,
}: LinkScope): Promise<(part: LinkDataKind) => boolean> {
  const { reports } = await readLinkStates(destination, { includePartitions: false })
  const messages = new Set(
    reports
      .filter((report) => report.sourceClusterId === sourceClusterId)
      .flatMap(({ problems }) => problems.map(({ message }) => message)),
  )
  return (part) => messages.has(skippedMessage(`--skip ${part}`))
}

/** Returns the kinds of metadata that the promotion syncs. The user need not repeat the link's --skip. */
export async function followedParts(
  options: LinkCommandOptions,
  scope: LinkScope,
  skipped: (part: LinkDataKind) => boolean,
): Promise<LinkMetadataKind[]> {
  if (
    options.fromRegistry === undefined &&
    isDataKindCopied(options, 'schemas') &&
    (await isRegistryInImportMode(scope))
  ) {
    throw usageError(
      `${NOTHING}: the link copies schemas, so give --from-registry to copy the last ones, or --skip schemas`,
    )
  }
  const parts: LinkMetadataKind[] = []
  for (const part of metadataKindsToSync(options)) {
    // The report may be that of another link of this source, so what has been copied is followed in any case.
    if (part === 'schemas' || !skipped(part) || !(await readLinkState(scope, STATE_KINDS[part])).isEmpty)
      parts.push(part)
  }
  return parts
}
