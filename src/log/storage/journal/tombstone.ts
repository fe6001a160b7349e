// A replica tombstone (law R7 in docs/laws.md) is the hard state that a removed replica starts from if it is created in
// this directory again. It keeps the new replica from voting twice in a term. `suspect` says that the replica may have
// lost acknowledged data.

import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { StoredHardState } from '../store.ts'

/**
 * Merges two tombstones of a replica, keeping the stricter values: the later term with its vote, and the higher floor.
 */
export function mergeReplicaTombstones(
  stored: StoredHardState | undefined,
  hardState: StoredHardState | undefined,
): StoredHardState | undefined {
  if (stored === undefined || hardState === undefined) return stored ?? hardState
  const term = Math.max(stored.term, hardState.term)
  const votedFor = [stored, hardState].find((state) => state.term === term && state.votedFor !== undefined)?.votedFor
  const floor = higher(stored.floor, hardState.floor)
  const state = { term, votedFor, suspect: stored.suspect || hardState.suspect }
  return floor === undefined ? state : { ...state, floor }
}

function higher(a: Position | undefined, b: Position | undefined): Position | undefined {
  if (a === undefined || b === undefined) return a ?? b
  return comparePositions(a, b) >= 0 ? a : b
}
