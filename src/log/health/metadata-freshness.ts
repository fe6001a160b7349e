// Tracks whether this node's metadata may be used to authorize and answer requests (law R8 in docs/laws.md). A node
// whose disk hangs keeps its connections, and would otherwise enforce revoked ACLs for as long as it runs.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Clock } from '#foundation/env/env.ts'
import { STALE_MS } from './symptoms.ts'
import type { Staleness } from './verdict.ts'

/** Bounds the list of missing offsets. An offset that is left out is reported again a second later. */
const MISSING_MAX = 32
/** After a long pause, how long to wait for the peers' reports. */
const CONFIRM_MS_MAX = 3_000

export interface MetadataProgress {
  /** This node has applied the metadata below this offset. */
  readonly applied: number
  /** This node knows that the metadata below this offset is committed. */
  readonly committed: number
  readonly isController: boolean
  readonly knowsController: boolean
  /** True if another node is the controller, and responds. */
  readonly followsController: boolean
  /** True if the metadata voters that this node cannot reach form a quorum. */
  readonly isCutOff: boolean
  /** How much later than with regular heartbeats this node may have noticed that. Default 0. */
  readonly noticedLateMs?: number
  /** The longest time since a peer that is still up has responded. Default 0. */
  readonly silenceMs?: number
}

export interface MetadataFreshnessOptions {
  readonly clock: Clock
  readonly appliedOffset: () => number
  /**
   * True if ACLs are enforced and other nodes can change them. Doubt about the metadata is then enough to refuse
   * clients.
   */
  readonly needsConfirmation: () => boolean
  /** Whether the metadata voters form a quorum without this node and `peers`. */
  readonly couldCommitWithout: (peers: ReadonlySet<NodeId>) => boolean
}

export class MetadataFreshness {
  readonly #options: MetadataFreshnessOptions
  /** Committed offsets that are not applied yet, in ascending order, and since when each is known. */
  #missing: { readonly offset: number; readonly sinceMs: number }[] = []
  #checkedMs: number | undefined
  #cutOffSinceMs: number | undefined
  #followsController = false
  #isLeaderless = false
  /** Set after a long pause of the process, until enough peers have reported. */
  #pause: { readonly fromMs: number; readonly untilMs: number; readonly reporters: Set<NodeId> } | undefined

  constructor(options: MetadataFreshnessOptions) {
    this.#options = options
  }

  /** Must be called about once a second. */
  check(progress: MetadataProgress): void {
    const { committed, isController, knowsController, isCutOff, applied, silenceMs = 0, noticedLateMs = 0 } = progress
    const nowMs = this.#options.clock.monotonicMs()
    const fromMs = this.#checkedMs ?? nowMs
    if (nowMs - fromMs >= STALE_MS) this.#pause = { fromMs, untilMs: nowMs, reporters: new Set() }
    this.#checkedMs = nowMs
    this.#isLeaderless = !knowsController
    this.#followsController = progress.followsController
    this.#cutOffSinceMs = isCutOff ? (this.#cutOffSinceMs ?? this.#pause?.fromMs ?? nowMs - noticedLateMs) : undefined
    // A controller that was paused with this node may yet step down, and a silent peer may yet turn out to be
    // unreachable.
    const hasWaited = nowMs - (this.#pause?.untilMs ?? nowMs) >= (isCutOff ? STALE_MS : CONFIRM_MS_MAX)
    if (hasWaited && silenceMs < CONFIRM_MS_MAX / 2) this.#pause = undefined
    if (isController && applied >= committed && this.#pause === undefined) this.#missing = []
    this.#learn(committed, nowMs)
  }

  /** Records what a peer had applied at some time after `askedMs`. */
  reported(peer: NodeId, report: { metadataOffset: number; isController: boolean }, askedMs: number): void {
    const { metadataOffset, isController } = report
    // The controller's offset overrules the others, which may belong to a history whose loss an operator has accepted.
    if (isController) this.#missing = this.#missing.filter(({ offset }) => offset <= metadataOffset)
    const pause = this.#pause
    this.#learn(metadataOffset, pause?.fromMs ?? this.#options.clock.monotonicMs())
    if (pause === undefined || askedMs < pause.untilMs) return
    // One report is not enough, because nodes that run on the same machine are paused together.
    if (!this.#options.couldCommitWithout(pause.reporters.add(peer))) this.#pause = undefined
  }

  /** For how long this node has lacked a change that it knows to be committed. */
  get lagMs(): number {
    if (this.#missing.length === 0) return 0
    this.#forgetApplied()
    const [oldest] = this.#missing
    return oldest === undefined ? 0 : this.#options.clock.monotonicMs() - oldest.sinceMs
  }

  /** Evaluated for each request, because after a pause the requests in the sockets are read before any timer fires. */
  staleness(): Staleness | undefined {
    const { lagMs } = this
    const isLeaderless = this.#isLeaderless
    if (lagMs >= STALE_MS) {
      return {
        kind: 'behind',
        reason: `its metadata is ${Math.round(lagMs / 1000)} s behind the controller's`,
        isLeaderless,
      }
    }
    if (this.#checkedMs === undefined || !this.#options.needsConfirmation()) return undefined
    const nowMs = this.#options.clock.monotonicMs()
    // A controller that is cut off too steps down within this time.
    if (nowMs - (this.#cutOffSinceMs ?? nowMs) >= STALE_MS && !this.#followsController) {
      return {
        kind: 'unconfirmed',
        reason: 'it cannot reach a majority of the metadata voters, so its ACLs may be out of date',
        isLeaderless,
      }
    }
    if (this.#pause === undefined && nowMs - this.#checkedMs < STALE_MS) return undefined
    return { kind: 'unconfirmed', reason: 'its process was paused, so its ACLs may be out of date', isLeaderless }
  }

  #forgetApplied(): void {
    const applied = this.#options.appliedOffset()
    while ((this.#missing[0]?.offset ?? Infinity) <= applied) this.#missing.shift()
  }

  #learn(offset: number, sinceMs: number): void {
    this.#forgetApplied()
    const known = Math.max(this.#missing.at(-1)?.offset ?? 0, this.#options.appliedOffset())
    if (offset > known && this.#missing.length < MISSING_MAX) this.#missing.push({ offset, sinceMs })
  }
}
