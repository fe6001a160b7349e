// Keeps reading the committed offsets of all groups while a backup runs.

import { fetchAllGroupOffsets } from '../client/admin/all-offsets.ts'
import { ClientError, isTransient, KafkaError, RequestError } from '../client/client-error.ts'
import type { Cluster } from '../client/cluster.ts'
import type { QuietLog } from '../env/quiet-log.ts'
import { ObjectStoreError } from '../objects/object-store.ts'
import type { BackupProblem } from './backup-problems.ts'
import type { OffsetsOfGroup } from './chunk-index.ts'
import { type EncodedOffsets, encodeOffsets } from './cluster-state.ts'
import { Condition } from '../env/condition.ts'

const OFFSETS_MS = 5_000
/** The offsets are always written in full, so large sets are polled less often to stay within this byte rate. */
const OFFSETS_BYTES_PER_S = 50_000
const RETRY_MS = 500
/** How long reads may fail before that is reported as a problem. Longer than an election takes. */
const FAILING_MS = 10_000

export interface GroupOffsetsPollerOptions {
  readonly cluster: Cluster
  readonly quietLog: QuietLog
  /** Returns the topic ids by topic name. */
  topicIds(): ReadonlyMap<string, string>
  /** Reads the newest offsets that the backup copy has. Throws ObjectStoreError. */
  readStored(): Promise<readonly OffsetsOfGroup[]>
  take(offsets: EncodedOffsets): void
  /** Called with an unexpected error, which indicates a bug. */
  failed(error: unknown): void
}

export class GroupOffsetsPoller {
  readonly #options: GroupOffsetsPollerOptions
  readonly #closing = new Condition()
  /** The groups that the last read was not authorized to read. */
  #unauthorized: readonly string[] = []
  /** Set while every read fails. `sinceMs` is monotonic. */
  #failure: (BackupProblem & { readonly sinceMs: number }) | undefined
  #isClosed = false

  constructor(options: GroupOffsetsPollerOptions) {
    this.#options = options
  }

  /** How long every read has been failing. */
  get failingMs(): number {
    const nowMs = this.#options.cluster.env.clock.monotonicMs()
    return nowMs - (this.#failure?.sinceMs ?? nowMs)
  }

  /** True if reads will keep failing until an operator acts. */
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

  /** Reads all offsets once. Returns the delay before the next read in ms, as `#failed` does. */
  async #read(): Promise<number> {
    const topicIds = this.#options.topicIds()
    const unauthorized: string[] = []
    const onFailure = (group: string | null, error: unknown): void => {
      const isDenied = error instanceof KafkaError && error.error === 'GROUP_AUTHORIZATION_FAILED'
      if (group === null || !isDenied) throw error
      unauthorized.push(group)
    }
    const groups = await fetchAllGroupOffsets(this.#options.cluster, { onFailure })
    // Each write replaces all offsets, so a group that was left out would be missing from a restore.
    const unread = new Set(unauthorized)
    for (const { group } of groups) unread.delete(group)
    const stored = unread.size === 0 ? [] : await this.#options.readStored()
    const retained = stored.filter(({ group }) => unread.has(group))
    const offsets = encodeOffsets(groups, topicIds, retained)
    this.#unauthorized = unauthorized
    this.#failure = undefined
    this.#options.take(offsets)
    return Math.max(OFFSETS_MS, (offsets.bytes.length / OFFSETS_BYTES_PER_S) * 1000)
  }

  #failed(error: unknown): number {
    const { cluster, quietLog } = this.#options
    if (this.#isClosed) return 0
    const isOfClient = error instanceof KafkaError || error instanceof RequestError || error instanceof ClientError
    if (!isOfClient && !(error instanceof ObjectStoreError)) {
      this.#options.failed(error)
      return OFFSETS_MS
    }
    this.#failure = {
      text: `committed offsets can't be read: ${error.message}`,
      isLasting: isOfClient && !isTransient(error),
      sinceMs: this.#failure?.sinceMs ?? cluster.env.clock.monotonicMs(),
    }
    quietLog.warn('failed to read committed offsets; retrying', { reason: error.message })
    return this.isRefused ? OFFSETS_MS : RETRY_MS
  }
}
