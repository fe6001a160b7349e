// Whether a node that is told to stop may go, by what it knows of the others and of each log that it holds a replica of.

import type { NodeId } from '../base/brand.ts'
import { majorityOf, type VoterSet } from '../base/voter-set.ts'

/** The other nodes, as one sees them that is told to stop. */
export interface Others {
  readonly up: ReadonlySet<NodeId>
  /** Those of them that stay for now, and whose disks answer and have room. */
  readonly staying: ReadonlySet<NodeId>
  /** Those that were told to stop as well, also where they have gone since. */
  readonly told: ReadonlySet<NodeId>
  readonly members: readonly NodeId[]
}

export interface LogAround {
  /** The others that hold a replica. */
  readonly others: readonly NodeId[]
  /** How many of all replicas have to be in sync for `acks=all`. */
  readonly minInSync: number
  /** Of the others; undefined: it is not known, since nobody leads. */
  readonly inSync: readonly NodeId[] | undefined
}

/**
 * - `spare`: the others take writes without this node, or would not even if all of them were there.
 * - `needed`: they take writes with it, and would not without it.
 * - `lost`: too many of them are down, so it is of no use either.
 * - `unled`: enough are up, and yet nobody leads.
 */
export type Need = 'spare' | 'needed' | 'lost' | 'unled'

export function needOf({ others, minInSync, inSync }: LogAround, nodes: Others): Need {
  const majority = majorityOf(others.length + 1)
  if (others.length < majority) return 'spare'
  const upWithIt = 1 + others.filter((node) => nodes.up.has(node)).length
  if (upWithIt < majority) return 'lost'
  // What no others could give is not waited for, nor what there is not enough for with this node either.
  const isAsked = minInSync <= others.length && minInSync <= upWithIt
  const asked = isAsked ? Math.max(majority, minInSync) : majority
  const left = (inSync ?? others).filter((node) => nodes.staying.has(node)).length
  if (left >= asked) return 'spare'
  return inSync === undefined ? 'unled' : 'needed'
}

const BY_URGENCY: readonly Need[] = ['lost', 'needed', 'unled', 'spare']

/** During a change of voters each set needs its majority, so the node is needed if either set needs it and neither is lost. */
export function needInEachSet(
  { nodeId, sets }: { readonly nodeId: NodeId; readonly sets: VoterSet['sets'] },
  { minInSync, inSync }: Omit<LogAround, 'others'>,
  nodes: Others,
): Need {
  const needs = sets
    .filter((set) => set.includes(nodeId))
    .map((set) => {
      const others = set.filter((node) => node !== nodeId)
      return needOf({ others, minInSync, inSync: inSync?.filter((node) => set.includes(node)) }, nodes)
    })
  return BY_URGENCY.find((need) => needs.includes(need)) ?? 'spare'
}

/** It may be that others only seem to be gone: so long it must look like that. */
const GONE_MS = 2_000
/** Elections take some seconds where many partitions need them, or machines are busy. */
const UNLED_MS = 10_000

/** How long this node must have found nobody who needs it; undefined: somebody does. */
export function goesAfterMs(needs: ReadonlySet<Need>): number | undefined {
  if (needs.has('needed')) return undefined
  if (needs.has('unled')) return UNLED_MS
  return needs.has('lost') ? GONE_MS : 0
}

/** The same where the whole cluster is being stopped; undefined: it is not. */
export function allGoAfterMs({ up, told, members }: Others): number | undefined {
  if ([...up].some((node) => !told.has(node))) return undefined
  return members.every((node) => told.has(node)) ? 0 : GONE_MS
}
