// Fetches records for the Iceberg writer, one topic after another over the same connections. Each read delivers a
// topic's new records in chunks of about `chunkBytes`. Between two reads, the reader fetches nothing and holds no
// records.

import { ClusterFollower } from '#side-processes/cluster-reader/cluster-follower.ts'
import { assert } from '#foundation/base/assert.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Logger } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { PartitionCursor } from './partition-cursor.ts'
import { TopicRead, type TopicReadOptions } from './topic-read.ts'

/** A read never waits for new records. The wait only paces the fetches of a partition that cannot be served yet. */
const FETCH_WAIT_MS = 100
/** A fetch to each broker may be in flight when a chunk is full, so one fetch is a small part of a chunk. */
const FETCHES_PER_CHUNK = 6
const PARTITIONS_PER_FULL_FETCH = 4

export class TopicReader {
  readonly #cluster: Cluster
  readonly #follower: ClusterFollower<PartitionCursor>
  readonly #chunkBytes: number
  #read: TopicRead | undefined

  constructor(cluster: Cluster, log: Logger, chunkBytes: number) {
    const fetchBytesMax = Math.ceil(chunkBytes / FETCHES_PER_CHUNK)
    this.#cluster = cluster
    this.#chunkBytes = chunkBytes
    this.#follower = new ClusterFollower<PartitionCursor>({
      job: 'Iceberg writer',
      cluster,
      log,
      limits: {
        isolation: 'read_committed',
        // A session for each read would fill the brokers' caches and displace those of consumers.
        isSessionless: true,
        fetchWaitMs: FETCH_WAIT_MS,
        fetchBytesMin: 1,
        fetchBytesMax,
        partitionBytesMax: Math.ceil(fetchBytesMax / PARTITIONS_PER_FULL_FETCH),
      },
      mayReadFollower: () => true,
      fetchTimeoutMs: Infinity,
      room: async () => this.#read?.room(),
      take: (cursor, fetched, askedMs) => this.#read?.take(cursor, fetched, askedMs),
      outOfRange: (cursor, leader) => {
        this.#read?.outOfRange(cursor, leader)
        return true
      },
      unauthorized: (topic) => {
        if (topic !== this.#read?.topic) return
        this.#read.fail(new KafkaError(ErrorCode.TOPIC_AUTHORIZATION_FAILED, `fetch of ${topic}`))
      },
      failed: (error) => this.#read?.fail(error),
    })
  }

  async read<T>(options: Omit<TopicReadOptions, 'chunkBytes'>, use: (read: TopicRead) => Promise<T>): Promise<T> {
    assert(this.#read === undefined, 'a reader serves one topic at a time')
    const unfollow = (cursor: PartitionCursor): void => this.#follower.remove(cursor)
    const read = new TopicRead(this.#cluster, { ...options, chunkBytes: this.#chunkBytes }, unfollow)
    this.#read = read
    for (const cursor of read.cursors) this.#follower.add(cursor)
    try {
      return await use(read)
    } finally {
      read.end()
      this.#read = undefined
    }
  }

  /** Ends the current read early. Its caller still gets what has arrived. */
  interrupt(): void {
    this.#read?.end()
  }

  close(): void {
    this.interrupt()
    this.#follower.close()
  }
}
