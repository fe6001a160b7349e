// A running link (decision 0052): the record path, and beside it three loops that discover topics, store progress and copy group offsets.

import { Waiting } from '../backup/waiting.ts'
import { allCommitted } from '../client/all-offsets.ts'
import { unlessSlow } from '../client/client-env.ts'
import { isTransient } from '../client/client-error.ts'
import { QuietLog } from '../env/quiet-log.ts'
import { OffsetCopier } from './copy/offset-copier.ts'
import { RecordCopier } from './copy/record-copier.ts'
import { LinkStateWriter } from './copy/state-writer.ts'
import { type DiscoveryOptions, TopicDiscovery } from './copy/topic-discovery.ts'
import type { LinkProgress } from './link-types.ts'

const DISCOVERY_MS_MAX = 10_000
const OFFSETS_INTERVAL_MS = 1_000
/** How long group offsets wait for the records that were written before them. */
const OFFSETS_WAIT_MS = 5_000
const POLL_MS = 100
const RETRY_MS = 500
const RELEASE_MS = 3_000
const LOG_INTERVAL_MS = 60_000

export class LinkRun {
  readonly copier: RecordCopier
  readonly writer: LinkStateWriter
  readonly offsets: OffsetCopier
  readonly #options: DiscoveryOptions
  readonly #discovery: TopicDiscovery
  readonly #quietLog: QuietLog
  readonly #waiting = new Waiting()
  readonly #end = Promise.withResolvers<void>()
  #unreadableGroups = new Map<string, string>()
  #isReportDue = false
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
    this.writer = new LinkStateWriter(destination, this.copier)
    this.offsets = new OffsetCopier(options)
    this.#discovery = new TopicDiscovery(options, this.copier, this.writer)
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
    }
  }

  problemOf(topic: string): string | undefined {
    return this.#discovery.problems.get(topic)
  }

  /** Runs until `stop`, and waits for clusters that are unavailable. Throws LinkError, or a client error that no retry can fix. */
  async run(): Promise<void> {
    this.#repeat('discover topics', async () => {
      await this.#discovery.reconcile()
      await this.#pause(
        this.#options.isDraining === true
          ? RETRY_MS
          : Math.min(this.writer.intervalMs, DISCOVERY_MS_MAX),
      )
    })
    this.#repeat('store its progress', async () => {
      this.#isReportDue = false
      await this.writer.report()
      await this.#pause(POLL_MS)
      await this.#pause(this.writer.intervalMs - POLL_MS, () => this.#isReportDue)
    })
    if (this.#options.isDraining !== true && this.#options.copiesGroups !== false) {
      this.#repeat('copy group offsets', async () => {
        await this.#copyOffsets()
        await this.#pause(OFFSETS_INTERVAL_MS)
      })
    }
    try {
      await this.#end.promise
    } finally {
      this.#isOver = true
      this.#waiting.wake()
      this.copier.close()
      // Without this the lease expires, a little later.
      const released = this.writer
        .report(0)
        .catch((error: unknown) => this.#warn('release its topics', error))
      await unlessSlow(this.#options.source.env.timers, released, RELEASE_MS)
    }
  }

  stop(): void {
    this.#end.resolve()
  }

  /**
   * An offset may stand for output in other partitions, so it waits for the records that were acknowledged before it was read. Under
   * greater lag it is copied anyway, since a group without any offset would skip or repeat far more after a failover.
   */
  async #copyOffsets(): Promise<void> {
    const { source } = this.#options
    // Taken first: a generation that is claimed later must not write these offsets over its predecessor's newer ones.
    const { partitions } = this.copier
    if (partitions.length === 0) return
    const unreadable = new Map<string, string>()
    const committed = await allCommitted(source, {
      onUnauthorized: (group) =>
        unreadable.set(group, "the link's user lacks the Describe ACL on it in the source"),
    })
    for (const [group, reason] of unreadable) {
      if (!this.#unreadableGroups.has(group))
        this.#options.log.warn("a group's offsets are not copied", { group, reason })
    }
    this.#unreadableGroups = unreadable
    const readMs = source.env.clock.monotonicMs()
    const running = () =>
      partitions.filter(
        (one) => !one.isStopped && !one.owner.isDropped && one.waitingFor === undefined,
      )
    for (let waitedMs = 0; waitedMs < OFFSETS_WAIT_MS; waitedMs += POLL_MS) {
      if (running().every(({ copiedUpToMs }) => copiedUpToMs >= readMs)) break
      await this.#pause(POLL_MS)
    }
    // Offsets are read by topic name, so they count only where the source's log has continued the copy since.
    if (!this.#isOver)
      await this.offsets.copy(
        committed,
        running().filter(({ confirmedMs }) => confirmedMs >= readMs),
      )
  }

  #repeat(task: string, round: () => Promise<void>): void {
    const loop = async (): Promise<void> => {
      while (!this.#isOver) {
        try {
          await round()
        } catch (error) {
          if (this.#isOver || !isTransient(error)) throw error
          this.#warn(`${task}; retrying`, error)
          await this.#pause(RETRY_MS)
        }
      }
    }
    loop().catch(this.#end.reject)
  }

  #warn(task: string, error: unknown): void {
    this.#quietLog.warn(`the link could not ${task}`, {
      reason: error instanceof Error ? error.message : String(error),
    })
  }

  #pause(delayMs: number, isDue = () => false): Promise<void> {
    return this.#waiting.until(() => this.#isOver || isDue(), delayMs, this.#options.source.env)
  }
}
