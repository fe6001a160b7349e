// Copies the last records and group offsets of an idle source before a promotion. It runs its own link, which fences
// any running link process, so the promotion does not depend on another process.
//
// A topic `isDropped` once this process no longer copies it.

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { FoundOffset } from '#clients/client/partition-offsets.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'
import { RunningClusterLink } from '../link-run.ts'
import {
  type LinkedTopic,
  LinkError,
  type PromotionObstacle,
  type PromoteOptions,
  PromotionRefused,
} from '../link-types.ts'
import { groupOffsetsCopyError, type SourceOffsetsSample, obstacleIfCopyStopped } from './source-activity-monitor.ts'

const POLL_MS = 50
const NOTIFY_MS = 2_000
/** The minimum time to wait without progress. Longer than an election in either cluster. */
const TIMEOUT_MS_MIN = 15_000

export class PromotionCatchUp {
  readonly #options: PromoteOptions
  readonly #run: RunningClusterLink
  readonly #ended: Promise<void>
  #failure: { readonly error: unknown } | undefined

  constructor(options: PromoteOptions, links: readonly LinkedTopic[]) {
    const names = new Set(links.map(({ name }) => name))
    this.#options = options
    // With `isDraining`, the link creates no topic, and takes back any topic that another link process takes over.
    this.#run = new RunningClusterLink({ ...options, includesTopic: (name) => names.has(name), isDraining: true })
    this.#ended = this.#run.run().catch((error: unknown) => void (this.#failure = { error }))
  }

  get groups(): RunningClusterLink['offsets']['outcome'] {
    return this.#run.offsets.outcome
  }

  get groupsAhead(): string[] {
    return this.#run.offsets.groupsAhead
  }

  /**
   * Resolves when the destination has the sample's records and group offsets. Throws PromotionRefused, LinkError and
   * client errors.
   */
  async copyUpTo(sample: SourceOffsetsSample): Promise<void> {
    const { copier, writer } = this.#run
    for (;;) {
      await this.untilEqual(sample.ends)
      const { partitions } = copier
      await this.copyOffsets(sample)
      await this.#copyRoutes(sample)
      await this.#run.updateTopicWarnings(this.#options.source.env.clock.monotonicMs())
      await writer.report()
      // Repeat if a link that started meanwhile has fenced some of these writes.
      if (partitions.every(({ owner }) => !owner.isDropped)) return
    }
  }

  /** The problems with individual topics, such as configs that were not copied. */
  get problems(): LinkProblem[] {
    const { problems, offsets } = this.#run
    return [...problems.all.filter(({ name }) => name !== null), ...offsets.problems]
  }

  async copyOffsets({ committed }: SourceOffsetsSample): Promise<void> {
    const { requestTimeoutMs } = this.#options.destination
    await this.#run.offsets.copy(committed, this.#run.copier.partitions, requestTimeoutMs)
    const { failed } = this.groups
    if (failed.size > 0) throw groupOffsetsCopyError(failed)
  }

  async #copyRoutes({ committed }: SourceOffsetsSample): Promise<void> {
    await this.#run.copyRoutes(committed)
    const lines = this.#run.routes.problems.map(({ message }) => `  ${escapeControlCharacters(message)}`)
    const title =
      'nothing was promoted, because failed records would not be found here (--skip group-configs accepts that):'
    if (lines.length > 0) throw new LinkError([title, ...lines].join('\n'))
  }

  async untilEqual(ends: readonly FoundOffset[]): Promise<void> {
    const { source, timeoutMs, onWaiting } = this.#options
    const { clock, timers } = source.env
    const stalled = new Deadline(clock, Math.max(timeoutMs, TIMEOUT_MS_MIN))
    let progress = { bytes: 0, obstacles: Infinity }
    for (let waitedMs = POLL_MS; ; waitedMs += POLL_MS) {
      if (this.#failure !== undefined) throw this.#failure.error
      const obstacles = ends.flatMap((end) => this.#obstacleOf(end) ?? [])
      if (obstacles.length === 0) return
      const final = obstacles.filter(({ kind }) => kind !== 'behind')
      // Give the other partitions a moment to finish their checks, so that one error names all obstacles.
      if (final.length === obstacles.length || (final.length > 0 && waitedMs >= NOTIFY_MS))
        throw new PromotionRefused(final)
      const { bytes } = this.#run.copier.copied
      if (bytes > progress.bytes || obstacles.length < progress.obstacles || this.#run.isBusy) {
        progress = { bytes, obstacles: Math.min(obstacles.length, progress.obstacles) }
        stalled.restart()
      }
      if (stalled.isExpired) throw new PromotionRefused(obstacles)
      if (waitedMs % NOTIFY_MS === 0) onWaiting?.(obstacles)
      await sleepFor(timers, POLL_MS)
    }
  }

  /** Releases the topics that are still linked, so that a running link continues. */
  close(): Promise<void> {
    this.#run.stop()
    return this.#ended
  }

  #obstacleOf({ topic, partition, offset }: FoundOffset): PromotionObstacle | undefined {
    const obstacle = (kind: PromotionObstacle['kind'], message: string) => ({ kind, topic, partition, message })
    const copy = this.#run.copier.topics.get(topic)?.partitions[partition]
    const stopped = copy && obstacleIfCopyStopped(topic, copy.state)
    if (stopped !== undefined) return stopped
    const problem = this.#run.problemOf(topic) ?? copy?.delay
    if (problem !== undefined) return obstacle('behind', problem)
    if (copy?.isOpen !== true) return obstacle('behind', 'waiting for its leader in the destination')
    if (copy.confirmedMs === -Infinity) return obstacle('behind', 'waiting for its leader in the source')
    const { highWatermark } = copy.cursor
    if (highWatermark > offset) {
      return obstacle(
        'written',
        `still written to in the source: its end moved from offset ${offset} to ${highWatermark}`,
      )
    }
    if (copy.queue.end !== offset)
      return obstacle('behind', `the copy ends at offset ${copy.queue.end}, and the source at ${offset}`)
    // `plan` has the topic settings that the destination last accepted. `isReady` means that something is left to send.
    if (copy.owner.plan === undefined) return obstacle('behind', 'its configs are not copied yet')
    return copy.isReady ? obstacle('behind', 'its log start offset is not copied yet') : undefined
  }
}
