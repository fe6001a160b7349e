// Chooses a seed's two events and its rows. Both are counted through rather than drawn, so that consecutive seeds reach every row
// with every ordered pair of events.

import type { Prng } from '#foundation/env/sim/prng.ts'
import { type DrivenRow, EVENTS, type Life, type TopicEvent } from './row.ts'
import { DRIVEN_ROWS } from './table.ts'

export const PAIRS = EVENTS.flatMap((first) => EVENTS.map((second) => [first, second] as const))
/** After a loss, a new leader makes an idempotent producer wait for 30 s (law R12.8 in docs/laws.md). */
const isSlow = (row: DrivenRow): boolean => row.kind === 'writer' || row.isSlow === true
const FAST_ROWS = DRIVEN_ROWS.filter((row) => !isSlow(row))
/** A seed runs one of these. */
export const ROW_SETS = [
  FAST_ROWS.filter((_, i) => i % 2 === 0),
  FAST_ROWS.filter((_, i) => i % 2 === 1),
  DRIVEN_ROWS.filter(isSlow),
]
const NEED_PEERS: readonly TopicEvent[] = ['leader moved', 'coordinator moved', 'accepted loss']

export interface ReadersPlan {
  /** On a single node, a snapshot also takes back the metadata and the coordinators' state. */
  readonly nodes: 1 | 3
  /** Undefined if the events are forced. */
  readonly pair: (typeof PAIRS)[number] | undefined
  /** The pair, with the events that it needs, and sometimes one more. */
  readonly events: readonly TopicEvent[]
  readonly rows: readonly { readonly row: DrivenRow; readonly life: Life }[]
}

export interface ForcedReaderChoices {
  readonly readers?: Partial<Pick<ReadersPlan, 'nodes' | 'events'>> & { readonly row?: DrivenRow; readonly life?: Life }
}

export function drawReadersPlan(
  seed: number,
  chance: Prng,
  { readers: forced = {} }: ForcedReaderChoices,
): ReadersPlan {
  const lap = Math.floor(seed / PAIRS.length)
  const pair = PAIRS[seed % PAIRS.length]!
  const events = withOlderSnapshots(forced.events ?? (chance.chance(0.2) ? [chance.pick(EVENTS), ...pair] : pair))
  const rows = forced.row ? [forced.row] : ROW_SETS[(seed + lap) % ROW_SETS.length]!
  const lifeOf = (row: DrivenRow): Life =>
    forced.life ??
    (row.kind === 'reader' ? row.lives[Math.floor(lap / ROW_SETS.length + seed) % row.lives.length]! : 'running')
  const mayBeSingle = !events.some((event) => NEED_PEERS.includes(event))
  return {
    nodes: forced.nodes ?? (mayBeSingle && chance.chance(0.35) ? 1 : 3),
    pair: forced.events === undefined ? pair : undefined,
    events,
    rows: rows.map((row) => ({ row, life: lifeOf(row) })),
  }
}

/** A newer snapshot needs an older one before it, of the same disk. That one goes first, so that the other events stay adjacent. */
function withOlderSnapshots(events: readonly TopicEvent[]): TopicEvent[] {
  const disks: TopicEvent[][] = [[]]
  for (const event of events) {
    const disk = disks.at(-1)!
    if (event === 'newer snapshot' && !disk.includes('older snapshot')) disk.unshift('older snapshot')
    disk.push(event)
    if (event === 'accepted loss') disks.push([])
  }
  return disks.flat()
}
