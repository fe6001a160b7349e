// Inspects the data directory for suspect replicas (law R5 in docs/laws.md), and decides whether other replicas can
// recover them.

import { comparePositions } from '#foundation/base/position.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import type { JournalDamageError, Store, StoredLog } from '#log/storage/store.ts'
import { decodeRaftConfiguration } from '../group/descriptor.ts'

/** A replica that has lost data can recover only if its group has two other voters. */
const VOTERS_MIN = 3

/** Returns why a node with a damaged journal cannot start over and recover from its peers, or undefined if it can. */
export function whyJournalDamageIsFatal({ logs }: JournalDamageError, nodesOfCluster: number): string | undefined {
  if (nodesOfCluster < VOTERS_MIN) {
    return nodesOfCluster === 1
      ? 'a single node has no replica to recover its data from. Restore the ' +
          'directory from a copy; `chronik dump` shows what is still readable'
      : 'in a two-node cluster a node cannot recover its data from the other node, which may lack ' +
          'records that this one acknowledged. Restore the directory from a copy'
  }
  const alone = logs.filter(({ descriptor, voters }) => sizeOf(voters ?? initialVoters(descriptor)) === 1)
  if (alone.length === 0) return undefined
  const only = [...new Set(alone.map(({ directory }) => directory.replace(/\.\d+$/, '')))]
  const named = only.slice(0, 5)
  const more = only.length > named.length ? ` and ${only.length - named.length} more` : ''
  return (
    `this node has the only replica of ${named.join(', ')}${more}, so the data ` +
    'cannot be recovered from other nodes. Restore the directory from a copy'
  )
}

/** Undefined for a standalone replica that predates descriptors. */
function initialVoters(descriptor: Uint8Array): VoterSet | undefined {
  const initial = decodeRaftConfiguration(descriptor)
  return initial && new VoterSet(initial.voters)
}

/** The latest voter configuration in the stored log. Undefined for a standalone replica that predates descriptors. */
export const votersOf = ({ descriptor, epochs }: StoredLog): VoterSet | undefined =>
  epochs.entries.at(-1)?.voters ?? initialVoters(descriptor)

/** The number of voters in the larger set. */
const sizeOf = (voters: VoterSet | undefined): number =>
  Math.max(1, ...(voters?.sets.map(({ length }) => length) ?? []))

export function listSuspectReplicas(store: Pick<Store, 'logs'>): readonly StoredLog[] {
  return [...store.logs()].filter(({ hardState }) => hardState.suspect)
}

/**
 * True if no replica in the store is still recovering from data loss. Replicas whose groups are too small to ever
 * recover them are ignored.
 */
export function isStoreIntact(store: Pick<Store, 'logs' | 'suspect'>): boolean {
  return !store.suspect && listSuspectReplicas(store).every(hasTooFewVotersToRecover)
}

/** Whether the replica's group has too few voters for a replica to ever recover from data loss. */
export const hasTooFewVotersToRecover = (log: StoredLog): boolean =>
  !isBelowFloor(log) && sizeOf(votersOf(log)) < VOTERS_MIN

/** Whether the log ends below `floor`, in which case its voter configuration is known to be outdated. */
const isBelowFloor = ({ end, hardState: { floor } }: StoredLog): boolean =>
  floor !== undefined && comparePositions(end, floor) < 0
