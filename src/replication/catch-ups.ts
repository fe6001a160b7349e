// The progress of learners that are catching up, for operators. Each leader knows its own learners, so one RPC per node collects
// those of the whole cluster.

import type { LogId, NodeId, Offset } from '../base/brand.ts'
import { CallError, type Rpc } from '../cluster/rpc.ts'
import { CallMethod } from '../cluster/methods.ts'
import type { SegmentInfo } from '../storage/store.ts'

const TIMEOUT_MS = 2_000
/** The rate is measured over the last one or two intervals. */
const RATE_INTERVAL_MS = 2_000

export interface CatchUp {
  readonly log: LogId
  readonly leader: NodeId
  /** The learner. */
  readonly nodeId: NodeId
  /** Includes what the learner skipped because tiered storage has it. */
  readonly bytesDone: number
  /** The size of the leader's local log. */
  readonly bytesTotal: number
  readonly bytesPerSecond: number
}

export interface CatchUpsOptions {
  readonly calls: Pick<Rpc, 'call' | 'handle'>
  /** The other nodes that are up and know the RPC. */
  readonly peers: () => readonly NodeId[]
  readonly local: () => readonly CatchUp[]
}

export class CatchUps {
  readonly #options: CatchUpsOptions

  constructor(options: CatchUpsOptions) {
    this.#options = options
    options.calls.handle(CallMethod.CATCH_UPS, () =>
      Promise.resolve(new TextEncoder().encode(JSON.stringify(options.local()))),
    )
  }

  /** The learners of a leader that does not respond are missing. */
  async describe(): Promise<readonly CatchUp[]> {
    const { peers, local } = this.#options
    const remote = await Promise.all(peers().map((peer) => this.#ask(peer)))
    return [...local(), ...remote.flat()]
  }

  async #ask(peer: NodeId): Promise<readonly CatchUp[]> {
    const { calls } = this.#options
    try {
      const response = await calls.call(peer, CallMethod.CATCH_UPS, new Uint8Array(0), TIMEOUT_MS)
      return JSON.parse(new TextDecoder().decode(response)) as readonly CatchUp[]
    } catch (error) {
      if (error instanceof CallError) return []
      throw error
    }
  }
}

/** An estimate: within a segment, records are taken to be of equal size. */
export function bytesAbove(segments: readonly SegmentInfo[], from: Offset): number {
  let sum = 0
  for (const { baseOffset, endOffset, bytes } of segments) {
    if (endOffset <= from) continue
    sum += baseOffset >= from ? bytes : (bytes * (endOffset - from)) / (endOffset - baseOffset)
  }
  return Math.round(sum)
}

export class RateMeter {
  #older: { readonly sinceMs: number; bytes: number }
  #newer: { readonly sinceMs: number; bytes: number }

  constructor(nowMs: number) {
    this.#older = { sinceMs: nowMs, bytes: 0 }
    this.#newer = { sinceMs: nowMs, bytes: 0 }
  }

  add(bytes: number, nowMs: number): void {
    this.#roll(nowMs)
    this.#newer.bytes += bytes
  }

  bytesPerSecond(nowMs: number): number {
    this.#roll(nowMs)
    const elapsedMs = Math.max(1, nowMs - this.#older.sinceMs)
    return Math.round(((this.#older.bytes + this.#newer.bytes) * 1000) / elapsedMs)
  }

  #roll(nowMs: number): void {
    if (nowMs - this.#newer.sinceMs < RATE_INTERVAL_MS) return
    this.#older = this.#newer
    this.#newer = { sinceMs: nowMs, bytes: 0 }
  }
}
