// The connections that have fetched a mended offset since the last loss. A consumer outside its group can't be removed
// from it, so this is the only sign that it no longer holds a position among the lost records (law R17.8).

import type { CommittedOffsetEntry } from './committed-offsets.ts'

interface GroupClient {
  readonly groupId: string
  readonly connection?: object | undefined
}
type TopicPartition = Pick<CommittedOffsetEntry, 'topic' | 'partition'>

const keyOf = (groupId: string, { topic, partition }: TopicPartition): string => `${topic} ${partition} ${groupId}`

/** Clients can fetch the offsets of any number of groups that don't exist. */
const OFFSETS_MAX = 100_000

export class MendedOffsetFetchers {
  readonly #connections = new Map<string, WeakSet<object>>()

  note({ groupId, connection }: GroupClient, offset: TopicPartition): void {
    if (connection === undefined) return
    this.#connections.getOrInsertComputed(keyOf(groupId, offset), () => new WeakSet()).add(connection)
    if (this.#connections.size > OFFSETS_MAX) this.#connections.delete(this.#connections.keys().next().value!)
  }

  has({ groupId, connection }: GroupClient, offset: TopicPartition): boolean {
    return connection !== undefined && this.#connections.get(keyOf(groupId, offset))?.has(connection) === true
  }

  hasAny({ groupId }: GroupClient, offset: TopicPartition): boolean {
    return this.#connections.has(keyOf(groupId, offset))
  }

  forget(groupId: string, offset: TopicPartition): void {
    this.#connections.delete(keyOf(groupId, offset))
  }

  clear(): void {
    this.#connections.clear()
  }
}
