// Runs a cluster link (decision 0052).
//
// Clients can move to another cluster only if their offsets are valid there. So a link copies record batches from a
// source cluster (Kafka or Chronik) to the same offsets in a destination cluster, along with configs and group offsets.
// It is a separate process, and stores all of its state in the destination. This class runs its loops.
//
// With `--transactions latest`, the link copies without cuts. Group offsets are held back until a later fetch confirms
// that the source partition has not diverged from its copy.

import { messageOfError } from '#foundation/base/error-text.ts'
import { Condition } from '#foundation/env/condition.ts'
import type { LinkProblem, LinkProblemKind } from '#foundation/base/features/link-report.ts'
import { fetchAllGroupOffsets, type GroupCommittedOffsets } from '#clients/client/admin/all-offsets.ts'
import { isTransient } from '#clients/client/client-error.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import { GroupOffsetHoldback } from './copy/confirmed-offsets.ts'
import { OffsetCopier, groupOffsetsErrorReason } from './copy/offset-copier.ts'
import { RecordCopier } from './copy/record-copier.ts'
import { DeadLetterRouteCopier } from './copy/route-copier.ts'
import { LinkStateWriter } from './copy/state-writer.ts'
import { type DiscoveryOptions, TopicDiscovery } from './copy/topic-discovery.ts'
import { UnconfirmedTopics } from './copy/unconfirmed-topics.ts'
import { CutKeeper } from './cut/cut-keeper.ts'
import { isGapInReading } from './cut/source-cuts.ts'
import { LINK_COMPLETE_ADVICE, LinkCompletionDetector } from './link-completion.ts'
import { LinkProblems } from './link-problems.ts'
import { isExpectedLinkError, type LinkProgress } from './link-types.ts'
import { LinkProblemReportWriter } from './report-writer.ts'

const DISCOVERY_MS_MAX = 10_000
const OFFSETS_INTERVAL_MS = 1_000
/** Slows the rounds down while many jobs wait for a retry, because each round copies their whole state. */
const SHARE_STATE_BYTES_PER_MS = 1_000
/** How long group offsets wait for the records that were written before them. */
const OFFSETS_WAIT_MS = 5_000
/** How long a round retries a group that the destination rejects. The next round tries again. */
const GROUP_RETRY_MS = 1_000
const CHECK_INTERVAL_MS = 1_000
const POLL_MS = 100
const RETRY_MS = 500
const RELEASE_MS = 3_000
const LOG_INTERVAL_MS = 60_000
/** How often, per report interval, the link checks whether the copy has reached a cut. */
const CUT_CHECKS_PER_REPORT = 50
const TORN_BY_CHOICE = 'a failover may tear transactions (--transactions latest)'

export class RunningClusterLink {
  readonly copier: RecordCopier
  readonly writer: LinkStateWriter
  readonly offsets: OffsetCopier
  readonly routes: DeadLetterRouteCopier
  readonly problems: LinkProblems
  readonly completion: LinkCompletionDetector
  readonly #unconfirmed: UnconfirmedTopics
  readonly #reports: LinkProblemReportWriter
  readonly #confirmedOffsets = new GroupOffsetHoldback()
  readonly #options: DiscoveryOptions
  readonly #discovery: TopicDiscovery
  /** Undefined if the link copies without cuts. */
  readonly #cuts: CutKeeper | undefined
  readonly #quietLog: QuietLog
  readonly #waiting = new Condition()
  readonly #end = Promise.withResolvers<void>()
  #unreadableGroups = new Map<string, string>()
  /** The groups with offsets in linked topics, as last read. */
  #knownGroups = new Set<string>()
  /** True during the first round of discovery, which claims the topics. */
  #isStarting = true
  #isReportDue = false
  #isCopyingRoutes = false
  #isOver = false

  constructor(options: DiscoveryOptions) {
    const { source, destination, log } = options
    this.#options = options
    this.#quietLog = new QuietLog({ clock: source.env.clock, log, intervalMs: LOG_INTERVAL_MS })
    this.copier = new RecordCopier(options, {
      reportDue: () => {
        this.#isReportDue = true
        this.#waiting.wake()
      },
      failed: this.#end.reject,
    })
    this.writer = new LinkStateWriter(destination, this.copier, this.#quietLog)
    this.#unconfirmed = new UnconfirmedTopics(destination, this.copier.topics, this.#quietLog)
    this.offsets = new OffsetCopier(options)
    this.routes = new DeadLetterRouteCopier(options)
    this.problems = new LinkProblems(source.env.clock, log)
    this.completion = new LinkCompletionDetector(options)
    this.#reports = new LinkProblemReportWriter(options)
    this.#discovery = new TopicDiscovery(options, this)
    const { copier, writer } = this
    if (options.transactions === 'latest') this.problems.warnOfOption('--transactions', 'transaction', [TORN_BY_CHOICE])
    else if (options.isDraining !== true)
      this.#cuts = new CutKeeper(options, { copier, writer, discovery: this.#discovery })
  }

  get progress(): LinkProgress {
    const { copied, topics } = this.copier
    const { outcome } = this.offsets
    return {
      copiedBytes: copied.bytes,
      copiedRecords: copied.records,
      topics: Array.from(topics.values(), ({ state }) => state),
      skippedTopics: new Map(this.#discovery.problems),
      promotedTopics: this.#discovery.promoted.size,
      groups: outcome.copied,
      skippedGroups: new Map([...outcome.skipped, ...this.#unreadableGroups]),
      problems: this.#allProblems(),
      isComplete: this.completion.isComplete,
    }
  }

  /** Whether the link is waiting for a response that advances the copy. The request timeout bounds the wait. */
  get isBusy(): boolean {
    return this.#isStarting || this.copier.isTransferring
  }

  problemOf(topic: string): string | undefined {
    return this.#discovery.problems.get(topic)
  }

  /** `asOfMs` is when the source's topics were read, on the monotonic clock. */
  async updateTopicWarnings(asOfMs: number): Promise<void> {
    await this.#unconfirmed.sync()
    this.problems.copied('topic', [...this.#discovery.replicationWarnings, ...this.#unconfirmed.problems], asOfMs)
  }

  /**
   * Copies the dead-letter routes. Call it after the offsets are copied, which finds the groups that already consume in
   * the destination. Those keep their routes.
   */
  copyRoutes(committed: readonly GroupCommittedOffsets[]): Promise<void> {
    if (this.#options.copiesRoutes === false) return Promise.resolve()
    const { skipped } = this.offsets.outcome
    const groups = committed.filter(({ group }) => this.#options.includesGroup(group) && !skipped.has(group))
    return this.routes.copy(groups, (topic) => this.copier.topics.has(topic))
  }

  /**
   * Runs until `stop`, and waits for clusters that are unavailable. Throws LinkError, or a client error that no retry
   * can fix.
   */
  async run(): Promise<void> {
    const { isDraining = false, copiesGroups = true } = this.#options
    this.#repeat('discover topics', () => this.#discover(), 'topic')
    this.#repeat('check its partitions', async () => {
      await this.#pause(CHECK_INTERVAL_MS)
      if (!this.#isOver) this.copier.checkPartitions()
    })
    this.#repeat('store its progress', async () => {
      this.#isReportDue = false
      await this.writer.report()
      await this.#pause(POLL_MS)
      await this.#pause(this.writer.intervalMs - POLL_MS, () => this.#isReportDue)
    })
    if (!isDraining) {
      this.#repeat('store its problems', async () => {
        await this.#pause(CHECK_INTERVAL_MS)
        if (!this.#isOver) await this.#storeProblems(this.writer.leaseMs)
      })
    }
    if (!isDraining && copiesGroups) {
      const round = async (): Promise<void> => {
        await this.#copyOffsets()
        await this.#pause(OFFSETS_INTERVAL_MS)
      }
      this.#repeat('copy group offsets', round, 'group')
    }
    if (this.#cuts !== undefined) this.#keepCuts(this.#cuts)
    try {
      await this.#end.promise
    } finally {
      this.#isOver = true
      this.#waiting.wake()
      this.copier.close()
      this.offsets.close()
      this.#cuts?.close()
      // Best effort: if the release fails, the lease expires a little later.
      const released = Promise.all([this.writer.report(0), isDraining || this.#storeProblems(0)]).catch(
        (error: unknown) => this.#warn('release its topics', error),
      )
      await raceTimeout(this.#options.source.env.timers, released, RELEASE_MS)
    }
  }

  stop(): void {
    this.#end.resolve()
  }

  #keepCuts(cuts: CutKeeper): void {
    this.#repeat('take a cut', async () => {
      const hasTopics = this.copier.topics.size > 0
      if (hasTopics) await cuts.take()
      this.#waiting.wake()
      await this.#pause(hasTopics ? cuts.intervalMs : POLL_MS)
    })
    this.#repeat('stage a cut', async () => {
      await this.#waiting.until(() => this.#isOver || cuts.hasPendingCuts)
      if (this.#isOver) return
      const isStored = await cuts.advance()
      await this.#pause(isStored ? this.writer.intervalMs / CUT_CHECKS_PER_REPORT : RETRY_MS)
    })
    this.#repeat('check its cuts', async () => {
      await this.#pause(POLL_MS)
      if (!this.#isOver) cuts.check()
    })
    this.#repeat('report on its cuts', async () => {
      await this.#pause(CHECK_INTERVAL_MS)
      this.problems.copied('transaction', cuts.problems, this.#options.source.env.clock.monotonicMs())
    })
  }

  async #discover(): Promise<void> {
    const { source, log, isDraining = false } = this.#options
    if (this.completion.isComplete) {
      if (!isDraining) log.info(LINK_COMPLETE_ADVICE)
      return this.#waiting.until(() => this.#isOver)
    }
    const startMs = source.env.clock.monotonicMs()
    try {
      await this.#discovery.reconcile()
    } finally {
      this.#isStarting = false
    }
    this.problems.copied('config', this.#discovery.droppedConfigs, this.#discovery.plannedMs)
    await this.updateTopicWarnings(startMs)
    await this.#pause(isDraining ? RETRY_MS : Math.min(this.writer.intervalMs, DISCOVERY_MS_MAX))
  }

  #allProblems(): LinkProblem[] {
    if (this.completion.isComplete) return []
    // `aclGate` admits a new topic only once its ACLs are copied.
    return [...this.#discovery.errors, ...(this.#options.aclGate?.problems ?? []), ...this.problems.all]
  }

  async #storeProblems(leaseMs: number): Promise<void> {
    const { clusterId, isStandingBy } = this.#discovery
    // Do not overwrite the stored report while another process owns the topics, or after a failover, when it must keep
    // showing what was missing.
    if (clusterId === undefined || isStandingBy || this.completion.isComplete) return
    await this.#reports.write(clusterId, this.#allProblems(), leaseMs)
  }

  /**
   * Copies group offsets, after waiting for the records acknowledged before the offsets were read, which may include
   * the consumers' output. That wait is bounded, because having no offsets would be worse after a failover. Offsets
   * also wait for a cut that was taken after they were read, or they could skip the input of a transaction that a
   * failover aborts.
   */
  async #copyOffsets(): Promise<void> {
    const { source } = this.#options
    // Capture the partitions before reading offsets, so that a topic taken over later does not get offsets older than
    // those it already has.
    const { partitions } = this.copier
    if (partitions.length === 0) return
    this.problems.expect('group')
    const unreadable = new Map<string, string>()
    let unlisted: unknown
    let hasGap = false
    const beganMs = source.env.clock.monotonicMs()
    const committed = await fetchAllGroupOffsets(source, {
      withShareState: true,
      withDeadLetterTopics: true,
      onFailure: (group, error) => {
        hasGap ||= isGapInReading(group, error)
        if (group === null) unlisted = error
        else unreadable.set(group, groupOffsetsErrorReason(error))
      },
    })
    // A group may have failed at its former coordinator and still have been read from the new one.
    for (const { group } of committed) unreadable.delete(group)
    this.#noteUnread(committed, unreadable, unlisted)
    const readMs = source.env.clock.monotonicMs()
    const cuts = this.#cuts
    if (cuts?.needsReadings === true && !hasGap)
      cuts.noteReading({ beganMs, groups: this.offsets.unwritten(committed, this.copier.topics) })
    const running = () =>
      partitions.filter(
        (partition) => !partition.isStopped && !partition.owner.isDropped && partition.delay === undefined,
      )
    for (let waitedMs = 0; waitedMs < OFFSETS_WAIT_MS; waitedMs += POLL_MS) {
      if (running().every(({ copiedUpToMs }) => copiedUpToMs >= readMs)) break
      await this.#pause(POLL_MS)
    }
    const isAhead = (): boolean => cuts?.covers(readMs) === false && this.copier.topics.size > 0
    while (!this.#isOver && isAhead()) await this.#pause(POLL_MS)
    if (this.#isOver) return
    const held = partitions.filter((partition) => !partition.isStopped && !partition.owner.isDropped)
    const confirmed = this.#confirmedOffsets.take(committed, readMs, held)
    await this.offsets.copy(confirmed, held, GROUP_RETRY_MS)
    if (this.#isOver) return
    // Copy the routes in the background. They need the controller, and the next round of offsets must not wait for it.
    if (!this.#isCopyingRoutes) {
      this.#isCopyingRoutes = true
      this.copyRoutes(committed).then(() => (this.#isCopyingRoutes = false), this.#end.reject)
    }
    const { skipped, failed } = this.offsets.outcome
    const problems = Array.from(new Map([...skipped, ...failed, ...unreadable]), ([name, message]): LinkProblem => {
      const severity = failed.has(name) || unreadable.has(name) ? 'error' : 'warning'
      return { kind: 'group', severity, name, message: `not copied: ${message}` }
    })
    const asOfMs = Math.min(readMs, this.#confirmedOffsets.asOfMs(running()))
    this.problems.copied(
      'group',
      [...problems, ...this.offsets.problems, ...this.routes.problems],
      unlisted === undefined ? asOfMs : -Infinity,
    )
    if (unlisted !== undefined) this.#fail('list all groups', 'group', unlisted)
    const all = committed.flatMap(({ topics }) => topics.flatMap((topic) => topic.partitions))
    const bytes = all.reduce((sum, { shareState }) => sum + (shareState?.data.length ?? 0), 0)
    if (bytes > SHARE_STATE_BYTES_PER_MS) await this.#pause(Math.floor(bytes / SHARE_STATE_BYTES_PER_MS))
  }

  /** If a coordinator failed to list its groups, adds previously seen groups that are now missing to `unreadable`. */
  #noteUnread(committed: readonly GroupCommittedOffsets[], unreadable: Map<string, string>, unlisted: unknown): void {
    const linked = committed.filter(({ topics }) => topics.some(({ name }) => this.copier.topics.has(name)))
    const read = new Set(committed.map(({ group }) => group))
    for (const group of this.#knownGroups) {
      if (unlisted !== undefined && !read.has(group) && !unreadable.has(group))
        unreadable.set(group, "the source's groups could not all be listed")
    }
    this.#knownGroups = new Set([...linked.map(({ group }) => group), ...unreadable.keys()])
    this.#unreadableGroups = unreadable
  }

  /**
   * Runs `round` in a loop, reporting failures as problems of `kind`. Cluster errors while copying group offsets never
   * stop the link.
   */
  #repeat(task: string, round: () => Promise<void>, kind?: LinkProblemKind): void {
    const isRetried = kind === 'group' ? isExpectedLinkError : isTransient
    const loop = async (): Promise<void> => {
      while (!this.#isOver) {
        try {
          await round()
        } catch (error) {
          if (this.#isOver || !isRetried(error)) throw error
          this.#fail(task, kind, error)
          await this.#pause(RETRY_MS)
        }
      }
    }
    loop().catch(this.#end.reject)
  }

  #fail(task: string, kind: LinkProblemKind | undefined, error: unknown): void {
    if (kind !== undefined) this.problems.failed(kind, error)
    if (kind === 'topic') this.problems.failed('config', error)
    this.#warn(`${task}; retrying`, error)
  }

  #warn(task: string, error: unknown): void {
    this.#quietLog.warn(`the link could not ${task}`, { reason: messageOfError(error) })
  }

  #pause(delayMs: number, isDue = () => false): Promise<void> {
    return this.#waiting.until(() => this.#isOver || isDue(), delayMs, this.#options.source.env)
  }
}
