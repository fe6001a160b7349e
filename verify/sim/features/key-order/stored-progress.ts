// A model of what the share coordinator holds for the main cluster's group, built from the commands that leaders send it and from its
// responses. It shares nothing with the code that orders keys.

import { DeliveryState, isDeliveryDone, type StateBatch } from '#kafka/share/state/share-state.ts'
import { ShareStateClient } from '#kafka/share/state/state-client.ts'
import { StateCommandKind } from '#kafka/share/state/state-commands.ts'
import { decodeBatches } from '#kafka/share/state/state-records.ts'
import { inEachBuild } from '../../cluster/builds.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'

export interface RecordPlace {
  readonly partition: number
  readonly offset: number
}

type Times = Map<string, number>
const nameOf = ({ partition, offset }: RecordPlace): string => `${partition}@${offset}`

export class StoredProgress {
  /** The partitions whose state a leader has read. */
  readonly readPartitions = new Set<number>()
  readonly #world: World
  readonly #finished: Times = new Map()
  readonly #givenUp: Times = new Map()

  /** `isWatched` tells the main cluster's topic from its copies. */
  constructor(world: World, isWatched: (topicId: string) => boolean) {
    this.#world = world
    const watch = ({ prototype }: typeof ShareStateClient): (() => void) =>
      replaceMethod(prototype, 'send', async (_self, original, args) => {
        const [command] = args
        const { kind, partition } = command
        if (!isWatched(command.topicId)) return original(...args)
        if (kind === StateCommandKind.WRITE) this.#note(partition, command.startOffset, command.stateBatches, false)
        const result = await original(...args)
        if (result.errorCode !== 0) return result
        if (kind === StateCommandKind.WRITE) this.#note(partition, command.startOffset, command.stateBatches, true)
        for (const state of kind === StateCommandKind.READ ? result.states : []) {
          this.#note(partition, state.startOffset, decodeBatches(state), true)
          this.readPartitions.add(partition)
        }
        return result
      })
    world.instrument(...inEachBuild(world.plan, ShareStateClient, 'kafka/share/state/state-client.ts').map(watch))
  }

  /** When a leader first knew that the record's end is committed. Infinity if none did. */
  finishedAtMs(place: RecordPlace): number {
    return this.#finished.get(nameOf(place)) ?? Infinity
  }

  /** From when on the state may say that the record is never delivered again. */
  givenUpAtMs(place: RecordPlace): number {
    return this.#givenUp.get(nameOf(place)) ?? Infinity
  }

  #note(partition: number, startOffset: number, batches: Iterable<StateBatch>, isCommitted: boolean): void {
    const below = { firstOffset: 0, lastOffset: startOffset - 1, deliveryState: DeliveryState.ARCHIVED }
    for (const { firstOffset, lastOffset, deliveryState: state } of [below, ...batches]) {
      if (state === DeliveryState.AVAILABLE) continue
      const kinds = isCommitted && isDeliveryDone(state) ? [this.#givenUp, this.#finished] : [this.#givenUp]
      for (let offset = firstOffset; offset <= lastOffset; offset++) {
        const name = nameOf({ partition, offset })
        for (const times of kinds) if (!times.has(name)) times.set(name, this.#world.nowMs)
      }
    }
  }
}
