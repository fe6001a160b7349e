// The public types of `chronik/keys`.

import type { CommonQueueOptions, JobDeserializer, JobEncoding, JobSerializer } from '#clients/queue/types.ts'

export interface KeyReaderOptions extends Pick<CommonQueueOptions, 'bootstrap' | 'tls' | 'sasl'> {
  /** Default: `chronik-keys`. */
  readonly clientId?: string | undefined
  /** How long a lookup may wait for a leader, for the index or for an open transaction. Default: 10,000. */
  readonly timeout?: number | undefined
  /** How values are decoded. Default: `json`. */
  readonly encoding?: JobEncoding | undefined
  /** Replaces `encoding`. It has the signature of Confluent's deserializers. */
  readonly deserializer?: JobDeserializer | undefined
  /** Turns the argument of `get` into the key's bytes. It has the signature of Confluent's serializers. */
  readonly keySerializer?: JobSerializer | undefined
  /** Asks only the partition that Java's default partitioner chooses. By default, all partitions are asked. */
  readonly partitioner?: 'murmur2' | undefined
}

export interface KeyGetOptions {
  /** The only partition to ask. */
  readonly partition?: number | undefined
  /** Skips the leader's check of its leadership, and the wait for open transactions. */
  readonly stale?: boolean | undefined
}

export interface LatestKeyRecord<Value = unknown> {
  readonly value: Value
  readonly partition: number
  readonly offset: number
  /** Milliseconds since 1970, or -1. */
  readonly timestamp: number
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[]
}

export type KeyReaderErrorCode =
  /** Authentication failed, or the Read ACL on the topic is missing. */
  | 'unauthorized'
  /** The cluster is not Chronik, or runs an earlier version. */
  | 'unsupported'
  /** The topic or partition does not exist, or the topic has no key index. */
  | 'refused'
  /** No answer was certain within the timeout. The lookup can be repeated. */
  | 'unavailable'
  /** The record's value does not have the reader's `encoding`. */
  | 'undecodable'
  | 'closed'
