// Polls the committed offsets of all groups while a backup runs. A group that can't be read keeps its earlier offsets,
// and is marked as stale.

import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import { isRequestFailure, isTransient, KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { BackupProblem } from './backup-problems.ts'
import { decodeBackupOffsets, type EncodedOffsets, encodeOffsets } from './cluster-state.ts'
import type { OffsetsAge } from './coverage.ts'
import type { EarlierOffsets } from './earlier-runs.ts'
import { Condition } from '#foundation/env/condition.ts'

const OFFSETS_MS = 5_000
/** The offsets are always written in full, so large sets are polled less often to stay within this byte rate. */
const OFFSETS_BYTES_PER_S = 50_000
const RETRY_MS = 500
/** How long reads may fail before that is reported as a problem. Longer than an election takes. */
const FAILING_MS = 10_000
/**
 * How long a retriable error of a group or a coordinator may delay the other groups, before the backup goes on without
 * it.
 */
const GROUP_RETRY_MS_MAX = 30_000

const isDenied = ({ error }: KafkaError): boolean => error === 'GROUP_AUTHORIZATION_FAILED'

export interface OffsetsReading extends EncodedOffsets {
  readonly age: OffsetsAge
  /** When the first request was sent, on the monotonic clock. */
  readonly beganMs: number
  /** False if it lacks consumer groups that a later reading may get, such as those of a coordinator that is loading. */
  readonly hasAllReadable: boolean
  /** Names the groups that could not be read. */
  readonly skipped: readonly BackupProblem[]
}

export interface GroupOffsetsPollerOptions {
  readonly cluster: Cluster
  readonly quietLog: QuietLog
  /** A retriable error becomes a persistent problem once every read has failed for this long. */
  readonly timeoutMs: number
  /** Returns the topic ids by topic name. */
  topicIds(): ReadonlyMap<string, string>
  /**
   * Reads the newest offsets that the backup has, in the previous base if this one has none yet. Throws
   * ObjectStoreError.
   */
  readStored(): Promise<EarlierOffsets>
  take(reading: OffsetsReading): void
  /** Called with an unexpected error, which indicates a bug. */
  failed(error: unknown): void
}

export class GroupOffsetsPoller {
  readonly #options: GroupOffsetsPollerOptions
  readonly #closing = new Condition()
  #last: OffsetsReading | undefined
  /** Since when each group has been failing for another reason than a missing ACL, on the monotonic clock. */
  #groupsFailingSinceMs: ReadonlyMap<string, number> = new Map()
  /** Set while every read fails, for all groups or for those of one coordinator. `sinceMs` is monotonic. */
  #failure: (BackupProblem & { readonly sinceMs: number }) | undefined
  #isDue = false
  #isClosed = false

  constructor(options: GroupOffsetsPollerOptions) {
    this.#options = options
  }

  get last(): OffsetsReading | undefined {
    return this.#last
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

  /** True if reads have been failing for longer than an election explains. */
  get isFailing(): boolean {
    return this.isRefused || this.failingMs >= FAILING_MS
  }

  get problems(): readonly BackupProblem[] {
    const skipped = this.#last?.skipped ?? []
    return this.#failure !== undefined && this.isFailing ? [this.#failure, ...skipped] : skipped
  }

  async run(): Promise<void> {
    const { env } = this.#options.cluster
    while (!this.#isClosed) {
      this.#isDue = false
      const waitMs = await this.#read().catch((error: unknown) => this.#failed(error))
      await this.#closing.until(() => this.#isClosed || this.#isDue, waitMs, env)
    }
  }

  /** Begins another read as soon as none is running. */
  readNow(): void {
    this.#isDue = true
    this.#closing.wake()
  }

  close(): void {
    this.#isClosed = true
    this.#closing.wake()
  }

  /** Reads all offsets once. Returns the delay before the next read in ms, as `#failed` does. */
  async #read(): Promise<number> {
    const topicIds = this.#options.topicIds()
    const { cluster } = this.#options
    const [readMs, beganMs] = [cluster.env.clock.nowMs(), cluster.env.clock.monotonicMs()]
    const unread = new Map<string, KafkaError>()
    const unlisted: unknown[] = []
    const shareGroups = new Set<string | null>()
    const onFailure = (group: string | null, error: unknown, ofShareGroup = false): void => {
      if (ofShareGroup) shareGroups.add(group)
      if (group === null) unlisted.push(error)
      else if (error instanceof KafkaError) unread.set(group, error)
      else throw error
    }
    const groups = await fetchAllGroupOffsets(cluster, { onFailure, withShareState: true })
    const isListed = unlisted.length === 0
    const mayGoOn = groups.length > 0 && isTransient(unlisted[0]) && this.failingMs >= GROUP_RETRY_MS_MAX
    if (!isListed && !mayGoOn) throw unlisted[0]
    const read = new Set(groups.map(({ group }) => group))
    for (const group of read) unread.delete(group)
    this.#throwIfWorthRetrying(unread)
    // Each write replaces all offsets, so a group that was left out would be missing from a restore.
    const earlier = isListed && unread.size === 0 ? undefined : await this.#earlier()
    const retained = earlier?.groups.filter(({ group }) => (isListed ? unread.has(group) : !read.has(group))) ?? []
    const stale = new Set([...unread.keys(), ...retained.map(({ group }) => group)])
    const sinceMs = new Map(earlier?.age.staleGroups.map((staleGroup) => [staleGroup.group, staleGroup.readMs]))
    const age = {
      readMs,
      listedMs: isListed ? readMs : earlier!.age.listedMs,
      staleGroups: Array.from(stale, (group) => ({ group, readMs: sinceMs.get(group) ?? earlier!.age.readMs })),
    }
    const skipped = Array.from(unread, ([group, error]) => ({
      text: isDenied(error)
        ? `the backup is not authorized to read the offsets of group ${group}: give its user the Describe ACL on all groups`
        : `the backup can't read the ${error.message}`,
      isLasting: true,
    }))
    const hasAllReadable =
      isListed && ![...unread].some(([group, { retriable }]) => retriable && !shareGroups.has(group))
    this.#last = { ...encodeOffsets(groups, topicIds, retained), age, beganMs, hasAllReadable, skipped }
    if (isListed) this.#failure = undefined
    else this.#failed(unlisted[0])
    this.#options.take(this.#last)
    return Math.max(OFFSETS_MS, (this.#last.bytes.length / OFFSETS_BYTES_PER_S) * 1000)
  }

  async #earlier(): Promise<EarlierOffsets> {
    if (this.#last === undefined) return this.#options.readStored()
    return { groups: [...decodeBackupOffsets(this.#last.bytes, 'the last offsets')], age: this.#last.age }
  }

  /**
   * Records which groups are failing, and throws an error that may still pass, such as that of a coordinator change.
   */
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
    if (!isRequestFailure(error) && !(error instanceof ObjectStoreError)) {
      this.#options.failed(error)
      return OFFSETS_MS
    }
    const nowMs = cluster.env.clock.monotonicMs()
    const sinceMs = this.#failure?.sinceMs ?? nowMs
    this.#failure = {
      text: `committed offsets can't be read: ${error.message}`,
      isLasting: isRequestFailure(error) && (!isTransient(error) || nowMs - sinceMs >= timeoutMs),
      sinceMs,
    }
    quietLog.warn('failed to read committed offsets; retrying', { reason: error.message })
    return this.isRefused ? OFFSETS_MS : RETRY_MS
  }
}
