// A request may name every topic of the cluster. Deciding all of that takes longer than nodes wait for each other's heartbeats, so it is
// done in pieces, one in each turn of the event loop. Each piece is decided against the state that all before it leave behind, committed
// or not, as one that came by itself would be; nothing that a request names is divided.

import type { Timers } from '../env/env.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { type CommandResult, failed } from './commands.ts'

/** Of what is decided in one turn. An item that changes one thing weighs 1: some ten microseconds, until it is applied. */
export const PIECE_WEIGHT_MAX = 100

export interface Pieces<Item, Result extends CommandResult> {
  readonly weightOf: (item: Item) => number
  /** Decides before it returns, and resolves when that is committed. */
  readonly decide: (some: readonly Item[]) => Promise<readonly Result[]>
  readonly refuse: (error: CommandResult, some: readonly Item[]) => readonly Result[]
}

/** The results in the order of the items. */
export async function inPieces<Item, Result extends CommandResult>(
  timers: Pick<Timers, 'soon'>,
  items: readonly Item[],
  { weightOf, decide, refuse }: Pieces<Item, Result>,
): Promise<Result[]> {
  const decisions: Promise<readonly Result[]>[] = []
  for (const piece of piecesOf(items, weightOf)) {
    if (decisions.length > 0) await new Promise<void>((resolve) => void timers.soon(resolve))
    const decided = decide(piece)
    // Promise.all tells of a failure; until then it is nobody's.
    decided.catch(() => undefined)
    decisions.push(decided)
  }
  const results = (await Promise.all(decisions)).flat()
  return decisions.length === 1 ? results : oneAnswer(items, results, refuse)
}

function piecesOf<Item>(items: readonly Item[], weightOf: (item: Item) => number): readonly (readonly Item[])[] {
  const pieces: Item[][] = [[]]
  let weight = 0
  for (const item of items) {
    const own = weightOf(item)
    if (weight > 0 && weight + own > PIECE_WEIGHT_MAX) {
      pieces.push([])
      weight = 0
    }
    pieces.at(-1)?.push(item)
    weight += own
  }
  return pieces
}

/**
 * Where another controller took over between two pieces, some of the request is done and some is not. `NOT_CONTROLLER` would say that
 * nothing of it was, and clients would send all of it again.
 */
function oneAnswer<Item, Result extends CommandResult>(
  items: readonly Item[],
  results: Result[],
  refuse: Pieces<Item, Result>['refuse'],
): Result[] {
  const refused = ({ errorCode }: CommandResult): boolean => errorCode === ErrorCode.NOT_CONTROLLER
  if (results.every(refused)) return results
  const late = failed('REQUEST_TIMED_OUT', 'The controller changed before the request was complete: retry it.')
  return results.flatMap((result, i) => (refused(result) ? refuse(late, items.slice(i, i + 1)) : [result]))
}
