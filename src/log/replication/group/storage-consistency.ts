// Asserts that storage and the Raft core agree after each step, before any message or notification leaves the replica.
// The assertions cite laws R2 and R5 in docs/laws.md.

import { assert, AssertionError } from '#foundation/base/assert.ts'
import { comparePositions, type Position } from '#foundation/base/position.ts'
import type { Message } from '#log/raft/messages.ts'
import type { Raft } from '#log/raft/raft.ts'
import type { StoredLog } from '#log/storage/store.ts'

/** Checks against storage itself what the core has concluded from its `durable` events. */
export function assertDurableBeforeSend(
  { durable, durableHardState }: Pick<StoredLog, 'durable' | 'durableHardState'>,
  message: Message,
): void {
  const { term, votedFor } = durableHardState
  if (message.kind === 'ack') {
    assert(term >= message.term, 'an acknowledgement is sent before its term is durable (law R2.2)')
    assert(comparePositions(message.durable, durable) <= 0, 'an acknowledgement exceeds the durable log (law R2.2)')
  } else if (message.kind === 'vote' || message.kind === 'vote-grant') {
    assert(term === message.term && votedFor !== undefined, 'a vote is sent before it is durable (law R2.1)')
  }
}

/** Checks a replica that has just won an election. It must not be suspect. */
export function assertMayLead({ term, end, suspect }: Pick<Raft, 'term' | 'end' | 'suspect'>): void {
  assert(end.epoch === term, 'a leader has not begun an epoch of its own (law R2.6)')
  assert(!suspect, 'a suspect replica leads (law R5.3)')
}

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
