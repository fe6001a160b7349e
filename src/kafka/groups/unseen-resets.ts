// The resets of one group's offsets that the lag monitor has not seen yet: at most one for each partition. Only the
// group's coordinator has them, and only in memory.

export interface ObservedReset {
  readonly topic: string
  readonly partition: number
  readonly from: number
  readonly to: number
  /** False if a consumer that uses `assign()` may have sent it, because that consumer sends the same request. */
  readonly isOfTool: boolean
  /** A share group had finished some of the records in between. */
  readonly hasFinishedSome?: boolean
}

/** The default client ids of Chronik's command line, of its HTTP API, and of Kafka's admin client and tools. */
const TOOL_CLIENT_ID = /^(chronik-cli|chronik-api|adminclient-\d+)$/

export const isToolClientId = (clientId: string): boolean => TOOL_CLIENT_ID.test(clientId)

const keyOf = (topic: string, partition: number): string => `${partition} ${topic}`

export class UnseenResets {
  readonly #resets = new Map<string, ObservedReset>()

  /** A reset that follows an unseen one continues it. */
  add(reset: ObservedReset): void {
    const unseen = this.get(reset.topic, reset.partition)
    const isContinued = unseen?.to === reset.from && unseen.isOfTool === reset.isOfTool
    this.#resets.set(keyOf(reset.topic, reset.partition), isContinued ? { ...unseen, to: reset.to } : reset)
  }

  get(topic: string, partition: number): ObservedReset | undefined {
    return this.#resets.size === 0 ? undefined : this.#resets.get(keyOf(topic, partition))
  }

  delete(topic: string, partition: number): void {
    this.#resets.delete(keyOf(topic, partition))
  }

  /** Keeps a later reset of the same partition. */
  forget(reset: ObservedReset): void {
    if (this.get(reset.topic, reset.partition) === reset) this.delete(reset.topic, reset.partition)
  }
}
