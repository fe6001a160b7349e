// What a scenario is.

import type { Bench } from './bench.ts'
import type { ClientName } from '../../harness/load/clients.ts'

export interface Scenario {
  readonly name: string
  /** One line for the list. */
  readonly what: string
  /** What must hold, beside that nothing acknowledged is lost. */
  readonly holds: string
  /** The clusters it makes sense for; the first is the default. */
  readonly nodes: readonly number[]
  /** It cuts links between nodes. */
  readonly proxied?: boolean
  /** Its clients reach the nodes through taps, so that `bench.watch` sees what they send and are answered. */
  readonly tapped?: boolean
  /** Each node has a small disk of its own, which can be filled, where mounting one is permitted. */
  readonly smallDisks?: boolean
  /** It runs once, with all of these at the same time, or with those that `--client` names; default: once with each. */
  readonly clientsTogether?: readonly ClientName[]
  /** Why it can't be had here; undefined: it can. */
  missing?(): string | undefined
  /** Breaks things; reports through the bench, which is judged afterwards. Throws where it can't go on. */
  run(bench: Bench): Promise<void>
}
