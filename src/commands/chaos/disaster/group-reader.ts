// The consumer group of `chronik chaos disaster`. It tails the topic and commits its offsets, so that the checks can
// verify them in the cluster that is restored from the backup.

import { Cluster } from '#clients/client/cluster.ts'
import type { ClientEnv } from '#clients/client/client-env.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, fetchCommitted, NON_MEMBER_COMMITTER } from '#clients/client/consumer/group-offsets.ts'
import type { RetryLimits } from '#clients/client/retrying.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import type { TopicReadTarget } from '#commands/testbed/clients/whole-log.ts'
import type { HistoryRecorder } from '#commands/testbed/history/recorder.ts'
import { crcOf, recordIdOfValue } from '#commands/testbed/history/tokens.ts'
import { sleep } from '#commands/testbed/processes/process.ts'

const GROUP = 'readers'
const POLL_MS = 500
const REST_MS = 50

export interface AcknowledgedCommit {
  /** The commit's invocation number in the history. */
  readonly invoked: number
  readonly atMs: number
}

/** A coordinator client that counts requests, so that the history can record whether a commit was retried. */
class CountingCoordinator extends Coordinator {
  requests = 0

  override call<T>(limits: RetryLimits, attempt: (connection: BrokerConnection) => Promise<T>): Promise<T> {
    return super.call(limits, (connection) => {
      this.requests++
      return attempt(connection)
    })
  }
}

export class GroupReader {
  readonly commits: AcknowledgedCommit[] = []
  readonly #cluster: Cluster
  readonly #consumer: Consumer
  readonly #coordinator: CountingCoordinator
  readonly #recorder: HistoryRecorder
  readonly #reading: Promise<void>
  #closed = false
  #isAbandoned = false

  /** `onFailure` is called if the read loop fails before the reader is abandoned. */
  constructor(env: ClientEnv, recorder: HistoryRecorder, where: TopicReadTarget, onFailure: (error: unknown) => void) {
    this.#cluster = new Cluster(env, { bootstrap: addressesOf(where.bootstrap), clientId: GROUP })
    this.#consumer = new Consumer(this.#cluster)
    this.#coordinator = new CountingCoordinator(this.#cluster, GROUP)
    this.#recorder = recorder
    this.#reading = this.#read(where).catch((error: unknown) => {
      if (!this.#isAbandoned) onFailure(error)
    })
  }

  async #read({ topic, partitions }: TopicReadTarget): Promise<void> {
    const all = Array.from({ length: partitions }, (_, partition) => ({ topic, partition }))
    const committed = await this.#committed(all)
    this.#consumer.assign(
      all.map((partition, i) => ({ ...partition, from: { offset: Math.max(0, committed[i] ?? 0) } })),
    )
    while (!this.#closed) {
      const begun = this.#recorder.begin(GROUP)
      const found = await this.#consumer.poll(POLL_MS)
      const records = found.map(({ topic: name, partition, offset, key, value }) => {
        return { topic: name, partition, offset, value: recordIdOfValue(value), crc: crcOf(key, value) }
      })
      if (records.length === 0) {
        this.#recorder.end(begun, undefined)
        continue
      }
      this.#recorder.end(begun, { kind: 'poll', group: GROUP, records })
      await this.#commit()
      await sleep(REST_MS)
    }
  }

  /** Fetches the committed offset of each partition, or -1 if it has none. */
  async #committed(all: readonly { readonly topic: string; readonly partition: number }[]): Promise<readonly number[]> {
    const { requestTimeoutMs } = this.#cluster
    const begun = this.#recorder.begin(GROUP)
    const found = await fetchCommitted(this.#coordinator, GROUP, all, requestTimeoutMs)
    const positions = all.map((topicPartition) => {
      const offset = found.find(({ partition }) => partition === topicPartition.partition)?.offset ?? -1
      return { ...topicPartition, offset }
    })
    this.#recorder.end(begun, { kind: 'committed', group: GROUP, positions })
    return positions.map(({ offset }) => offset)
  }

  async #commit(): Promise<void> {
    const positions = this.#consumer.consumed()
    const common = { kind: 'commit', group: GROUP, positions } as const
    const unknown = { ...common, retried: true, outcome: 'indeterminate' } as const
    const begun = this.#recorder.begin(GROUP, unknown)
    const { requestTimeoutMs } = this.#cluster
    const before = this.#coordinator.requests
    await commitOffsets(this.#coordinator, GROUP, positions, NON_MEMBER_COMMITTER, requestTimeoutMs)
    const retried = this.#coordinator.requests > before + 1
    this.#recorder.end(begun, { ...common, retried, outcome: 'ok' })
    this.commits.push({ invoked: begun.invoked, atMs: nowMs() })
  }

  /** Stops reading after the current poll and its commit. */
  async close(): Promise<void> {
    this.#closed = true
    this.#consumer.wakeUp()
    await this.#reading
    this.abandon()
  }

  /** Closes the client without waiting, for use when its cluster has been destroyed. */
  abandon(): void {
    this.#isAbandoned = true
    this.#closed = true
    this.#consumer.close()
    this.#cluster.close()
  }
}
