// One fetch from its first read to its answer: reads the partitions in order within the byte limits, and, where that gives
// less than the client asked for, waits for progress or the client's patience. Rules from Kafka's `ReplicaManager.fetchMessages`
// and `DelayedFetch`.
//
//   read all → enough? → answer
//      ↑         no → wait: a commit in one of the partitions re-reads that one; enough, an error or the deadline → read all
//
// What must come from the object store (`late-reads.ts`) holds up nobody: it is in this answer if it comes before that is due, and else in
// a later one, when the client has asked again.

import type { Placed } from '../base/bag.ts'
import { asOffset } from '../base/brand.ts'
import type { Timer } from '../env/env.ts'
import type { FetchAnswer, FetchBounds, FetchRequest } from '../partition/fetch.ts'
import { checkLeader } from '../partition/leader-check.ts'
import type { Partition, ProgressListener } from '../partition/partition.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { Deadline } from './deadlines.ts'
import type { FetchTarget } from './fetch-sessions.ts'
import { LateReads } from './late-reads.ts'
import type { ReplicaSelector } from './replica-selector.ts'
import type { Services } from './services.ts'

export interface FetchLimits {
  readonly maxWaitMs: number
  /** In the place of it while records are to come from the object store, as in Kafka. */
  readonly lateWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  /** Default: `read_uncommitted`. */
  readonly readCommitted?: boolean
}

/** What was found for one target, in the order of the targets. */
export interface FetchFound {
  /** Undefined where this node has no such partition; the answer then says why. */
  readonly partition: Partition | undefined
  readonly answer: FetchAnswer
}

export interface FetchOperationOptions {
  readonly services: Pick<Services, 'env' | 'longPolls'>
  readonly targets: readonly FetchTarget[]
  readonly limits: FetchLimits
  /** The partition of a target, or the error that there is none. */
  readonly find: (target: FetchTarget) => Partition | ErrorCode
  /** Undefined: only leaders serve. */
  readonly selector?: ReplicaSelector | undefined
}

/** A target that a waiting fetch listens to. */
class Watched implements ProgressListener {
  readonly target: FetchTarget
  readonly partition: Partition
  readonly #placed: Placed<ProgressListener>
  readonly #onMoved: (watched: Watched) => void
  /** Readable, as last looked at. */
  bytes: number
  /** Since it was last looked at. */
  moved = false

  constructor(
    target: FetchTarget,
    { partition, bytes }: { readonly partition: Partition; readonly bytes: number },
    onMoved: (watched: Watched) => void,
  ) {
    this.target = target
    this.partition = partition
    this.bytes = bytes
    this.#onMoved = onMoved
    this.#placed = partition.addListener(this)
  }

  onProgress(): void {
    if (this.moved) return
    this.moved = true
    this.#onMoved(this)
  }

  end(): void {
    this.partition.removeListener(this.#placed)
  }
}

export class FetchOperation {
  readonly #options: FetchOperationOptions
  /** Undefined while all is on the disk, as mostly. */
  #late: LateReads | undefined
  #watched: Watched[] = []
  #moved: Watched[] = []
  /** Readable in all targets, as last looked at. */
  #bytes = 0
  #cancelled = false
  #deadline: Deadline | undefined
  #wakeUp: Timer | undefined
  #settle: ((found: FetchFound[] | Promise<FetchFound[]>) => void) | undefined

  constructor(options: FetchOperationOptions) {
    this.#options = options
  }

  /** Synchronous where everything is in memory and enough. */
  run(): FetchFound[] | Promise<FetchFound[]> {
    const found = this.#readAll()
    if (found instanceof Promise) return found.then((settled) => this.#withLate(settled))
    return this.#withLate(found)
  }

  /** Stops waiting; a promise that `run` returned then stays unsettled. */
  cancel(): void {
    this.#cancelled = true
    if (this.#deadline !== undefined) this.#options.services.longPolls.cancel(this.#deadline)
    this.#wakeUp?.cancel()
    for (const watched of this.#watched) watched.end()
    this.#watched = []
    this.#moved = []
  }

  readonly #onMoved = (watched: Watched): void => {
    this.#moved.push(watched)
    // One look for all the partitions that a commit group moves.
    this.#wakeUp ??= this.#options.services.env.timers.soon(() => this.#look())
  }

  /** What is in the cache comes in the same turn: who always has enough from other partitions is given it, too. */
  #withLate(found: FetchFound[]): FetchFound[] | Promise<FetchFound[]> {
    const late = this.#late
    if (late === undefined) return this.#answerOrWait(found)
    const { timers } = this.#options.services.env
    return new Promise<void>((resolve) => void timers.soon(resolve)).then(() =>
      this.#answerOrWait(found.map((one, i) => late.of(i) ?? one)),
    )
  }

  #answerOrWait(found: FetchFound[]): FetchFound[] | Promise<FetchFound[]> {
    const { limits, targets } = this.#options
    let bytesLeft = limits.maxBytes
    let sum = 0
    const readable: number[] = []
    for (const [i, { answer }] of found.entries()) {
      if (isUrgent(answer)) return found
      const target = targets[i]!
      const bytes = this.#readableBytes(target, answer, Math.min(target.maxBytes, bytesLeft))
      readable.push(bytes)
      sum += bytes
      bytesLeft -= answer.records?.bytes ?? 0
    }
    const isLate = this.#late?.isWaiting === true
    const waitMs = isLate ? limits.lateWaitMs : limits.maxWaitMs
    const isEnough = sum >= limits.minBytes && (sum > 0 || !isLate)
    if (found.length === 0 || waitMs <= 0 || isEnough) return found
    // While it was read from disk: nobody would cancel it any more.
    if (this.#cancelled) return found
    this.#bytes = sum
    // The answer reads them again; what came from the object store is kept for it.
    for (const [i, one] of found.entries()) {
      if (this.#late?.of(i) !== one) one.answer.records?.release?.()
    }
    return new Promise((resolve) => {
      this.#settle = resolve
      this.#wait(found, { readable, waitMs })
    })
  }

  #wait(
    found: readonly FetchFound[],
    { readable, waitMs }: { readonly readable: readonly number[]; readonly waitMs: number },
  ): void {
    const { services, targets } = this.#options
    this.#deadline = services.longPolls.after(waitMs, () => this.#finish())
    found.forEach(({ partition, answer }, i) => {
      if (partition === undefined || this.#late?.isWaitingFor(i) === true) return
      const target = targets[i]!
      const watched = new Watched(target, { partition, bytes: readable[i]! }, this.#onMoved)
      this.#watched.push(watched)
      // While other partitions were read from disk.
      if (hasMoved(partition, target, answer)) watched.onProgress()
    })
  }

  #look(): void {
    this.#wakeUp = undefined
    const moved = this.#moved
    this.#moved = []
    for (const watched of moved) {
      watched.moved = false
      const { target, partition } = watched
      const answer = this.#read(partition, target, { maxBytes: target.maxBytes, minOneBatch: true })
      // Not in memory: whatever it is, it is more than there was.
      if (answer instanceof Promise) {
        // The answer reads it again, with its own byte limits, and there a failure is told.
        answer.catch(() => undefined)
        return this.#finish()
      }
      // Its disk has let go of it meanwhile.
      if (isUrgent(answer) || answer.readElsewhere !== undefined) return this.#finish()
      const bytes = this.#readableBytes(target, answer, target.maxBytes)
      answer.records?.release?.()
      this.#bytes += bytes - watched.bytes
      watched.bytes = bytes
    }
    if (this.#bytes >= this.#options.limits.minBytes) this.#finish()
  }

  #finish(): void {
    this.cancel()
    this.#settle?.(this.#readAll())
  }

  #onLate(): void {
    if (this.#settle !== undefined && !this.#cancelled) this.#finish()
  }

  #readAll(): FetchFound[] | Promise<FetchFound[]> {
    return this.#readFrom([], 0)
  }

  /** Goes on without waiting for as long as the reads do. */
  #readFrom(found: FetchFound[], bytesBefore: number): FetchFound[] | Promise<FetchFound[]> {
    const { targets, limits } = this.#options
    let bytesRead = bytesBefore
    for (let i = found.length; i < targets.length; i++) {
      const target = targets[i]!
      const partition = this.#options.find(target)
      if (typeof partition === 'number') {
        found.push({ partition: undefined, answer: absent(partition) })
        continue
      }
      const late = this.#late?.of(i)
      if (late !== undefined) {
        found.push(late)
        continue
      }
      const left = limits.maxBytes - (this.#late?.reservedBytes ?? 0) - bytesRead
      const maxBytes = Math.max(0, Math.min(target.maxBytes, left))
      // KIP-74: the first records are returned whole even over the limits, so that a large batch stops nobody.
      const answer = this.#read(partition, target, { maxBytes, minOneBatch: bytesRead === 0 })
      if (answer instanceof Promise) {
        return answer.then((settled) => {
          this.#take(found, { partition, answer: settled })
          return this.#readFrom(found, bytesRead + (settled.records?.bytes ?? 0))
        })
      }
      this.#take(found, { partition, answer })
      bytesRead += answer.records?.bytes ?? 0
    }
    return found
  }

  #take(found: FetchFound[], one: FetchFound): void {
    const i = found.push(one) - 1
    if (one.answer.readElsewhere === undefined) return
    const { limits, targets } = this.#options
    this.#late ??= new LateReads(limits.maxBytes, () => this.#onLate())
    this.#late.begin(i, one, targets[i]!.maxBytes)
  }

  #read(
    partition: Partition,
    target: FetchTarget,
    bounds: FetchBounds,
  ): FetchAnswer | Promise<FetchAnswer> {
    const { selector } = this.#options
    const request: FetchRequest = {
      fetchOffset: asOffset(target.fetchOffset),
      currentLeaderEpoch: target.currentLeaderEpoch,
      lastFetchedEpoch: target.lastFetchedEpoch,
      readCommitted: this.#options.limits.readCommitted === true,
      ...bounds,
    }
    return selector === undefined ? partition.fetch(request) : selector.fetch(partition, request)
  }

  /**
   * What counts towards minBytes. A read gives whole batches only, and ends at its limit, at the end of a segment and where memory begins.
   * Where there is more behind it, it counts as full: waiting would bring no more. (Kafka fills up with a part of the next batch.)
   */
  #readableBytes({ fetchOffset }: FetchTarget, answer: FetchAnswer, maxBytes: number): number {
    const { records, highWatermark, lastStableOffset, readElsewhere } = answer
    if (readElsewhere !== undefined) return 0
    const end = this.#options.limits.readCommitted === true ? lastStableOffset : highWatermark
    const bytes = records?.bytes ?? 0
    return (records?.next ?? fetchOffset) < end ? Math.max(bytes, maxBytes) : bytes
  }
}

/** Since `answer` was given. Always true on a follower, which is then read once more. */
function hasMoved({ log, stable }: Partition, target: FetchTarget, answer: FetchAnswer): boolean {
  return (
    log.highWatermark !== answer.highWatermark ||
    (stable.readableEnd ?? -1) !== answer.lastStableOffset ||
    log.logStart !== answer.logStart ||
    checkLeader(log.role, target.currentLeaderEpoch) !== ErrorCode.NONE
  )
}

function isUrgent(answer: FetchAnswer): boolean {
  const { error, diverging, preferredReplica } = answer
  return error !== ErrorCode.NONE || diverging !== undefined || preferredReplica !== undefined
}

function absent(error: ErrorCode): FetchAnswer {
  const none = asOffset(-1)
  return {
    error,
    highWatermark: none,
    lastStableOffset: none,
    logStart: none,
    records: undefined,
    diverging: undefined,
  }
}
