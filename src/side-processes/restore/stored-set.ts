// A *stored set* is a durable set of strings, kept in a compacted topic (decision 0053). Cluster links and restores
// have no local state, so they use stored sets to remember what they have copied from another cluster, such as ACLs.
// Each item is a record key, prefixed with its kind and source cluster, and a tombstone removes it.

import { createTopic, describeTopics } from '#clients/client/admin/topics.ts'
import { succeedsUnless } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findOffsets, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { recordsOf } from '#foundation/records/read.ts'
import type { AclBinding } from '#foundation/security/acls/acl-binding.ts'
import { normalizeAclHost } from '#foundation/security/acls/acl-host.ts'
import { sha256Base64Url } from '#foundation/security/crypto/sha256.ts'

const FORMAT_VERSION = 1
const RECORDS_AT_ONCE = 10_000

/** An ACL as an item of a stored set, so its format must not change. */
export const aclSetItem = (acl: AclBinding): string =>
  JSON.stringify([
    [acl.resourceType, acl.patternType, acl.resourceName],
    [acl.principal, normalizeAclHost(acl.host), acl.operation, acl.permission],
  ])

export interface StoredSetOptions {
  readonly topic: string
  readonly kind: string
  readonly sourceClusterId: string
  /** Wraps the requests that read and create the topic, to explain their errors. */
  readonly explain?: <T>(request: Promise<T>) => Promise<T>
}

/** The methods throw the client's errors. */
export class StoredSet {
  readonly #cluster: Cluster
  readonly #partition: TopicPartition
  readonly #prefix: string
  readonly #explain: NonNullable<StoredSetOptions['explain']>
  readonly #keys = new Set<string>()
  #exists = false

  private constructor(
    cluster: Cluster,
    { topic, kind, sourceClusterId, explain = (request) => request }: StoredSetOptions,
  ) {
    this.#cluster = cluster
    this.#partition = { topic, partition: 0 }
    this.#prefix = `${FORMAT_VERSION} ${kind} ${sourceClusterId} `
    this.#explain = explain
  }

  static async read(cluster: Cluster, options: StoredSetOptions): Promise<StoredSet> {
    const set = new StoredSet(cluster, options)
    await set.#explain(set.#load())
    return set
  }

  get isEmpty(): boolean {
    return this.#keys.size === 0
  }

  has(item: string): boolean {
    return this.#keys.has(this.#keyOf(item))
  }

  async add(items: readonly string[]): Promise<void> {
    const keys = items.map((item) => this.#keyOf(item)).filter((key) => !this.#keys.has(key))
    await this.#write(keys, new Uint8Array(0))
    for (const key of keys) this.#keys.add(key)
  }

  async keepOnly(items: readonly string[]): Promise<void> {
    const kept = new Set(items.map((item) => this.#keyOf(item)))
    const keys = [...this.#keys].filter((key) => !kept.has(key))
    await this.#write(keys, null)
    for (const key of keys) this.#keys.delete(key)
  }

  /** Returns the record key for an item. It is a hash, so that readers of the topic cannot see the ACLs. */
  #keyOf(item: string): string {
    return this.#prefix + sha256Base64Url(item)
  }

  async #load(): Promise<void> {
    this.#exists = await succeedsUnless(
      'UNKNOWN_TOPIC_OR_PARTITION',
      describeTopics(this.#cluster, [this.#partition.topic]),
    )
    if (!this.#exists) return
    // A leader answers ListOffsets only once it has committed in its own epoch, so the fetches that follow see every
    // acknowledged record.
    await findOffsets(this.#cluster, [{ ...this.#partition, at: 'end' }])
    for await (const { bytes } of readStoredBatches(this.#cluster, this.#partition, 0)) {
      for (const record of recordsOf(bytes, 0)) {
        const key = Buffer.from(record.key ?? []).toString()
        if (record.value === null) this.#keys.delete(key)
        else if (key.startsWith(this.#prefix)) this.#keys.add(key)
      }
    }
  }

  async #write(keys: readonly string[], value: Uint8Array | null): Promise<void> {
    if (keys.length === 0) return
    if (!this.#exists) {
      const topic = { name: this.#partition.topic, partitions: 1, configs: { 'cleanup.policy': 'compact' } }
      await succeedsUnless('TOPIC_ALREADY_EXISTS', this.#explain(createTopic(this.#cluster, topic)))
      this.#exists = true
    }
    const producer = new Producer(this.#cluster, {
      autoCreateTopics: false,
      deliveryTimeoutMs: this.#cluster.requestTimeoutMs,
    })
    try {
      for (let at = 0; at < keys.length; at += RECORDS_AT_ONCE) {
        const some = keys.slice(at, at + RECORDS_AT_ONCE)
        await Promise.all(some.map((key) => producer.send({ ...this.#partition, key: Buffer.from(key), value })))
      }
    } finally {
      producer.abort()
    }
  }
}
