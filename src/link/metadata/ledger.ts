// Remembers in the destination which ACLs and quotas a link created, so that it never removes an operator's (decision 0053). An item is
// recorded before it is created, and forgotten after it is removed.

import { LINK_LEDGER_TOPIC } from '../../base/link-status.ts'
import { createTopic, describeTopics } from '../../client/admin/topics.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { findOffsets } from '../../client/partition-offsets.ts'
import { Producer } from '../../client/producer/producer.ts'
import { recordsOf } from '../../records/read.ts'
import { sha256Base64Url } from '../../security/sha256.ts'
import { readStoredBatches } from '../inspect/batch-reader.ts'
import { type LinkScope, withAclHint } from './scope.ts'

type LedgerKind = 'acl' | 'quota' | 'registry'

const PARTITION = { topic: LINK_LEDGER_TOPIC, partition: 0 }
const FORMAT_VERSION = 1
const NEEDED_ACL = `Create, Read and Write on the topic ${LINK_LEDGER_TOPIC} of this cluster`
const RECORDS_AT_ONCE = 10_000

/** The methods throw LinkError and the client's errors. */
export class LinkOwnershipLedger {
  readonly #cluster: Cluster
  readonly #prefix: string
  readonly #keys = new Set<string>()
  #exists = false

  private constructor(cluster: Cluster, prefix: string) {
    this.#cluster = cluster
    this.#prefix = prefix
  }

  static async read(
    { destination, sourceClusterId }: Pick<LinkScope, 'destination' | 'sourceClusterId'>,
    kind: LedgerKind,
  ): Promise<LinkOwnershipLedger> {
    const ledger = new LinkOwnershipLedger(destination, `${FORMAT_VERSION} ${kind} ${sourceClusterId} `)
    await withAclHint(NEEDED_ACL, ledger.#load())
    return ledger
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
      describeTopics(this.#cluster, [LINK_LEDGER_TOPIC]),
    )
    if (!this.#exists) return
    // Only an established leader answers ListOffsets, so the fetches that follow see every acknowledged record.
    await findOffsets(this.#cluster, [{ ...PARTITION, at: 'end' }])
    for await (const { bytes } of readStoredBatches(this.#cluster, PARTITION, 0)) {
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
      const topic = { name: LINK_LEDGER_TOPIC, partitions: 1, configs: { 'cleanup.policy': 'compact' } }
      await succeedsUnless('TOPIC_ALREADY_EXISTS', withAclHint(NEEDED_ACL, createTopic(this.#cluster, topic)))
      this.#exists = true
    }
    const producer = new Producer(this.#cluster, {
      autoCreateTopics: false,
      deliveryTimeoutMs: this.#cluster.requestTimeoutMs,
    })
    try {
      for (let at = 0; at < keys.length; at += RECORDS_AT_ONCE) {
        const some = keys.slice(at, at + RECORDS_AT_ONCE)
        await Promise.all(some.map((key) => producer.send({ ...PARTITION, key: Buffer.from(key), value })))
      }
    } finally {
      producer.abort()
    }
  }
}

async function succeedsUnless(expected: KafkaError['error'], request: Promise<unknown>): Promise<boolean> {
  try {
    await request
    return true
  } catch (error) {
    if (error instanceof KafkaError && error.error === expected) return false
    throw error
  }
}
