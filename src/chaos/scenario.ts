// What a scenario is. It breaks and mends through its stage while the load goes on; everything else (load, history, figures, the
// last reading) is the run's.

import type { Stage } from './stage.ts'

/** A scenario that scales its cluster has up to so many nodes more than `--nodes`. */
export const EXTRA_NODES = 2

export interface Scenario {
  readonly name: string
  /** One sentence with its full stop. */
  readonly what: string
  /** One round; `--repeat` runs several on the same cluster. Everything is mended when it returns. */
  readonly run: (stage: Stage, roundMs: number) => Promise<void>
  /** It sends by itself, phase by phase (`stage.send`); else the load is steady. */
  readonly stepwise?: boolean
  /** As long as the user says (`--minutes`). */
  readonly lasts?: boolean
  /** It cuts links between nodes. */
  readonly proxied?: boolean
  /** It is backed up, lost and restored (`stage.disaster`). */
  readonly backedUp?: boolean
  /** A transactional pipeline copies the load to another topic (`stage.pipeline`). */
  readonly transactional?: boolean
  /** It scales its cluster (`stage.operator`), which starts with so many nodes, given `--nodes`. */
  readonly founders?: (nodes: number) => number
  /** Each node has a small disk of its own, which can be filled. */
  readonly smallDisks?: true | 'if possible'
  /** Of each record's value. Default: 200. */
  readonly recordBytes?: number
  /** How long its client tries to deliver a record. Default: longer than any outage. */
  readonly deliveryMs?: number
  /** About how long a round takes; where that is for the user to say, this is what they said. */
  readonly roundMs: number
}
