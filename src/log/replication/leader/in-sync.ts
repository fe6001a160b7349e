// Decides which replicas are in sync. A follower is in sync if it has caught up with the leader's log end within
// `replica.lag.time.max.ms`, as in Kafka's `Replica.maybeUpdateFetchState`. Leaders report their reachable but lagging
// followers to the other nodes, so that every node knows every partition's ISR. An unreachable or suspect follower
// (law R5 in docs/laws.md) is out of sync at once.

import { asNodeId, type LogId, type NodeId } from '#foundation/base/brand.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { VoterSet } from '#foundation/base/voter-set.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Writer } from '#foundation/protocol/writer.ts'
import { readGroupId } from '../group/group-id.ts'

/** After an election, followers' progress is unknown, so reachable ones count as in sync for this long. */
const GRACE_MS = 1_000
const NO_NODES: readonly NodeId[] = []

interface Lag {
  caughtUpMs: number
  /** True if the follower was caught up at its last acknowledgement and nothing has been appended since. */
  holdsAll: boolean
  /** The log end that the follower must reach next, and when the leader's log ended there. */
  seenEnd: Position
  seenMs: number
}

/** Tracks when each of a leader's followers was last caught up, within one epoch. */
export class FollowerLags {
  readonly #sinceMs: number
  readonly #lags = new Map<NodeId, Lag>()
  /** Followers that have been down at some time since the election. They get no grace period. */
  #wereAway: readonly NodeId[] = NO_NODES

  constructor(nowMs: number) {
    this.#sinceMs = nowMs
  }

  acknowledged(node: NodeId, durable: Position, end: Position, nowMs: number): void {
    const lag = this.#lags.get(node)
    const holdsAll = comparePositions(durable, end) >= 0
    if (lag === undefined) {
      const caughtUpMs = holdsAll ? nowMs : -Infinity
      this.#lags.set(node, { caughtUpMs, holdsAll, seenEnd: end, seenMs: nowMs })
      return
    }
    lag.holdsAll = holdsAll
    // Appends are pipelined, so a follower may need many acknowledgements to reach `seenEnd`. Until then, it must not
    // move.
    if (holdsAll) lag.caughtUpMs = nowMs
    else if (comparePositions(durable, lag.seenEnd) >= 0) lag.caughtUpMs = lag.seenMs
    else return
    lag.seenEnd = end
    lag.seenMs = nowMs
  }

  /**
   * Called before the leader appends. Records that the followers with the whole log were caught up until now, however
   * long the log was idle.
   */
  appending(nowMs: number): void {
    for (const lag of this.#lags.values()) {
      if (!lag.holdsAll) continue
      lag.holdsAll = false
      lag.caughtUpMs = nowMs
    }
  }

  /**
   * When the follower was last caught up. Undefined if it has not caught up since this epoch began or since it was last
   * down.
   */
  caughtUpMs(node: NodeId): number | undefined {
    const caughtUpMs = this.#lags.get(node)?.caughtUpMs
    return caughtUpMs === -Infinity ? undefined : caughtUpMs
  }

  /** Forgets the progress of an unreachable follower, because it may return with a shorter log. */
  down(node: NodeId): void {
    this.#lags.delete(node)
    if (!this.#wereAway.includes(node)) this.#wereAway = this.#wereAway.concat(node)
  }

  /** Whether the follower is in sync. `caughtUp` means that it has the whole log now. */
  inSync(node: NodeId, options: { caughtUp: boolean; nowMs: number; lagMsMax: number }): boolean {
    if (options.caughtUp) return true
    if (options.nowMs - this.#sinceMs <= GRACE_MS && !this.#wereAway.includes(node)) return true
    const caughtUpMs = this.#lags.get(node)?.caughtUpMs ?? -Infinity
    return options.nowMs - caughtUpMs <= options.lagMsMax
  }
}

/**
 * Counts the voters that pass `test`, for comparison with `min.insync.replicas`. In a joint configuration the set with
 * the lower count decides. A set whose voters all pass, however small, counts as the number of all voters.
 */
export function inSyncCountOf({ nodes, sets }: VoterSet, test: (node: NodeId) => boolean): number {
  let least = nodes.length
  for (const set of sets) {
    let count = 0
    for (const node of set) if (test(node)) count++
    if (count < set.length) least = Math.min(least, count)
  }
  return least
}

export type LaggingReplicasByGroup = ReadonlyMap<LogId, readonly NodeId[]>

/** Writes a u32 count, then for each group its id, a u16 count and the lagging nodes. */
export function encodeLaggingReplicas(writer: Writer, lagging: LaggingReplicasByGroup): void {
  writer.uint32(lagging.size)
  for (const [group, nodes] of lagging) {
    writer.string(group, false)
    writer.uint16(nodes.length)
    for (const node of nodes) writer.int32(node)
  }
}

/** Throws ProtocolError. */
export function decodeLaggingReplicas(reader: Reader): LaggingReplicasByGroup {
  const count = reader.uint32()
  reader.claimElements(count, 5)
  const lagging = new Map<LogId, readonly NodeId[]>()
  for (let i = 0; i < count; i++) {
    const group = readGroupId(reader)
    const nodes = reader.uint16()
    reader.claimElements(nodes, 4)
    lagging.set(
      group,
      Array.from({ length: nodes }, () => asNodeId(reader.int32())),
    )
  }
  if (reader.remaining > 0) reader.fail(`${reader.remaining} bytes too many`)
  return lagging
}
