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
/** How long a group's retriable error may delay the other groups, before the backup goes on without it. */
const GROUP_RETRY_MS_MAX = 30_000

const isDenied = ({ error }: KafkaError): boolean => error === 'GROUP_AUTHORIZATION_FAILED'

export interface GroupOffsetsPollerOptions {
  readonly cluster: Cluster
  readonly quietLog: QuietLog
  /** A retriable error becomes a persistent problem once every read has failed for this long. */
  readonly timeoutMs: number
  /** Returns the topic ids by topic name. */
  topicIds(): ReadonlyMap<string, string>
  /** Reads the newest offsets that the backup has, in the previous copy if this one has none yet. Throws ObjectStoreError. */
  readStored(): Promise<readonly OffsetsOfGroup[]>
  /** `skipped` names the groups that could not be read. */
  take(offsets: EncodedOffsets, skipped: readonly BackupProblem[]): void
  /** Called with an unexpected error, which indicates a bug. */
  failed(error: unknown): void
}

export class GroupOffsetsPoller {
  readonly #options: GroupOffsetsPollerOptions
  readonly #closing = new Condition()
  /** One problem for each group that the last completed read skipped. */
  #skipped: readonly BackupProblem[] = []
  /** Since when each group has been failing for another reason than a missing ACL, on the monotonic clock. */
  #groupsFailingSinceMs: ReadonlyMap<string, number> = new Map()
  /** Set while every read fails. `sinceMs` is monotonic. */
  #failure: (BackupProblem & { readonly sinceMs: number }) | undefined
  #isClosed = false

  constructor(options: GroupOffsetsPollerOptions) {
    this.#options = options
  }

  /** How long every read has been failing, for all groups or for one. */
  get failingMs(): number {
    const nowMs = this.#options.cluster.env.clock.monotonicMs()
    let sinceMs = this.#failure?.sinceMs ?? nowMs
    for (const groupMs of this.#groupsFailingSinceMs.values()) sinceMs = Math.min(sinceMs, groupMs)
    return nowMs - sinceMs
  }

  /** True if reads will keep failing until an operator acts. */
  get isRefused(): boolean {
    return this.#failure?.isLasting === true
  }

  get problems(): readonly BackupProblem[] {
    const isTold = this.isRefused || this.failingMs >= FAILING_MS
    return this.#failure !== undefined && isTold ? [this.#failure, ...this.#skipped] : this.#skipped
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
    const unread = new Map<string, KafkaError>()
    const onFailure = (group: string | null, error: unknown): void => {
      if (group === null || !(error instanceof KafkaError)) throw error
      unread.set(group, error)
    }
    const groups = await fetchAllGroupOffsets(this.#options.cluster, { onFailure })
    for (const { group } of groups) unread.delete(group)
    this.#throwIfWorthRetrying(unread)
    // Each write replaces all offsets, so a group that was left out would be missing from a restore.
    const stored = unread.size === 0 ? [] : await this.#options.readStored()
    const retained = stored.filter(({ group }) => unread.has(group))
    const offsets = encodeOffsets(groups, topicIds, retained)
    this.#skipped = Array.from(unread, ([group, error]) => ({
      text: isDenied(error)
        ? `the backup is not authorized to read the offsets of group ${group}: give its user the Describe ACL on all groups`
        : `the backup can't read the ${error.message}`,
      isLasting: true,
    }))
    this.#failure = undefined
    this.#options.take(offsets, this.#skipped)
    return Math.max(OFFSETS_MS, (offsets.bytes.length / OFFSETS_BYTES_PER_S) * 1000)
  }

  /** Records which groups are failing, and throws an error that may still pass, such as that of a coordinator change. */
  #throwIfWorthRetrying(errors: ReadonlyMap<string, KafkaError>): void {
    const nowMs = this.#options.cluster.env.clock.monotonicMs()
    const failing = [...errors].filter(([, error]) => !isDenied(error))
    const sinceMs = new Map(failing.map(([group]) => [group, this.#groupsFailingSinceMs.get(group) ?? nowMs]))
    this.#groupsFailingSinceMs = sinceMs
    for (const [group, error] of failing) {
      if (error.retriable && nowMs - sinceMs.get(group)! < GROUP_RETRY_MS_MAX) throw error
    }
  }

  #failed(error: unknown): number {
    const { cluster, quietLog, timeoutMs } = this.#options
    if (this.#isClosed) return 0
    const isOfClient = error instanceof KafkaError || error instanceof RequestError || error instanceof ClientError
    if (!isOfClient && !(error instanceof ObjectStoreError)) {
      this.#options.failed(error)
      return OFFSETS_MS
    }
    const nowMs = cluster.env.clock.monotonicMs()
    const sinceMs = this.#failure?.sinceMs ?? nowMs
    this.#failure = {
      text: `committed offsets can't be read: ${error.message}`,
      isLasting: isOfClient && (!isTransient(error) || nowMs - sinceMs >= timeoutMs),
      sinceMs,
    }
    quietLog.warn('failed to read committed offsets; retrying', { reason: error.message })
    return this.isRefused ? OFFSETS_MS : RETRY_MS
  }
}
