// Makes one page for all tails of a group, and then ends. A page reaches as far as the feeds do, so tails that keep up
// arrive at one position, wherever they began.

import type { Env } from '#foundation/env/env.ts'
import { backoffMs, sleepFor } from '#foundation/env/retry.ts'
import type { ApiContext } from '../api/context.ts'
import { noLeaderError } from '../api/leaders.ts'
import { eventText, idText, problemText } from './events.ts'
import type { Feeds, TopicFeeds } from './feeds.ts'
import { type Page, PageDraft, type PageLimit, type PageTools, type TailView, textPage } from './page.ts'
import type { PartitionFeed } from './partition-feed.ts'
import { layoutOf, locate, type Located, type TailPosition } from './position.ts'

export interface TailGroupParts {
  readonly context: ApiContext
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly feeds: Feeds
  readonly tools: PageTools
  /** Runs `build` when it is the tail group's turn. */
  readonly inTurn: <T>(group: TailGroup, build: (limit: PageLimit) => Promise<T>) => Promise<T>
}

/** What a tail group hands on to the next one, apart from its position. */
export interface TailGroupState {
  /** The consecutive checks after which a partition could not be read. */
  readonly failures: number
  readonly checkAtMs: number
  /** Whether the tails were told of a silent leader. */
  readonly isTold: boolean
  /** The partition that comes first in the next page, so that a busy one can't crowd out the others. */
  readonly firstPartition: number
}

export const FIRST_STATE: TailGroupState = { failures: 0, checkAtMs: 0, isTold: false, firstPartition: 0 }

const CHECK_BACKOFF = { firstMs: 50, maxMs: 1_000 }
/** About three seconds, which is longer than an election. */
const FAILURES_UNTOLD_MAX = 6
const QUIET_MS = 5_000
const NO_MEMORY_PAUSE_MS = 100

export const tailGroupKeyOf = (view: TailView, position: TailPosition, { isTold }: TailGroupState): string =>
  `${view.key} ${isTold} ${position.id}`

export class TailGroup {
  readonly key: string
  readonly view: TailView
  readonly members = new Set<{ take(page: Page, state: TailGroupState): void }>()
  /** The size of the next record, while the memory for pages has no room for it. */
  refusedBytes: number | undefined
  readonly #parts: TailGroupParts
  #position: TailPosition
  #state: TailGroupState
  readonly #failed = new Set<number>()

  constructor(parts: TailGroupParts, view: TailView, position: TailPosition, state: TailGroupState) {
    this.#parts = parts
    this.key = tailGroupKeyOf(view, position, state)
    this.view = view
    this.#position = position
    this.#state = state
  }

  get state(): TailGroupState {
    return this.#state
  }

  /** Returns undefined if all members have left. Throws ApiError, BadBatchError and the errors of the Kafka client. */
  async nextPage(): Promise<Page | undefined> {
    const { env, context, feeds, inTurn } = this.#parts
    while (this.members.size > 0) {
      const { offsets, epochs, layout, topicId } = this.#position
      const isDoubtful =
        epochs.size < offsets.size || this.#failed.size > 0 || layout !== layoutOf(context, this.view.topic)
      const checkInMs = isDoubtful ? this.#state.checkAtMs - env.clock.monotonicMs() : Infinity
      if (checkInMs <= 0) {
        const page = await this.#check()
        if (page !== undefined) return page
        continue
      }
      const topic = feeds.of(this.view, topicId)
      const failures = this.#failed.size
      if (this.#request(topic)) {
        const page = await inTurn(this, (limit) => this.#read(limit))
        if (page !== undefined) return page
        await sleepFor(env.timers, NO_MEMORY_PAUSE_MS)
      } else if (this.#failed.size === failures) {
        let wakes = 0
        await topic.changed.until(() => wakes++ > 0, checkInMs, isDoubtful ? env : undefined)
      }
    }
    return undefined
  }

  /** Asks for the records that the feeds lack. Returns whether they have any. */
  #request(topic: TopicFeeds): boolean {
    let hasRecords = false
    for (const feed of this.#feedsIn(topic)) {
      const { partition } = feed.place
      const offset = this.#position.offsets.get(partition)!
      if (feed.sliceAt(offset) !== undefined) hasRecords = true
      else this.#parts.feeds.want(feed, offset, this.#failed)
    }
    return hasRecords
  }

  *#feedsIn(topic: TopicFeeds): Iterable<PartitionFeed> {
    for (const [partition, epoch] of this.#position.epochs)
      if (!this.#failed.has(partition)) yield topic.feedOf(partition, epoch)
  }

  async #read(limit: PageLimit): Promise<Page | undefined> {
    const { env, feeds, tools } = this.#parts
    const draft = new PageDraft(this.view, this.#position, limit, tools)
    const all = [...this.#feedsIn(feeds.of(this.view, this.#position.topicId))]
    const first = Math.max(
      0,
      all.findIndex(({ place }) => place.partition === this.#state.firstPartition),
    )
    for (let i = 0; i < all.length && !draft.isFull; i++) {
      await draft.read(all[(first + i) % all.length]!)
      if (draft.isFull)
        this.#state = { ...this.#state, firstPartition: all[(first + i + 1) % all.length]!.place.partition }
    }
    this.refusedBytes = draft.refusedBytes
    const page = await draft.finish(env.clock.monotonicMs())
    if (page?.next === undefined || this.#failed.size === 0) return page
    const epochs = new Map([...page.next.epochs].filter(([partition]) => !this.#failed.has(partition)))
    return { ...page, next: { ...page.next, epochs } }
  }

  /** Returns a page if there is something to tell. */
  async #check(): Promise<Page | undefined> {
    const { context, env } = this.#parts
    const before = this.#position
    const cursor = { offsets: before.offsets, stamp: before.stamp, isAltered: false }
    const located = await locate(context, this.view, { cursor })
    const { position = { ...before, epochs: new Map() }, silent } = located
    const nowMs = env.clock.monotonicMs()
    // A fetch may keep failing although every check succeeds, so only a quiet time resets the back-off.
    const isRepeated = nowMs - this.#state.checkAtMs < QUIET_MS || silent.length > 0
    const failures = isRepeated ? this.#state.failures + 1 : 1
    const wasTold = this.#state.isTold
    const isTold = silent.length > 0 && (wasTold || failures > FAILURES_UNTOLD_MAX)
    this.#state = { ...this.#state, failures, isTold, checkAtMs: nowMs + backoffMs(CHECK_BACKOFF, failures) }
    this.#position = position
    this.#failed.clear()
    let text = gapsText(located) || (position.id === before.id ? '' : idText(position.id))
    if (isTold && !wasTold) text += problemText(noLeaderError({ topic: this.view.topic, partition: silent[0]! }))
    if (wasTold && !isTold) text += readyText(position)
    return text === '' ? undefined : textPage(text, position)
  }
}

export const gapsText = ({ gaps, position }: Located): string =>
  gaps.length === 0 ? '' : eventText({ gaps }, { type: 'gaps', id: position?.id })

export const readyText = ({ id, offsets }: TailPosition): string =>
  eventText({ partitions: offsets.size }, { type: 'ready', id })
