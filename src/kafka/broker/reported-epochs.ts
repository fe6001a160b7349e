// The highest leader epoch that this node has reported for each partition, which never decreases (law R15 in
// docs/laws.md). A client that gets -1 forgets the epoch that it had, and then believes any older response.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { Clock } from '#foundation/env/env.ts'

/** No leader has a lower epoch. */
const FIRST_EPOCH = 1
/**
 * A deposed leader steps down long before this. One that still leads in a lower epoch has a log whose history began
 * again, as after an operator has accepted the loss of all replicas for a second time, and hiding it would keep its
 * partition offline.
 */
export const DEPOSED_LEADER_MS_MAX = 10_000
/** Deleted topics are swept once the map exceeds twice the number of topics by this many. */
const SWEEP_SLACK = 64

interface TopicEpochs {
  /** By partition. */
  readonly highest: number[]
  /** The leaders with a lower epoch, by partition. */
  hidden?: Map<number, { readonly epoch: number; readonly sinceMs: number }>
}

export class ReportedEpochs {
  /** Rises with every epoch, so that a cached description can tell that it is outdated. */
  version = 0
  readonly #byTopicId = new Map<string, TopicEpochs>()
  readonly #clock: Clock
  readonly #topicsById: () => { readonly size: number; has(topicId: string): boolean }

  constructor(clock: Clock, topicsById: () => { readonly size: number; has(topicId: string): boolean }) {
    this.#clock = clock
    this.#topicsById = topicsById
  }

  /** Returns the epoch to report, given that some leader has had `epoch`. */
  raise(topic: Pick<TopicImage, 'id'>, index: number, epoch: number): number {
    const { highest } = this.#of(topic.id)
    const reported = highest[index] ?? FIRST_EPOCH
    if (epoch <= reported) return reported
    this.version++
    return (highest[index] = epoch)
  }

  /** Whether a live leader of this epoch may be reported. */
  admits(topic: Pick<TopicImage, 'id'>, index: number, epoch: number): boolean {
    const epochs = this.#of(topic.id)
    if (epoch < this.raise(topic, index, epoch)) {
      const nowMs = this.#clock.monotonicMs()
      const hidden = (epochs.hidden ??= new Map())
      if (hidden.get(index)?.epoch !== epoch) hidden.set(index, { epoch, sinceMs: nowMs })
      if (nowMs - hidden.get(index)!.sinceMs < DEPOSED_LEADER_MS_MAX) return false
      epochs.highest[index] = epoch
    }
    epochs.hidden?.delete(index)
    return true
  }

  #of(topicId: string): TopicEpochs {
    return this.#byTopicId.getOrInsertComputed(topicId, this.#create)
  }

  readonly #create = (): TopicEpochs => {
    const topics = this.#topicsById()
    if (this.#byTopicId.size > 2 * topics.size + SWEEP_SLACK) {
      for (const id of this.#byTopicId.keys()) if (!topics.has(id)) this.#byTopicId.delete(id)
    }
    return { highest: [] }
  }
}
