// `chronik link start`: runs a cluster link, which copies topics and group offsets from another cluster. This file adds
// the loops that sync the other metadata and print the progress. `AclGate` delays each new topic until its ACLs
// are copied.

import { Condition } from '#foundation/env/condition.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { AclGate } from '#side-processes/link/copy/acl-gate.ts'
import { findUncopiedSourceData } from '#side-processes/link/inspect/left-behind.ts'
import { declareLinkMetrics } from '#side-processes/link/link-metrics.ts'
import { RunningClusterLink } from '#side-processes/link/link-run.ts'
import { isExpectedLinkError, type LinkOptions } from '#side-processes/link/link-types.ts'
import type { LinkScope, LinkMetadataSyncResult } from '#side-processes/link/metadata/scope.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { bytesText, plural } from '#commands/cli-common/terminal/amounts.ts'
import { serveMetrics } from '../metrics-listener.ts'
import { parseRate } from '../scaling/reassignment-watcher.ts'
import {
  LINK_SYNC_PROBLEM_KINDS,
  leftoverUsersProblem,
  listTopicsByLinkPhase,
  metadataKindsToSync,
  metadataSyncFailure,
  type LinkMetadataKind,
  type LinkRoundOptions,
  syncLinkMetadata,
} from './metadata.ts'
import {
  isDataKindCopied,
  type LinkCommandOptions,
  type LinkCliContext,
  type SelectedLinkScope,
  unmatchedTopicPatternWarnings,
  warnOfUnmatchedPatterns,
  withBothClusters,
} from './options.ts'
import { PROGRESS_INTERVAL_MS, LinkProgressReport } from './progress.ts'
import { uncopiedRegistryProblem } from './schemas.ts'

export interface LinkStartOptions extends LinkCommandOptions {
  readonly rate?: string
  readonly metrics?: string
}

const METADATA_INTERVAL_MS = 5_000
/** Longer, because such a round reads the configs of all linked topics in both clusters. */
const QUEUE_CONFIGS_INTERVAL_MS = 30_000
/**
 * The pause between metadata syncs is this multiple of the last sync's duration (within limits), to reduce load on a
 * large registry.
 */
const PAUSE_FACTOR = 4
const PAUSE_MS_MAX = 60_000

export function linkOptionsOf(context: LinkCliContext, options: LinkCommandOptions, scope: LinkScope): LinkOptions {
  const write = (line: string): void => {
    context.progress?.('')
    context.say(line.trimEnd())
  }
  const log = createLogger({ json: options.json === true, write })
  const planner = new TopicPlanner(scope)
  return {
    ...scope,
    log,
    copiesGroups: isDataKindCopied(options, 'groups'),
    copiesRoutes: isDataKindCopied(options, 'group-configs'),
    planTopics: (topics) => planner.plan(topics),
  }
}

export function linkStartAction(context: LinkCliContext, flags: LinkStartOptions): Promise<void> {
  const bytesPerSecondMax = parseRate(flags.rate ?? 'off', '--rate') ?? undefined
  return withBothClusters(context, flags, async (scope) => {
    await warnOfUnmatchedPatterns(context, flags, scope.source)
    // Only a new link is refused for what it would leave out. A link that already copies must be able to restart.
    const isNew = (await listTopicsByLinkPhase(scope)).linked.length === 0
    const refusal = isNew
      ? ((await leftoverUsersProblem(flags, scope)) ?? (await uncopiedRegistryProblem(flags, scope)))
      : undefined
    if (refusal !== undefined) throw new Failure(refusal)
    const options = linkOptionsOf(context, flags, scope)
    // A source topic is shadowed if a different topic in the destination has its name.
    for (const { topic, message } of (await findUncopiedSourceData(scope)).shadowed)
      options.log.warn(message, { topic })
    const aclGate = isDataKindCopied(flags, 'acls') ? new AclGate(context.env, (): void => loops.wake()) : undefined
    const link = new RunningClusterLink({ ...options, bytesPerSecondMax, aclGate, transactions: flags.transactions })
    const parts = metadataKindsToSync(flags)
    const { clock } = context.env
    // `link.completion` notices when all topics have been made writable, after which a sync changes nothing.
    const sync = async (part: LinkMetadataKind, round: LinkRoundOptions = {}): Promise<LinkMetadataSyncResult> => {
      const startMs = clock.monotonicMs()
      const result = await syncLinkMetadata(context, flags, scope, { ...round, part, completion: link.completion })
      link.problems.copied(LINK_SYNC_PROBLEM_KINDS[part], result.problems, startMs)
      return result
    }
    for (const part of flags.skip ?? []) link.problems.skipped(LINK_SYNC_PROBLEM_KINDS[part], `--skip ${part}`)
    const followed = isDataKindCopied(flags, 'groups') ? [...parts, 'groups' as const] : parts
    const metrics = new Metrics()
    declareLinkMetrics(
      metrics,
      () => link.progress,
      () =>
        followed.map((part) => [
          part,
          !link.completion.isComplete && link.problems.isFailing(LINK_SYNC_PROBLEM_KINDS[part]),
        ]),
    )
    const listener = await serveMetrics(context, flags, metrics)
    const loops = new Loops(context, link)
    try {
      const noteFailure = (part: LinkMetadataKind, error: unknown): Failure => {
        if (!(error instanceof Failure)) throw error
        link.problems.failed(LINK_SYNC_PROBLEM_KINDS[part], error.cause ?? error)
        return error
      }
      // Sync metadata before copying any record, so that no copied topic is readable without its ACLs.
      for (const part of parts) {
        const protectsCopies = part === 'acls' || (part === 'revocations' && isNew)
        try {
          const { refusal } = await sync(part, { isStarting: true })
          if (protectsCopies && refusal !== undefined) throw metadataSyncFailure(part, refusal)
        } catch (error) {
          // Records must not wait for configs, whose absence blocks only the promotion.
          if (protectsCopies || part === 'quotas' || part === 'schemas') throw error
          noteFailure(part, error)
        }
      }
      for (const part of parts) {
        let logged: string | undefined
        const gate = part === 'acls' ? aclGate : undefined
        const round = async (): Promise<void> => {
          try {
            await (gate === undefined ? sync(part) : gate.round((newTopics) => sync(part, { newTopics })))
            logged = undefined
          } catch (error) {
            const { message } = noteFailure(part, error)
            if (!loops.isOver && message !== logged) options.log.warn(`${message}; retrying`)
            logged = message
          }
        }
        const intervalMs = part === 'queue-configs' ? QUEUE_CONFIGS_INTERVAL_MS : METADATA_INTERVAL_MS
        loops.every(intervalMs, round, () => gate?.isRoundDue === true)
      }
      await checkSelection(flags, scope, link)
      loops.every(METADATA_INTERVAL_MS, () => checkSelection(flags, scope, link))
      const report = new LinkProgressReport(context, flags)
      loops.every(PROGRESS_INTERVAL_MS, () => report.show(link.progress))
      options.log.info('the link is running', { source: scope.sourceClusterId })
      await loops.run()
    } finally {
      context.progress?.('')
      await listener?.close()
    }
    const { copiedRecords, copiedBytes } = link.progress
    options.log.info(
      `the link has stopped after ${plural(copiedRecords, 'record')} (${bytesText(copiedBytes)}); the same command resumes it`,
    )
  })
}

/**
 * Selects new companions, and stores what the options leave out as problems: a companion that the link can't see, a
 * registry that the source has begun to use, and a pattern that matches no topic, which may be mistyped.
 */
async function checkSelection(
  options: LinkCommandOptions,
  scope: SelectedLinkScope,
  { problems, completion }: RunningClusterLink,
): Promise<void> {
  const { source, topicSelection } = scope
  if (completion.isComplete) return
  try {
    const startMs = source.env.clock.monotonicMs()
    await topicSelection.refresh()
    const found = topicSelection.hidden.map(({ topic: name, message }): LinkProblem => ({
      kind: 'topic',
      severity: 'error',
      name,
      message,
    }))
    const registry = await uncopiedRegistryProblem(options, scope)
    if (registry !== undefined) found.push({ kind: 'schema', severity: 'error', name: null, message: registry })
    problems.copied('selection', found, startMs)
    for (const option of ['topic', 'exclude'] as const)
      problems.warnOfOption(`--${option}`, 'topic', await unmatchedTopicPatternWarnings(options, option, source))
  } catch (error) {
    // Topic discovery reports an unavailable source.
    if (!isExpectedLinkError(error)) throw error
  }
}

/** Periodic loops that stop when the link stops. A loop that throws stops the link. */
class Loops {
  isOver = false
  readonly #context: LinkCliContext
  readonly #link: RunningClusterLink
  readonly #waiting = new Condition()
  readonly #errors: unknown[] = []

  constructor(context: LinkCliContext, link: RunningClusterLink) {
    this.#context = context
    this.#link = link
  }

  /** Ends the pause of each loop whose `isDue` holds. */
  wake(): void {
    this.#waiting.wake()
  }

  every(intervalMs: number, round: () => Promise<void>, isDue = () => false): void {
    const { env } = this.#context
    const loop = async (): Promise<void> => {
      for (let tookMs = 0; !this.isOver;) {
        const pauseMs = Math.max(intervalMs, Math.min(tookMs * PAUSE_FACTOR, PAUSE_MS_MAX))
        await this.#waiting.until(() => this.isOver || isDue(), pauseMs, env)
        const startMs = env.clock.monotonicMs()
        if (!this.isOver) await round()
        tookMs = env.clock.monotonicMs() - startMs
      }
    }
    loop().catch((error: unknown) => {
      this.#errors.push(error)
      this.#link.stop()
    })
  }

  async run(): Promise<void> {
    const off = this.#context.onStop(() => this.#link.stop())
    try {
      await this.#link.run()
    } finally {
      off()
      this.isOver = true
      this.#waiting.wake()
    }
    if (this.#errors.length > 0) throw this.#errors[0]
  }
}
