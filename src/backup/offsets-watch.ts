// Keeps reading the committed offsets of all groups while a backup runs.

import { allCommitted } from '../client/admin/all-offsets.ts'
import { ClientError, isTransient, KafkaError, RequestError } from '../client/client-error.ts'
import type { Cluster } from '../client/cluster.ts'
import type { QuietLog } from '../env/quiet-log.ts'
import type { BackupProblem } from './backup-problems.ts'
import { type EncodedOffsets, encodeOffsets } from './cluster-state.ts'
import { Condition } from '../env/condition.ts'

const OFFSETS_MS = 5_000
/** What groups have committed is written whole, so where that is much, it is written seldom: this many bytes a second. */
const OFFSETS_BYTES_PER_S = 50_000
const RETRY_MS = 500
/** An election takes less. */
const FAILING_MS = 10_000

export interface OffsetsWatchOptions {
  readonly cluster: Cluster
  readonly quietLog: QuietLog
  /** By topic name. */
  topicIds(): ReadonlyMap<string, string>
  take(offsets: EncodedOffsets): void
  /** A bug. */
  failed(error: unknown): void
}

export class OffsetsWatch {
  readonly #options: OffsetsWatchOptions
  readonly #closing = new Condition()
  /** Of the last reading, which lacks them. */
  #unauthorized: readonly string[] = []
  /** While every reading fails; `sinceMs` is monotonic. */
  #failure: (BackupProblem & { readonly sinceMs: number }) | undefined
  #isClosed = false

  constructor(options: OffsetsWatchOptions) {
    this.#options = options
  }

  /** For how long every reading has failed. */
  get failingMs(): number {
    const nowMs = this.#options.cluster.env.clock.monotonicMs()
    return nowMs - (this.#failure?.sinceMs ?? nowMs)
  }

  /** No reading can be expected until an operator acts. */
  get isRefused(): boolean {
    return this.#failure?.isLasting === true
  }

  get problems(): readonly BackupProblem[] {
    const groups = this.#unauthorized.map((group) => ({
      text: `the backup is not authorized to read the offsets of group ${group}: give its user the Describe ACL on all groups`,
      isLasting: true,
    }))
    const isTold = this.isRefused || this.failingMs >= FAILING_MS
    return this.#failure !== undefined && isTold ? [this.#failure, ...groups] : groups
  }

  async run(): Promise<void> {
    const { env } = this.#options.cluster
    while (!this.#isClosed) {
      const waitMs = await this.#read().catch((error: unknown) => this.#failed(error))
      await this.#closing.until(() => this.#isClosed, waitMs, env)
    }
  }

  close(): void {
    this.#isClosed = true
    this.#closing.wake()
  }

  /** Returns the pause before the next reading, as `#failed` does. */
  async #read(): Promise<number> {
    const topicIds = this.#options.topicIds()
    const unauthorized: string[] = []
    const onFailure = (group: string | null, error: unknown): void => {
      const isDenied = error instanceof KafkaError && error.error === 'GROUP_AUTHORIZATION_FAILED'
      if (group === null || !isDenied) throw error
      unauthorized.push(group)
    }
    const groups = await allCommitted(this.#options.cluster, { onFailure })
    const offsets = encodeOffsets(groups, topicIds)
    this.#unauthorized = unauthorized
    this.#failure = undefined
    this.#options.take(offsets)
    return Math.max(OFFSETS_MS, (offsets.bytes.length / OFFSETS_BYTES_PER_S) * 1000)
  }

  #failed(error: unknown): number {
    const { cluster, quietLog } = this.#options
    if (this.#isClosed) return 0
    const isOfClient = error instanceof KafkaError || error instanceof RequestError || error instanceof ClientError
    if (!isOfClient) {
      this.#options.failed(error)
      return OFFSETS_MS
    }
    this.#failure = {
      text: `committed offsets can't be read: ${error.message}`,
      isLasting: !isTransient(error),
      sinceMs: this.#failure?.sinceMs ?? cluster.env.clock.monotonicMs(),
    }
    quietLog.warn('failed to read committed offsets; retrying', { reason: error.message })
    return this.isRefused ? OFFSETS_MS : RETRY_MS
  }
}
