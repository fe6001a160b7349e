// The fuzzer's model: for each log, the ordered changes that the store accepted, and how many of them it has reported durable. After
// a crash, the log must equal the result of some prefix of the changes that includes all durable ones.

import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { StoredHardState } from '#log/storage/store.ts'

export interface ModelPosition {
  readonly epoch: number
  readonly offset: number
}

export interface ModelEpoch {
  readonly epoch: number
  readonly start: number
  /** Absent if the epoch inherits the previous voters. */
  readonly voters?: VoterSet
}

export interface ModelBatch {
  readonly base: number
  readonly last: number
  readonly bytes: Uint8Array
  readonly maxTimestampMs: number
}

export type ModelChange = { readonly turn: number } & (
  | { readonly kind: 'batch'; readonly batch: ModelBatch }
  | { readonly kind: 'epoch'; readonly epoch: number; readonly voters?: VoterSet }
  | { readonly kind: 'truncate'; readonly to: ModelPosition }
  | {
      readonly kind: 'install'
      readonly logStart: number
      readonly at: number
      readonly epochs: LogImage['epochs']
      readonly floorEpoch?: number
    }
  | { readonly kind: 'log-start' | 'release'; readonly offset: number }
)

/**
 * Whether a reported durable position proves that a change of this kind is durable. This holds for an install, because no position is
 * reported while one is pending.
 */
const NAMED_BY_POSITION: { readonly [K in ModelChange['kind']]: boolean } = {
  batch: true,
  epoch: true,
  truncate: false,
  install: true,
  'log-start': false,
  release: false,
}

/** The content of a log: its batches and its epoch table (law R1). Immutable. */
export interface LogImage {
  readonly epochs: readonly ModelEpoch[]
  /** Set if the log was reset. The recovered hard state's `floor.epoch` must then be at least this epoch (law R7). */
  readonly floorEpoch?: number | undefined
  /** The batches that are served. None lies entirely below the local start. */
  readonly batches: readonly ModelBatch[]
  readonly logStart: number
  readonly localStart: number
  readonly end: number
}

export const EMPTY_LOG_IMAGE: LogImage = { epochs: [], batches: [], logStart: 0, localStart: 0, end: 0 }

export function lastEpoch(image: LogImage): number {
  return image.epochs.at(-1)?.epoch ?? -1
}

/** Applies a change to a log image. This is an independent implementation of law R1. */
export function applyChange(image: LogImage, change: ModelChange): LogImage {
  switch (change.kind) {
    case 'batch':
      return { ...image, batches: [...image.batches, change.batch], end: change.batch.last + 1 }
    case 'epoch': {
      const voters = change.voters ?? image.epochs.at(-1)?.voters
      const entry = { epoch: change.epoch, start: image.end, ...(voters && { voters }) }
      return { ...image, epochs: [...image.epochs, entry] }
    }
    case 'truncate': {
      const { epoch, offset } = change.to
      return {
        ...image,
        epochs: image.epochs.filter((entry) => entry.epoch <= epoch),
        batches: image.batches.filter((batch) => batch.base < offset),
        end: offset,
      }
    }
    case 'install':
      return {
        epochs: change.epochs,
        batches: [],
        logStart: change.logStart,
        localStart: change.at,
        end: change.at,
        floorEpoch: change.floorEpoch,
      }
    case 'release':
      return {
        ...image,
        batches: image.batches.filter((batch) => batch.last >= change.offset),
        localStart: Math.max(image.localStart, change.offset),
      }
    case 'log-start': {
      const { offset } = change
      const inForce = image.epochs.findLastIndex((entry) => entry.start < offset)
      return {
        ...image,
        epochs: image.epochs.slice(Math.max(0, inForce)),
        batches: image.batches.filter((batch) => batch.last >= offset),
        logStart: offset,
        localStart: Math.max(image.localStart, offset),
      }
    }
  }
}

export function containsPosition(image: LogImage, position: ModelPosition): boolean {
  const i = image.epochs.findIndex((entry) => entry.epoch === position.epoch)
  const entry = image.epochs[i]
  if (entry === undefined) return false
  const end = image.epochs[i + 1]?.start ?? image.end
  return position.offset >= entry.start && position.offset <= end
}

export class LogModel {
  readonly id: string
  readonly incarnation: number
  readonly descriptor: Uint8Array
  /** The image after the first `durableChanges` changes. It is certainly durable once the log's creation is. */
  #durableImage: LogImage
  #changes: ModelChange[] = []
  #image: LogImage
  /** The number of changes that were reported durable. */
  durableChanges = 0
  createDurable: boolean
  dropped = false
  dropDurable = false
  /** The hard state that remains after the log is dropped. */
  tombstone: StoredHardState | undefined
  /** The last durable hard state, followed by those that may have become durable since. */
  hardStates: StoredHardState[]
  /** The snapshots that were saved, by position. */
  readonly snapshots = new Map<string, readonly Uint8Array[]>()
  readonly usedEpochs = new Set<number>()
  /** After a truncation or a restart a leader starts a new epoch before it appends (law R2). */
  needsEpoch = true

  constructor(
    id: string,
    incarnation: number,
    options: {
      readonly image: LogImage
      readonly hardState: StoredHardState
      readonly createDurable: boolean
      readonly descriptor: Uint8Array
    },
  ) {
    this.id = id
    this.incarnation = incarnation
    this.#durableImage = options.image
    this.#image = options.image
    this.hardStates = [options.hardState]
    this.createDurable = options.createDurable
    this.descriptor = options.descriptor
  }

  /** The image after all accepted changes. */
  get image(): LogImage {
    return this.#image
  }

  get accepted(): number {
    return this.#changes.length
  }

  accept(change: ModelChange): void {
    this.#changes.push(change)
    this.#image = applyChange(this.#image, change)
  }

  saveHardState(state: StoredHardState): void {
    this.hardStates.push(state)
  }

  hardStateDurable(state: StoredHardState): void {
    const index = this.hardStates.findIndex((saved) => sameHardState(saved, state))
    if (index > 0) this.hardStates.splice(0, index)
  }

  /**
   * Records that the store reported this position as durable. This proves that the appends up to it are durable, but not a truncation
   * back to it, because that position was already durable before the truncation.
   */
  reportedDurable(position: ModelPosition): void {
    this.createDurable = true
    let image = this.#durableImage
    for (let count = this.durableChanges + 1; count <= this.#changes.length; count++) {
      const change = this.#changes[count - 1]!
      image = applyChange(image, change)
      const reached = image.end === position.offset && lastEpoch(image) === position.epoch
      if (reached && NAMED_BY_POSITION[change.kind]) {
        this.#advance(count)
        return
      }
    }
  }

  #advance(count: number): void {
    while (this.durableChanges < count) {
      this.#durableImage = applyChange(this.#durableImage, this.#changes[this.durableChanges]!)
      this.durableChanges++
    }
  }

  /** Records a completed flush: the first `upTo` changes, and everything else accepted by then, are durable. */
  flushed(upTo: number, hardState: StoredHardState | undefined): void {
    this.createDurable = true
    this.#advance(upTo)
    if (hardState !== undefined) this.hardStateDurable(hardState)
  }

  /**
   * Yields every log state that a crash may leave, shortest first. A truncation is atomic with the entries appended after it in the
   * same event loop turn.
   */
  *candidates(): Generator<LogImage> {
    let image = this.#durableImage
    for (let count = this.durableChanges; count <= this.#changes.length; count++) {
      if (count > this.durableChanges) image = applyChange(image, this.#changes[count - 1]!)
      if (!this.#insideTruncation(count)) yield image
    }
  }

  /** Whether the change at `count` is an append that is atomic with an earlier truncation in the same event loop turn. */
  #insideTruncation(count: number): boolean {
    const next = this.#changes[count]
    if (next?.kind !== 'batch' && next?.kind !== 'epoch') return false
    for (let i = count - 1; i >= 0; i--) {
      const change = this.#changes[i]
      // Stop at an install, which may be written separately, so later appends are not atomic with a truncation before it.
      if (change?.turn !== next.turn || change.kind === 'install') return false
      if (change.kind === 'truncate') return true
    }
    return false
  }

  /** Resets the model to the recovered state, which is now durable. Everything else is gone. */
  settle(image: LogImage, hardState: StoredHardState): void {
    this.#durableImage = image
    this.#changes = []
    this.#image = image
    this.durableChanges = 0
    this.createDurable = true
    this.dropped = false
    this.tombstone = undefined
    this.needsEpoch = true
    this.hardStates = [hardState]
  }
}

export function sameHardState(a: StoredHardState, b: StoredHardState): boolean {
  const sameFloor = a.floor?.epoch === b.floor?.epoch && a.floor?.offset === b.floor?.offset
  return a.term === b.term && a.votedFor === b.votedFor && a.suspect === b.suspect && sameFloor
}

/** The model of all logs. For each id it keeps the incarnations that a recovery may bring back, oldest first. */
export class StoreModel {
  readonly #logs = new Map<string, LogModel[]>()
  /** The tombstones of the ids that had no log at the last recovery. */
  readonly #tombstones = new Map<string, StoredHardState>()

  /** The log that the store serves under this id. */
  live(id: string): LogModel | undefined {
    const log = this.#logs.get(id)?.at(-1)
    return log?.dropped === true ? undefined : log
  }

  created(log: LogModel): void {
    const all = this.#logs.get(log.id) ?? []
    all.push(log)
    this.#logs.set(log.id, all)
  }

  /** Call this when a flush begins, and call the returned function when it has completed. */
  flushing(): () => void {
    const marks = [...this.#logs.values()]
      .flat()
      .map((log) => ({ log, upTo: log.accepted, hardState: log.hardStates.at(-1), dropped: log.dropped }))
    return () => {
      for (const { log, upTo, hardState, dropped } of marks) {
        log.flushed(upTo, hardState)
        if (dropped) log.dropDurable = true
      }
    }
  }

  ids(): string[] {
    return [...new Set([...this.#logs.keys(), ...this.#tombstones.keys()])]
  }

  /** Returns the hard state left by the dropped log with this id, which a re-created log starts from. */
  tombstone(id: string): StoredHardState | undefined {
    const last = this.#logs.get(id)?.at(-1)
    return last === undefined ? this.#tombstones.get(id) : last.tombstone
  }

  /** Returns the hard states that recovery may find for a dropped log: one for each drop since the last durable creation. */
  mayLeave(id: string): (StoredHardState | undefined)[] {
    const all = this.#logs.get(id) ?? []
    const required = all.findLastIndex((log) => log.createDurable)
    const left = all
      .slice(Math.max(0, required))
      .filter((log) => log.dropped)
      .map((log) => log.tombstone)
    return required < 0 ? [this.#tombstones.get(id), ...left] : left
  }

  /** Returns the incarnations that a recovery may bring back, and whether finding none is valid too. */
  mayReturn(id: string): { readonly logs: readonly LogModel[]; readonly orNone: boolean } {
    const all = this.#logs.get(id) ?? []
    const required = all.findLast((log) => log.createDurable)
    const from = required === undefined ? 0 : all.indexOf(required)
    return {
      logs: all.slice(from).filter((log) => !log.dropDurable),
      orNone: required === undefined || required.dropped,
    }
  }

  /** Records that a recovery found only this incarnation of the id, or none. */
  recovered(id: string, log: LogModel | undefined, tombstone?: StoredHardState): void {
    if (tombstone === undefined) this.#tombstones.delete(id)
    else this.#tombstones.set(id, tombstone)
    if (log === undefined) this.#logs.delete(id)
    else this.#logs.set(id, [log])
  }
}
