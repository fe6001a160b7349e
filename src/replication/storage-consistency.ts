// Where consensus and storage meet: once a step is carried out, both say the same of the replica. Checked before anybody hears of the step.

import { assert } from '../base/assert.ts'
import { comparePositions, type Position } from '../base/position.ts'
import type { Raft } from '../raft/raft.ts'
import type { StoredLog } from '../storage/store.ts'

export function assertConsistent(
  { id, end, hardState }: Pick<StoredLog, 'id' | 'end' | 'hardState'>,
  raft: Pick<Raft, 'end' | 'term'>,
  committed: Position | undefined,
): void {
  assert(
    comparePositions(end, raft.end) === 0,
    () => `${id}: storage ends at ${end.offset}, consensus at ${raft.end.offset}`,
  )
  // Law R2: nothing is said in a term that storage does not know.
  assert(
    hardState.term === raft.term,
    () => `${id}: storage is in term ${hardState.term}, consensus in ${raft.term}`,
  )
  assert(
    committed === undefined || comparePositions(committed, end) <= 0,
    () => `${id}: committed up to ${committed?.offset}, and the log ends at ${end.offset}`,
  )
}
