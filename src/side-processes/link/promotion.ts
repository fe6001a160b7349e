// Ends a cluster link, by making its read-only copies writable. There are two ways:
// - `promote` is for a planned migration. It waits until the source is idle, drains it, and releases the topics to
//   clients.
// - `failover` is for a lost source. It first completes the last cut in the staging topic.
//
// Both seal the logs. Both also check the schedule topics, which start to deliver once they are writable. They can be
// repeated after any failure, and throw LinkError (such as PromotionRefused and PromotionUnfinished), KafkaError or
// RequestError.

import { messageOfError } from '#foundation/base/error-text.ts'
import { distinctLinkProblems, summarizeLinkProblems } from '#foundation/base/features/link-report.ts'
import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { readSourceTopics } from './copy/source-topics.ts'
import { describeLinks, readLinkStates, type LinkStates } from './link-state.ts'
import {
  type FailoverOptions,
  isExpectedLinkError,
  type LinkedTopic,
  LinkError,
  type PromotionObstacle,
  type PromoteOptions,
  type PromotionResult,
  PromotionRefused,
  PromotionUnfinished,
} from './link-types.ts'
import { completeStagedCuts, SKIP_CUT_ADVICE } from './switchover/complete-cut.ts'
import { PromotionCatchUp } from './switchover/promotion-catch-up.ts'
import { makeLinkedTopicsWritable } from './switchover/release.ts'
import { findUnpausedSchedules, pauseIncompleteSchedules, recoverSchedules } from './switchover/schedule-topics.ts'
import {
  findLastingPromotionObstacles,
  SourceActivityMonitor,
  type SourceOffsetsSample,
} from './switchover/source-activity-monitor.ts'
import { deleteUnusedStagingTopics, readCompletedCuts } from './switchover/staged-cuts.ts'
import {
  describeFailoverTransactions,
  readTransactionStarts,
  type TransactionStarts,
} from './switchover/torn-transactions.ts'

type DrainResult = Omit<PromotionResult, 'alreadyPromoted' | 'notLinked'>

const NOTHING_COPIED = { groups: 0, skippedGroups: new Map<string, string>(), notLinked: [], late: [], problems: [] }

/** Makes the topics writable at the link's last cut, or else as they are, without contacting the source. */
export async function failover(options: FailoverOptions): Promise<PromotionResult> {
  const { topics: links, reports } = await chosenLinks(options)
  const { destination } = options
  // With `latest`, each partition is kept as far as it was copied, even if that splits a transaction.
  const usesCut = options.transactions !== 'latest'
  const completed = await completeStagedCuts(destination, usesCut ? inPhase(links, LinkPhase.linked) : []).catch(
    withSkipAdvice,
  )
  const unpaused = await pauseIncompleteSchedules(destination, inPhase(links, LinkPhase.linked))
  let others: LinkedTopic[] = []
  let starts: TransactionStarts = new Map()
  const { cuts, ...released } = await makeLinkedTopicsWritable(
    destination,
    links.filter(
      ({ name, phase }) => phase !== LinkPhase.promoted && !completed.unfinished.has(name) && !unpaused.has(name),
    ),
    async (topics) => {
      starts = await readTransactionStarts(destination, topics)
      const [sources, ids] = [
        new Set(topics.map((topic) => topic.sourceClusterId)),
        new Set(topics.map((topic) => topic.topicId)),
      ]
      const all = (await describeLinks(destination)).filter(({ sourceClusterId }) => sources.has(sourceClusterId))
      others = all.filter(({ topicId }) => !ids.has(topicId))
      const ended = all.filter(({ phase }) => phase !== LinkPhase.linked)
      return usesCut ? readCompletedCuts(destination, ended).catch(withSkipAdvice) : new Map()
    },
  )
  const transactions = await describeFailoverTransactions(destination, released.promoted, {
    cuts,
    others,
    openSince: starts,
  })
  // Within a cut, some of the sealing markers may be commits.
  const aborts = Map.groupBy(transactions.aborted, clientPartitionKey)
  const unchecked = new Set(transactions.unchecked.map(({ partition }) => partition))
  const aborted = released.aborted.flatMap((partition) => {
    const count = aborts.get(clientPartitionKey(partition))?.length ?? 0
    return unchecked.has(`${partition.topic}-${partition.partition}`)
      ? partition
      : count === 0
        ? []
        : { ...partition, transactions: count }
  })
  const sources = new Set(released.promoted.map(({ sourceClusterId }) => sourceClusterId))
  return finished(destination, {
    ...NOTHING_COPIED,
    ...released,
    aborted,
    transactions,
    groups: completed.groups.size,
    skippedGroups: completed.skippedGroups,
    unfinished: new Map([
      ...Array.from(completed.unfinished, ([name, reason]) => [name, `its cut is not complete (${reason})`] as const),
      ...unpaused,
      ...released.unfinished,
    ]),
    alreadyPromoted: inPhase(links, LinkPhase.promoted),
    problems: [
      ...distinctLinkProblems(reports.filter(({ sourceClusterId }) => sources.has(sourceClusterId))),
      ...(await recoverSchedules(destination, [...released.promoted, ...inPhase(links, LinkPhase.promoted)])),
    ],
  })
}

function withSkipAdvice(error: unknown): never {
  if (!isExpectedLinkError(error)) throw error
  const message = `the link's last cut could not be completed (${error.message}); run the command again. ${SKIP_CUT_ADVICE}`
  throw new LinkError(message, { cause: error })
}

/**
 * Makes the topics writable once the source is quiet, and the destination has all of their records and group offsets.
 */
export async function promote(options: PromoteOptions): Promise<PromotionResult> {
  const { source, destination } = options
  const { topics: links } = await chosenLinks(options)
  const alreadyPromoted = inPhase(links, LinkPhase.promoted)
  // Finish the topics that an interrupted run had already checked.
  const { cuts: _cuts, ...resumed } = await makeLinkedTopicsWritable(
    destination,
    inPhase(links, LinkPhase.promoting),
    (topics) => readCompletedCuts(destination, topics),
  )
  const linked = inPhase(links, LinkPhase.linked)
  if (linked.length === 0) return finished(destination, { ...NOTHING_COPIED, ...resumed, alreadyPromoted })
  const listed = await retryKafkaRequest(source, { timeoutMs: source.requestTimeoutMs }, () =>
    readSourceTopics(options),
  )
  refuseIfAny(linked.flatMap((link) => findLastingPromotionObstacles(link, listed)))
  refuseIfAny(await findUnpausedSchedules(source, linked))
  const drained = await releaseWhenQuiet(options, linked)
  const names = new Set(links.map(({ name }) => name))
  return finished(destination, {
    ...drained,
    alreadyPromoted,
    unfinished: new Map([...resumed.unfinished, ...drained.unfinished]),
    promoted: [...resumed.promoted, ...drained.promoted],
    aborted: [...resumed.aborted, ...drained.aborted],
    notLinked: [...listed.topics.keys(), ...listed.unreadable.keys()].filter((name) => !names.has(name)).toSorted(),
  })
}

async function finished(destination: Cluster, result: PromotionResult): Promise<PromotionResult> {
  if (result.unfinished.size > 0) throw new PromotionUnfinished(result)
  const promoted = [...result.promoted, ...result.alreadyPromoted]
  try {
    await deleteUnusedStagingTopics(destination, promoted)
    return result
  } catch (error) {
    if (!isExpectedLinkError(error)) throw error
    const message = `the link's staging topic was not deleted (${error.message}); repeat this command to delete it`
    const problem = { kind: 'transaction', severity: 'warning', message, names: [], count: 0 }
    return { ...result, problems: [...result.problems, { ...problem, sourceClusterId: promoted[0]!.sourceClusterId }] }
  }
}

/**
 * Starts over if only transaction markers interrupt the promotion. A record or an offset commit is refused at once,
 * because it shows a running client that pauses for longer than `quietMs`.
 */
async function releaseWhenQuiet(options: PromoteOptions, linked: readonly LinkedTopic[]): Promise<DrainResult> {
  const watch = new SourceActivityMonitor(options, linked)
  for (;;) {
    const quiet = await watch.untilQuiet()
    try {
      return await drainAndRelease(options, linked, watch, quiet)
    } catch (error) {
      const isWritten = error instanceof PromotionRefused && error.obstacles.every(({ kind }) => kind === 'written')
      if (!isWritten || watch.isTimedOut || !(await watch.hasOnlyNewMarkers(quiet, await watch.sample()))) throw error
    }
  }
}

async function drainAndRelease(
  options: PromoteOptions,
  linked: readonly LinkedTopic[],
  watch: SourceActivityMonitor,
  quiet: SourceOffsetsSample,
): Promise<DrainResult> {
  const lateChanges = async (): Promise<PromotionObstacle[]> => {
    const after = await watch.sample()
    return (await watch.hasOnlyNewMarkers(quiet, after)) ? [] : watch.compare(quiet, after)
  }
  const drain = new PromotionCatchUp(options, linked)
  try {
    await drain.copyUpTo(quiet)
    await options.beforeRelease?.(drain.groupsAhead)
    refuseIfAny(watch.compare(quiet, await watch.sample()))
    const { sourceClusterId } = linked[0]!
    const found = [...drain.problems]
    const { cuts: _cuts, ...released } = await makeLinkedTopicsWritable(options.destination, linked)
    // Check the source once more, because the link cannot stop its producers, and they may have written during the
    // promotion.
    const late = await lateChanges().catch((error: unknown) => {
      const reason = messageOfError(error)
      options.log.warn('the topics are promoted, but the source could not be checked for late writes', { reason })
      const message = 'the source could not be checked for late writes; "chronik link verify" finds them'
      for (const { name } of released.promoted) found.push({ kind: 'topic', severity: 'error', name, message })
      return []
    })
    const problems = summarizeLinkProblems(found).map((problem) => ({ sourceClusterId, ...problem }))
    return { ...released, late, problems, groups: drain.groups.copied, skippedGroups: drain.groups.skipped }
  } finally {
    await drain.close()
  }
}

async function chosenLinks({ destination, includesTopic }: FailoverOptions): Promise<LinkStates> {
  const { topics: all, reports } = await readLinkStates(destination)
  const chosen = all.filter(({ name }) => includesTopic(name))
  if (chosen.length > 0) return { topics: chosen, reports }
  throw new LinkError(
    all.length === 0
      ? 'this cluster has no linked topics: run "chronik link start" first'
      : 'no linked topic matches: "chronik link status" lists them',
  )
}

function refuseIfAny(obstacles: readonly PromotionObstacle[]): void {
  if (obstacles.length > 0) throw new PromotionRefused(obstacles)
}

function inPhase(links: readonly LinkedTopic[], wanted: number): LinkedTopic[] {
  return links.filter(({ phase }) => phase === wanted)
}
