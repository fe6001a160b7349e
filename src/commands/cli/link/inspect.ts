// The read-only commands for a cluster link, which copies topics from another cluster. `check` is a dry run, `status`
// shows lag and problems, and `verify` compares the records of both clusters. A promotion ends a topic's link and makes
// it writable. A link's process regularly stores a report of its problems in the destination, where `status` reads it.

import { Failure } from '#foundation/base/failure.ts'
import { currentLinkProblems, linkSourcesWithoutReport } from '#foundation/base/features/link-report.ts'
import { type LinkState, linkStatusOf } from '#foundation/base/features/link-status.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { LinkCheck, findUserMismatchWarnings } from '#side-processes/link/inspect/check.ts'
import { verifyLink } from '#side-processes/link/inspect/verify.ts'
import { readLinkStates } from '#side-processes/link/link-state.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { leftoverUsersProblem, metadataKindsToSync, metadataSyncFailure, syncLinkMetadata } from './metadata.ts'
import {
  isDataKindCopied,
  type LinkCommandOptions,
  type LinkCliContext,
  type LinkDataKind,
  topicPatternsOf,
  unmatchedPatternWarnings,
  unmatchedTopicPatternWarnings,
  warnOfUnmatchedPatterns,
  withBothClusters,
  withDestinationCluster,
} from './options.ts'
import {
  linkNoticeWithoutTopic,
  groupLinkProblems,
  lagText,
  printLinkResult,
  topicProblemNotices,
  linkNoticesWithSeverity,
  formatLinkNotices,
  unknownLinkStatusWarning,
  sumOf,
  formatTopicPartitionCounts,
} from './report.ts'
import { uncopiedRegistryProblem } from './schemas.ts'

const NOUNS: readonly (readonly [LinkDataKind, string])[] = [
  ['groups', 'group'],
  ['acls', 'ACL'],
  ['quotas', 'quota'],
  ['schemas', 'schema version'],
]

export function linkCheckAction(context: LinkCliContext, options: LinkCommandOptions): Promise<void> {
  return withBothClusters(context, options, async (scope) => {
    const checker = new LinkCheck(scope)
    const topics = await checker.topics()
    for (const text of await unmatchedTopicPatternWarnings(options, 'topic', scope.source)) checker.problem(text)
    for (const text of await unmatchedTopicPatternWarnings(options, 'exclude', scope.source)) checker.warn(text)
    const groups = isDataKindCopied(options, 'groups') ? await checker.groups() : null
    // Cuts are the consistent sets of committed transactions that let a failover keep each transaction whole.
    if (groups !== null) await checker.cuts()
    const counts: Partial<Record<LinkDataKind, number | null>> = { groups, acls: null, quotas: null, schemas: null }
    for (const part of metadataKindsToSync(options)) {
      try {
        const { count, problems, refusal } = await syncLinkMetadata(context, options, scope, { part, dryRun: true })
        counts[part] = count
        if (part === 'acls' && refusal !== undefined) checker.problem(metadataSyncFailure(part, refusal).message)
        for (const { message } of linkNoticesWithSeverity(groupLinkProblems(problems), 'error'))
          checker.problem(message)
        for (const { message } of linkNoticesWithSeverity(groupLinkProblems(problems), 'warning')) checker.warn(message)
      } catch (error) {
        if (!(error instanceof Failure) || error.exitCode === 2) throw error
        checker.problem(error.message)
      }
    }
    // In a link back into a former source, leftover users are those that the new source may have deleted since.
    const leftover = await leftoverUsersProblem(options, scope)
    if (leftover !== undefined) checker.problem(leftover)
    for (const warning of await findUserMismatchWarnings(scope)) checker.warn(warning)
    const registry = await uncopiedRegistryProblem(options, scope)
    if (registry !== undefined) checker.problem(registry)
    const { findings } = checker
    const { problem: problems = [], warning: warnings = [] } = Object.groupBy(findings, ({ severity }) => severity)
    const size = topics.some(({ bytes }) => bytes === null)
      ? ''
      : ` (${bytesText(sumOf(topics, ({ bytes }) => bytes))} per replica)`
    const amounts = [
      formatTopicPartitionCounts(topics),
      `up to ${plural(
        sumOf(topics, ({ records }) => records),
        'record',
      )}${size}`,
      ...NOUNS.flatMap(([part, noun]) => (typeof counts[part] === 'number' ? plural(counts[part], noun) : [])),
    ]
    const { sourceClusterId } = scope
    await printLinkResult(
      context,
      options,
      { ok: problems.length === 0, sourceClusterId, topics, ...counts, findings },
      [
        textTable(
          ['topic', 'partitions', 'records', 'size'],
          topics.map(({ topic, partitions, records, bytes }) => [
            topic,
            partitions,
            records,
            bytes === null ? '-' : bytesText(bytes),
          ]),
        ),
        `To copy from cluster ${sourceClusterId}: ${amounts.join(', ')}.`,
        formatLinkNotices('Warnings', warnings),
        formatLinkNotices('Problems', problems) || 'No problems. Run "chronik link start" with the same options.',
      ],
    )
    if (problems.length > 0) throw new Failure(`the check found ${plural(problems.length, 'problem')}`)
  })
}

const ADVICE: Readonly<Partial<Record<LinkState, string>>> = {
  inactive:
    'No link process copies the inactive topics, so their lag and problems are the last ones known. Run "chronik link start".',
  promoting: 'A promotion is running or was interrupted. If this state lasts, repeat that command.',
}

export function linkStatusAction(context: LinkCliContext, options: LinkCommandOptions): Promise<void> {
  const { isMatched, isExcluded } = topicPatternsOf(options)
  return withDestinationCluster(context, options, async (destination) => {
    const { topics: all, reports } = await readLinkStates(destination)
    const links = all.filter(({ name }) => isMatched(name) && !isExcluded(name))
    const problems = currentLinkProblems(reports, all, context.env.clock.nowMs())
    const unreported = linkSourcesWithoutReport(links.filter(isLinked), reports)
    for (const option of ['topic', 'exclude'] as const)
      for (const text of unmatchedPatternWarnings(options, option, all, 'linked topic')) context.say(`warning: ${text}`)
    const topics = links.map((link) => linkStatusOf(link, context.env.clock.nowMs()))
    const rows = topics.map(({ topic, state, partitions, lagRecords, lagSeconds, sourceClusterId }) => [
      topic,
      state,
      partitions,
      lagRecords ?? '-',
      lagSeconds === null ? '-' : lagText(lagSeconds),
      sourceClusterId,
    ])
    await printLinkResult(context, options, { topics, problems, unreportedSources: unreported }, [
      rows.length === 0
        ? 'No linked topics.'
        : textTable(['topic', 'state', 'partitions', 'lag (records)', 'lag (time)', 'source'], rows),
      formatLinkNotices('Problems', [...topicProblemNotices(topics), ...linkNoticesWithSeverity(problems, 'error')]),
      formatLinkNotices('Warnings', [
        ...linkNoticesWithSeverity(problems, 'warning'),
        ...unreported.map((id) => linkNoticeWithoutTopic(unknownLinkStatusWarning(id))),
      ]),
      ...new Set(topics.map(({ state }) => ADVICE[state] ?? '')),
    ])
  })
}

export function linkVerifyAction(context: LinkCliContext, options: LinkCommandOptions): Promise<void> {
  return withBothClusters(context, options, async (scope) => {
    await warnOfUnmatchedPatterns(context, options, scope.source)
    const topics = await verifyLink(scope, (done, total) => context.progress?.(`${done} of ${total} partitions`))
    context.progress?.('')
    if (topics.length === 0) throw new Failure('no topic matches, so nothing was compared')
    const differences = topics.flatMap(({ topic, differences: all }) =>
      all.map((partition) => ({ topic, ...partition })),
    )
    const notCompared = sumOf(topics, (topic) => topic.notCompared)
    const rows = topics.map((topic) => [
      topic.topic,
      topic.equalRecords,
      topic.notCompared,
      topic.differences.length > 0 ? 'differs' : topic.notCompared > 0 ? 'equal so far' : 'equal',
    ])
    await printLinkResult(context, options, { ok: differences.length === 0, topics }, [
      textTable(['topic', 'equal records', 'not compared', 'result'], rows),
      formatLinkNotices('Differences', differences),
      notCompared === 0
        ? ''
        : `Not compared: ${plural(notCompared, 'offset')} beyond the end of the copy or behind an open transaction.`,
    ])
    if (differences.length > 0) throw new Failure(`found ${plural(differences.length, 'difference')}`)
  })
}
