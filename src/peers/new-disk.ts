// A node whose disk was lost comes with an empty directory (laws R5, R6). It must not vote in the place of the old one as if
// nothing had been promised; and the old one must not vote beside it, should it turn up again. So an operator says which directory
// is lost, and then the new one takes its place, as a suspect, once every other node knows durably that the old one counts no more.
// The rest is as after a damaged journal: its replicas are empty suspects until the others have vouched for what they forgot.

import type { NodeId } from '../base/brand.ts'
import { generationOf, isSuccessor, successorOf, voterOf } from '../base/directory-id.ts'
import type { FormationStatus } from './formation-status.ts'

export type NewDiskStep =
  /** It can't be; the message says why and what to do. */
  | { readonly kind: 'refused'; readonly why: string }
  /** For this to pass. `lacksMajority`: or for an operator to accept that what nobody can vouch for is lost (decision 0023). */
  | { readonly kind: 'wait'; readonly why: string; readonly lacksMajority?: true }
  /** The others are to know that it takes the place under this id; `why` names those that don't. */
  | { readonly kind: 'ask'; readonly as: string; readonly why: string }
  /** All of them do. `known`: other replacements that they know of. */
  | { readonly kind: 'accepted'; readonly as: string; readonly known: readonly string[] }

export interface NewDiskView {
  readonly nodeId: NodeId
  /** With which the empty directory was made. */
  readonly own: string
  /** What groups know the node's directory by. */
  readonly voter: string
  /** As the operator gave it, several with commas; undefined: not at all. */
  readonly lost: string | undefined
  /** An operator accepts that what nobody can vouch for is lost. */
  readonly lossAccepted: boolean
  /** What the other nodes say; undefined: nothing yet. */
  readonly others: ReadonlyMap<NodeId, FormationStatus | undefined>
}

export function newDiskStep({ nodeId, own, voter, lost, lossAccepted, others }: NewDiskView): NewDiskStep {
  const replaced = [...others.values()].flatMap((status) => status?.replaced ?? [])
  const present = replaced
    .filter((id) => voterOf(id) === voter)
    .reduce((last, id) => (generationOf(id) > generationOf(last) ? id : last), voter)
  const isOwn = isSuccessor(present, own)
  const silent = [...others].filter(([, status]) => status === undefined).map(([node]) => node)
  if (lost !== undefined && silent.length > 0) {
    const why = `every other node must know of the replacement disk; missing: ${silent.join(', ')}`
    return { kind: 'wait', why }
  }
  const isNamed = lost?.split(',').some((name) => name.trim() === present) ?? false
  if (!isNamed && !isOwn) {
    const given = lost === undefined ? '' : `, not ${lost}`
    return {
      kind: 'refused',
      why:
        `node ${nodeId} has another data directory (${present}${given}); this one is empty and must not ` +
        'vote in its place, which could lose acknowledged records. Start the node with its own ' +
        'directory. Only if that is permanently lost, start ' +
        `it once with --lost-directory ${present}: it then replicates its data from the other nodes`,
    }
  }
  const whole = [...others.values()].filter((status) => status?.whole === true).length
  if (whole <= (others.size + 1) / 2 && !lossAccepted) {
    const why =
      `a majority of the nodes must be intact to confirm what the lost disk held, and only ${whole} of ${others.size + 1} ` +
      `${whole === 1 ? 'is' : 'are'}. If the other disks are permanently lost too, see "chronik cluster accept-loss"`
    return { kind: 'wait', why, lacksMajority: true }
  }
  const as = isOwn ? present : successorOf(present, own)
  const unaware = [...others].filter(([, status]) => status?.replaced.includes(as) !== true)
  if (unaware.length === 0) return { kind: 'accepted', as, known: replaced }
  const nodes = unaware.map(([node]) => node).join(', ')
  return { kind: 'ask', as, why: `every other node must record the replacement; missing: ${nodes}` }
}
