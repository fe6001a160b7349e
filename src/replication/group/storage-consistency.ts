// Asserts that storage and the Raft core agree after each step, before any message or notification leaves the replica.

import { AssertionError } from '../../base/assert.ts'
import { comparePositions, type Position } from '../../base/position.ts'
import type { Raft } from '../../raft/raft.ts'
import type { StoredLog } from '../../storage/store.ts'

export function assertStorageMatchesRaft(
  { id, end, hardState }: Pick<StoredLog, 'id' | 'end' | 'hardState'>,
  raft: Pick<Raft, 'end' | 'term'>,
  committed: Position | undefined,
): void {
  if (comparePositions(end, raft.end) !== 0) {
    throw new AssertionError(`${id}: storage ends at ${end.offset}, consensus at ${raft.end.offset}`)
  }
  // Storage must already have the core's term, so that no message is sent in an unsaved term (law R2).
  if (hardState.term !== raft.term) {
    throw new AssertionError(`${id}: storage is in term ${hardState.term}, consensus in ${raft.term}`)
  }
  if (committed !== undefined && comparePositions(committed, end) > 0) {
    throw new AssertionError(`${id}: committed up to ${committed.offset}, and the log ends at ${end.offset}`)
  }
}
