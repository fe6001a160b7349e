// The commands that make a cluster link's read-only topics writable. `chronik link promote` first waits until the
// source is idle and fully copied. `chronik link failover` does not contact the source, and reports what may be
// missing. This file confirms the action, and prints the outcome.
//
// The link's process regularly stores a report of its problems, and the next one is due within `leaseMs`.

import type { Command } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { parsePositiveNumber } from '#foundation/base/parse-options.ts'
import {
  isLinkReportLive,
  type LinkReport,
  distinctLinkProblems,
  linkSourcesWithoutReport,
} from '#foundation/base/features/link-report.ts'
import { linkStatusOf } from '#foundation/base/features/link-status.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { findUserMismatchWarnings } from '#side-processes/link/inspect/check.ts'
import { findUncopiedSourceData } from '#side-processes/link/inspect/left-behind.ts'
import {
  isExpectedLinkError,
  type LinkedTopic,
  type PromotionObstacle,
  type PromotionResult,
  PromotionRefused,
  PromotionUnfinished,
} from '#side-processes/link/link-types.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { formatTimeToSecond } from '../backup/backup-copy.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { leftoverUsersProblem, listTopicsByLinkPhase } from './metadata.ts'
import {
  type LinkCommandOptions,
  type LinkCliContext,
  topicPatternsOf,
  warnOfUnmatchedPatterns,
  withBothClusters,
  withDestinationCluster,
} from './options.ts'
import {
  copyMetadata,
  findUnselectedTopics,
  followedParts,
  leftoverOffsetWarnings,
  NOTHING,
  refuseGroupsAhead,
  skippedByLink,
} from './promotion-checks.ts'
import {
  linkNoticeWithoutTopic,
  linkNoticesWithSeverity,
  unknownLinkStatusWarning,
  formatNameList,
  printLinkResult,
  topicProblemNotices,
  type LinkNotice,
  formatLinkNotices,
  sumOf,
} from './report.ts'
import { isRegistryInImportMode, endRegistryImportMode, uncopiedRegistryProblem } from './schemas.ts'
import { linkOptionsOf } from './start.ts'
import { failoverCaution, transactionParagraphs } from './transactions.ts'
import { LinkTopicSelection } from '#side-processes/link/topic-selection.ts'
import { readLinkStates } from '#side-processes/link/link-state.ts'
import { isLinked, reportedLinkLag, LinkPhase } from '#foundation/base/features/topic-link.ts'

export interface SwitchoverOptions extends LinkCommandOptions {
  readonly yes?: boolean
  readonly wait: string
  readonly quietSeconds: string
  readonly movedGroup?: readonly string[]
}

const ADVICE: Readonly<Record<PromotionObstacle['kind'], string>> = {
  written: "Stop the source's producers.",
  'open-transaction': 'Wait until the open transactions commit or time out.',
  consumed: "Stop the source's consumers.",
  behind: 'Wait until "chronik link status" shows no lag.',
  stopped:
    'A stopped topic may hold records that the source has lost: keep it with "chronik link failover --topic NAME", or --exclude it.',
  'not-linked': 'Link the missing topics with "chronik link start", or leave them out with --topic or --exclude.',
  'not-selected': 'Promote the topics of an application together, or leave some behind with --exclude.',
}

/**
 * Removes the advice to delete the destination topic from a stop reason, because that topic may now be the only copy.
 * Every version's advice begins with the same words.
 */
const withoutAdvice = <T extends LinkNotice>(remark: T): T => ({
  ...remark,
  message: remark.message.replace(/\. Nothing was deleted here\b.*$/s, ''),
})

export function promoteAction(context: LinkCliContext, options: SwitchoverOptions, command: Command): Promise<void> {
  const quietMs = parsePositiveNumber(options.quietSeconds, '--quiet-seconds') * 1000
  const timeoutMs = parsePositiveNumber(options.wait, '--wait') * 1000 + quietMs
  return withBothClusters(context, options, async (scope) => {
    await warnOfUnmatchedPatterns(context, options, scope.source)
    const phases = await listTopicsByLinkPhase(scope)
    const chosen = phases.linked.filter(scope.includesTopic)
    const skipped = await skippedByLink(scope)
    const parts = chosen.length === 0 ? [] : await followedParts(options, scope, skipped)
    // `late` lists the promoted partitions that have uncopied records in the source.
    const { notLinked, obstacles, late } = await findUncopiedSourceData(scope)
    if (chosen.length > 0) {
      const missing = [...obstacles, ...(await findUnselectedTopics(options, scope, phases))]
      if (missing.length > 0) await refuse(context, options, new PromotionRefused(missing))
      // In a link back into a former source, leftover users are those that the new source may have deleted since.
      const problem =
        (await leftoverUsersProblem(options, scope)) ??
        (skipped('schemas') ? undefined : await uncopiedRegistryProblem(options, scope))
      if (problem !== undefined) throw new Failure(`${NOTHING}: ${problem}`)
    }
    const chosenNames = new Set(chosen)
    const chosenScope = { ...scope, includesTopic: (name: string) => chosenNames.has(name) }
    const notes =
      chosen.length === 0
        ? []
        : [...(await findUserMismatchWarnings(scope)), ...(await leftoverOffsetWarnings(options, chosenScope))].map(
            linkNoticeWithoutTopic,
          )
    if (options.yes !== true && chosen.length > 0) {
      const expected = await copyMetadata(context, options, chosenScope, { parts, dryRun: true })
      for (const { message } of [...notes, ...expected]) context.say(`warning: ${escapeControlCharacters(message)}`)
      await confirm(context, {
        question: `Stop copying ${formatNameList(chosen)}, and accept writes here?`,
        command,
        nothing: NOTHING,
      })
    }
    if (chosen.length > 0)
      context.say('waiting until the source is quiet and copied; if interrupted, repeat this command')
    let metadataNotes: LinkNotice[] = []
    const result = await promote({
      ...linkOptionsOf(context, options, scope),
      copiesRoutes: parts.includes('group-configs'),
      quietMs,
      timeoutMs,
      // Runs once the copy has caught up, before any topic becomes writable.
      beforeRelease: async (groupsAhead) => {
        refuseGroupsAhead(groupsAhead, options.movedGroup ?? [])
        metadataNotes = await copyMetadata(context, options, chosenScope, { parts, dryRun: false })
      },
      onWaiting: ([first]) =>
        context.progress?.(first === undefined ? '' : `waiting for ${first.topic}: ${first.message}`),
    })
      .finally(() => context.progress?.(''))
      .catch(unlessUnfinished)
      .catch((error: unknown) => refuse(context, options, error))
    await finish(context, options, scope.destination, {
      result: { ...result, notLinked: [...new Set([...notLinked, ...result.notLinked])] },
      notes: [...notes, ...metadataNotes],
      missing: [...late, ...result.late],
    })
    if (result.late.length > 0) {
      throw new Failure(
        'the topics are promoted, but the source changed after the last check; stop its clients, ' +
          'and see "Late writes" in docs/guides/link.md',
      )
    }
  })
}

/**
 * Returns the partial result of a `PromotionUnfinished` error, so that completed work can be reported. Rethrows other
 * errors.
 */
function unlessUnfinished(error: unknown): PromotionResult {
  if (error instanceof PromotionUnfinished) return error.result
  throw error
}

async function refuse(context: LinkCliContext, options: LinkCommandOptions, error: unknown): Promise<never> {
  if (!(error instanceof PromotionRefused)) throw error
  const obstacles = error.obstacles.map(withoutAdvice)
  if (options.json === true) await printLinkResult(context, options, { promoted: [], obstacles }, [])
  const advice = [...new Set(obstacles.map(({ kind }) => ADVICE[kind])), 'Then repeat this command.']
  throw new Failure(`${formatLinkNotices(error.message, obstacles)}\n${advice.join(' ')}`, { cause: error })
}

export function failoverAction(context: LinkCliContext, options: SwitchoverOptions, command: Command): Promise<void> {
  const patterns = topicPatternsOf(options)
  return withDestinationCluster(context, options, async (destination) => {
    const { topics, reports } = await readLinkStates(destination)
    const selection = new LinkTopicSelection(destination, patterns)
    const includesTopic = selection.includes
    const left = options.topic === undefined ? [] : await selectCompanions(selection)
    const chosen = topics.filter((link) => isLinked(link) && includesTopic(link.name))
    const unknown = unknownMetadata(chosen, reports, context.env.clock.nowMs())
    if (options.yes !== true && chosen.length > 0) {
      const sources = new Set(chosen.map(({ sourceClusterId }) => sourceClusterId))
      const problems = distinctLinkProblems(reports.filter(({ sourceClusterId }) => sources.has(sourceClusterId)))
      const stopped = topicProblemNotices(chosen.map((link) => linkStatusOf(link, context.env.clock.nowMs())))
      const missing = [
        ...chosen.map(possiblyMissing),
        ...stopped.map(withoutAdvice),
        ...linkNoticesWithSeverity(problems, 'error'),
        ...unknown,
        ...left,
      ]
      context.say(formatLinkNotices('May be missing here', missing))
      await confirm(context, {
        question: `Stop copying ${plural(chosen.length, 'topic')}, and accept writes here?`,
        command,
        nothing: NOTHING,
      })
    }
    await withFirstStopIgnored(context, async () => {
      const result = await failover({ destination, includesTopic, transactions: options.transactions }).catch(
        unlessUnfinished,
      )
      const notes = result.promoted.length === 0 ? [] : [failoverCaution(result.transactions!), ...left]
      await finish(context, options, destination, {
        result,
        notes,
        missing: [...result.promoted.map(possiblyMissing), ...unknown],
      })
    })
  })
}

/** Returns a failure as a notice, because it must not stop a failover. */
async function selectCompanions(selection: LinkTopicSelection): Promise<LinkNotice[]> {
  try {
    await selection.refresh()
    return []
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    const message = `schedule and dead-letter topics could not be listed, and may stay linked (${error.message}); repeat this command`
    return [linkNoticeWithoutTopic(message)]
  }
}

/** Only the run that promotes a topic can report what it lacks, so the first Ctrl-C does not end that run. */
async function withFirstStopIgnored(context: LinkCliContext, action: () => Promise<void>): Promise<void> {
  let off = (): void => undefined
  off = context.onStop(() => {
    off()
    context.say(
      'the failover continues, because a repeated command does not report what is missing from topics that are already promoted; ' +
        'a second Ctrl-C interrupts it',
    )
  })
  await action().finally(off)
}

/**
 * Returns warnings that metadata may be missing, for each source and topic whose link process has stopped reporting or
 * never reported.
 */
function unknownMetadata(links: readonly LinkedTopic[], reports: readonly LinkReport[], nowMs: number): LinkNotice[] {
  const sources = new Set(links.map(({ sourceClusterId }) => sourceClusterId))
  // Ignore the report of an unrelated link that ended earlier: it expired before these topics last reported progress,
  // and the same source has a later report.
  const isOfOtherLink = ({ sourceClusterId, reportedAtMs, leaseMs }: LinkReport): boolean => {
    const isLater = (linkEntry: LinkedTopic | LinkReport): boolean => linkEntry.reportedAtMs > reportedAtMs + leaseMs
    return (
      links.every((link) => link.sourceClusterId !== sourceClusterId || isLater(link)) &&
      reports.some((other) => other.sourceClusterId === sourceClusterId && isLater(other))
    )
  }
  const ended = reports.filter(
    (report) => sources.has(report.sourceClusterId) && !isLinkReportLive(report, nowMs) && !isOfOtherLink(report),
  )
  const ofSources = [
    ...linkSourcesWithoutReport(links, reports).map(unknownLinkStatusWarning),
    ...ended.map(
      ({ reportedAtMs }) =>
        `topics, group offsets and metadata that changed after the link last reported, at ${formatTimeToSecond(reportedAtMs)}`,
    ),
  ].map(linkNoticeWithoutTopic)
  // Check each topic's lease too, because a report does not say which topics its link copied.
  const ofTopics = links
    .filter(({ reportedAtMs, leaseMs }) => nowMs >= reportedAtMs + leaseMs)
    .map(({ name: topic, reportedAtMs }) => ({
      topic,
      message: `group offsets and configs that changed after its link last ran, at ${formatTimeToSecond(reportedAtMs)}`,
    }))
  return [...ofSources, ...ofTopics]
}

function possiblyMissing({ name: topic, caughtUpAtMs, partitions }: LinkedTopic): LinkNotice {
  const known = sumOf([...partitions.values()], reportedLinkLag)
  const since =
    caughtUpAtMs < 0
      ? 'records of any age, because the first copy was not complete'
      : `records that the source acknowledged after ${formatTimeToSecond(caughtUpAtMs)}`
  return { topic, message: `${since} (last known lag: ${plural(known, 'record')})` }
}

interface Outcome {
  readonly result: PromotionResult
  readonly notes: readonly LinkNotice[]
  readonly missing: readonly LinkNotice[]
}

/**
 * Prints the outcome. Then ends the schema registry's IMPORT mode, unless some of the source's topics are still linked.
 */
async function finish(
  context: LinkCliContext,
  options: LinkCommandOptions,
  destination: Cluster,
  { result, notes, ...outcome }: Outcome,
): Promise<void> {
  const { groups, problems, transactions } = result
  const missing = [...outcome.missing, ...linkNoticesWithSeverity(problems, 'error')]
  const unfinished = Array.from(result.unfinished, ([topic, message]) => ({ topic, message }))
  // Compute the statuses as if the promotion were still in progress, so that they include why any partition had stopped
  // copying.
  const statuses = result.promoted.map((link) =>
    linkStatusOf({ ...link, phase: LinkPhase.promoting }, context.env.clock.nowMs()),
  )
  const promoted = statuses.map(({ topic }) => topic)
  const alreadyPromoted = result.alreadyPromoted.map(({ name }) => name)
  const warnings = [
    ...topicProblemNotices(statuses).map(withoutAdvice),
    ...result.aborted.map(({ topic, partition, transactions }) => ({
      topic,
      partition,
      message: `aborted ${plural(transactions, 'open transaction')}`,
    })),
    ...result.notLinked.map((topic) => ({ topic, message: 'in the source, but never linked' })),
    ...Array.from(result.skippedGroups, ([group, why]) =>
      linkNoticeWithoutTopic(`the offsets of group ${group} were not copied: ${why}`),
    ),
    ...linkNoticesWithSeverity(problems, 'warning'),
    ...notes,
  ]
  const offsets = groups === 0 ? '' : ` with the offsets of ${plural(groups, 'group')}`
  await printLinkResult(
    context,
    options,
    { promoted, alreadyPromoted, groups, missing, warnings, problems, unfinished, transactions },
    [
      promoted.length === 0
        ? ''
        : `Promoted ${plural(promoted.length, 'topic')}${offsets}: ${formatNameList(promoted)}.\n` +
          "Restart their clients with this cluster's address.",
      alreadyPromoted.length === 0 ? '' : `Already promoted: ${formatNameList(alreadyPromoted)}.`,
      ...(transactions === undefined ? [] : transactionParagraphs(transactions)),
      formatLinkNotices('May be missing here', missing),
      formatLinkNotices('Warnings', warnings),
    ],
  )
  if (unfinished.length > 0)
    throw new Failure(
      `${formatLinkNotices('these topics are not writable yet', unfinished)}\nFix the cause, and run the command again.`,
    )
  for (const sourceClusterId of new Set(
    [...result.promoted, ...result.alreadyPromoted].map((link) => link.sourceClusterId),
  )) {
    const scope = { destination, sourceClusterId }
    if (!(await isRegistryInImportMode(scope))) continue
    if ((await listTopicsByLinkPhase(scope)).isFinished) {
      await endRegistryImportMode(context, options, scope)
      context.say('the schema registry of this cluster now accepts new schemas')
    } else {
      context.say("other topics are still linked, so producers must keep using the source's schema registry")
    }
  }
}
