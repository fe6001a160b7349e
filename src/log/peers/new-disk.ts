// Decides the next step for a node that lost its disk and starts with an empty directory (laws R5, R6 in docs/laws.md).
// The node must not vote as if it had never voted before, and the old directory must not vote too if it reappears. So
// an operator names the lost directory, and the new one replaces it once every other node has durably recorded that the
// old one is invalid. Recovery then proceeds as after journal damage: the node's replicas start empty and suspect until
// the other nodes have confirmed what was lost.

import type { NodeId } from '#foundation/base/brand.ts'
import {
  directoryGeneration,
  isSuccessorDirectoryId,
  successorDirectoryId,
  namesDirectory,
  originalDirectoryId,
  ownDirectoryId,
} from '#foundation/base/directory-id.ts'
import type { FormationStatus } from './formation-status.ts'

export type DiskReplacementStep =
  /** The replacement is not allowed. The message says why and what to do. */
  | { readonly kind: 'refused'; readonly why: string }
  /**
   * Wait for the reason given in `why`. With `lacksMajority`, an operator can end the wait by accepting possible data
   * loss (decision 0023).
   */
  | { readonly kind: 'wait'; readonly why: string; readonly lacksMajority?: true }
  /** Ask the peers to record the new directory under the id `as`. `why` names the peers that have not done so yet. */
  | { readonly kind: 'ask'; readonly as: string; readonly why: string }
  /** All peers have recorded the new directory. `known` lists all replacement directories that the peers know of. */
  | { readonly kind: 'accepted'; readonly as: string; readonly known: readonly string[] }

export interface DiskReplacementState {
  readonly nodeId: NodeId
  /** The id with which the empty directory was created. */
  readonly own: string
  /** The directory id by which the Raft groups know this node. */
  readonly voter: string
  /** The comma-separated value of `--lost-directory`, if it was given. */
  readonly lost: string | undefined
  /** True if an operator has accepted possible data loss, so that no majority of intact nodes is required. */
  readonly lossAccepted: boolean
  /** The latest status of each other node, or undefined if none has arrived. */
  readonly others: ReadonlyMap<NodeId, FormationStatus | undefined>
}

export function nextDiskReplacementStep({
  nodeId,
  own,
  voter,
  lost,
  lossAccepted,
  others,
}: DiskReplacementState): DiskReplacementStep {
  const replaced = [...others.values()].flatMap((status) => status?.replaced ?? [])
  // The directory that holds the voter's place now. Each replacement's id has a higher generation than the last.
  const present = replaced
    .filter((id) => originalDirectoryId(id) === voter)
    .reduce((last, id) => (directoryGeneration(id) > directoryGeneration(last) ? id : last), voter)
  const isOwn = isSuccessorDirectoryId(present, own)
  const silent = [...others].filter(([, status]) => status === undefined).map(([node]) => node)
  if (lost !== undefined && silent.length > 0) {
    const why = `every other node must know of the replacement disk; missing: ${silent.join(', ')}`
    return { kind: 'wait', why }
  }
  const isNamed = lost?.split(',').some((name) => namesDirectory(name.trim(), present)) ?? false
  if (!isNamed && !isOwn) {
    const mismatch = lost === undefined ? '' : `, not ${lost}`
    return {
      kind: 'refused',
      why:
        `node ${nodeId} has another data directory (${present}${mismatch}); this one is empty and must not ` +
        'vote in its place, which could lose acknowledged records. Start the node with its own ' +
        'directory. Only if that is permanently lost, start ' +
        `it once with --lost-directory ${ownDirectoryId(present)}: it then replicates its data from the other nodes`,
    }
  }
  // A node is `whole` if it belongs to the cluster and none of its replicas is still recovering lost data.
  const whole = [...others.values()].filter((status) => status?.whole === true).length
  if (whole <= (others.size + 1) / 2 && !lossAccepted) {
    const why =
      `a majority of the nodes must be intact to confirm what the lost disk held, and only ${whole} of ${others.size + 1} ` +
      `${whole === 1 ? 'is' : 'are'}. If the other disks are permanently lost too, see "chronik cluster accept-loss"`
    return { kind: 'wait', why, lacksMajority: true }
  }
  const as = isOwn ? present : successorDirectoryId(present, own)
  const unaware = [...others].filter(([, status]) => status?.replaced.includes(as) !== true)
  if (unaware.length === 0) return { kind: 'accepted', as, known: replaced }
  const nodes = unaware.map(([node]) => node).join(', ')
  return { kind: 'ask', as, why: `every other node must record the replacement; missing: ${nodes}` }
}
