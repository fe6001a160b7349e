// Splits large controller requests into chunks, and decides one chunk per event loop turn. A request may name every
// topic in the cluster, and deciding it at once would exceed the heartbeat timeout. Each chunk is decided like a
// separate request, against the state after all earlier chunks, committed or not. A single item is never split.

import { duplicatesIn } from '#foundation/base/collections/duplicates.ts'
import type { Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import {
  type Command,
  type CommandContext,
  type CommandHost,
  type CommandResult,
  type MetadataDecision,
  commandError,
  resultOfFailedOutcome,
  submitDecision,
} from './commands.ts'
import { applyRecord, type MetadataState } from './metadata/metadata-state.ts'
import type { PlacerCache } from './placement.ts'

/**
 * The maximum weight of one chunk. An item that makes one change weighs 1, and takes about ten microseconds to decide
 * and apply.
 */
export const CHUNK_WEIGHT_MAX = 100

/** The weight of creating or opening a topic with `count` partitions. */
export const topicChunkWeight = (count: number): number => 1 + 0.1 * Math.max(0, count)

type BatchArgs = readonly [
  items: readonly unknown[],
  options?: { readonly validateOnly?: boolean | undefined } | undefined,
]
type ItemOf<Args extends BatchArgs> = NoInfer<Args[0][number]>

export interface BatchCommandContext extends CommandContext {
  /** Belongs to the `nodes` of this chunk. */
  readonly placers?: PlacerCache
  /** The item keys (from `keyOf`) that occur more than once in the whole request. */
  readonly twice: ReadonlySet<string | undefined>
  /** The context of the first chunk, before the request changed anything. */
  readonly initial: CommandContext
}

interface Batch<Args extends BatchArgs, Result> extends Pick<
  Command<Args, Result>,
  'since' | 'args' | 'waitsForAllNodes'
> {
  readonly result: json.Type<Result>
  readonly refuse: (error: CommandResult, item: ItemOf<Args>) => NoInfer<Result>
  /** The item's weight, relative to `CHUNK_WEIGHT_MAX`. Defaults to 1. */
  readonly weightOf?: (item: ItemOf<Args>) => number
  readonly keyOf?: (item: ItemOf<Args>, state: MetadataState) => string | undefined
  /** Equal items count as one, and get one result. */
  readonly mergesEqualItems?: true
  /** Decides one chunk. With the option `validateOnly`, its records are not written. */
  readonly decide: (
    state: MetadataState,
    items: readonly ItemOf<Args>[],
    context: BatchCommandContext,
    options: NoInfer<Args[1]>,
  ) => MetadataDecision<NoInfer<Result>[]>
}

/** A command whose first argument is a list of any length, with one result for each item. */
export function defineBatchCommand<Args extends BatchArgs, Result extends CommandResult>(
  batch: Batch<Args, Result>,
): Command<Args, readonly Result[]> {
  const { result, weightOf = () => 1, keyOf, mergesEqualItems, decide, ...common } = batch
  const itemsOf = ([items]: Args): readonly ItemOf<Args>[] => (mergesEqualItems ? [...new Set(items)] : items)
  const refuse = (error: CommandResult, items: readonly ItemOf<Args>[]): Result[] =>
    items.map((item) => batch.refuse(error, item))

  function run(host: CommandHost, args: Args): Promise<Result[]> {
    const [items, options] = [itemsOf(args), args[1]]
    let request: Pick<BatchCommandContext, 'twice' | 'initial'> | undefined
    // With `validateOnly` nothing is written, but later chunks are still decided against the effects of earlier ones.
    let simulated: MetadataState | undefined
    const decidePiece = (tip: MetadataState, piece: readonly ItemOf<Args>[]): MetadataDecision<Result[]> => {
      const state = simulated ?? tip
      const context = host.contextOf(state)
      request ??= { initial: context, twice: duplicatesIn(keyOf ? items.map((item) => keyOf(item, state)) : []) }
      const { changes, response } = decide(state, piece, { ...context, ...request, placers: new Map() }, options)
      if (options?.validateOnly !== true) return { changes, response }
      simulated = changes.reduce(applyRecord, state)
      return { changes: [], response }
    }
    return decideInChunks(host.timers, items, {
      weightOf,
      refuse,
      decide: async (piece) => {
        const outcome = await submitDecision(host, (state) => decidePiece(state, piece))
        return outcome.kind === 'done' ? outcome.response : refuse(resultOfFailedOutcome(outcome), piece)
      },
    })
  }
  return { ...common, result: json.array(result), refuse: (error, args) => refuse(error, itemsOf(args)), run }
}

export interface ChunkedDecision<Item, Result extends CommandResult> {
  readonly weightOf: (item: Item) => number
  /** Decides synchronously, and resolves when the decision is committed. */
  readonly decide: (some: readonly Item[]) => Promise<readonly Result[]>
  readonly refuse: (error: CommandResult, some: readonly Item[]) => readonly Result[]
}

/** Decides the items in chunks, one per event loop turn. Returns the results in item order. */
export async function decideInChunks<Item, Result extends CommandResult>(
  timers: Pick<Timers, 'soon'>,
  items: readonly Item[],
  { weightOf, decide, refuse }: ChunkedDecision<Item, Result>,
): Promise<Result[]> {
  const decisions: Promise<readonly Result[]>[] = []
  for (const piece of piecesOf(items, weightOf)) {
    if (decisions.length > 0) await new Promise<void>((resolve) => void timers.soon(resolve))
    const decided = decide(piece)
    // Prevents an unhandled rejection. Promise.all reports the failure below.
    decided.catch(() => undefined)
    decisions.push(decided)
  }
  const results = (await Promise.all(decisions)).flat()
  return decisions.length === 1 ? results : reconcileChunkResults(items, results, refuse)
}

function piecesOf<Item>(items: readonly Item[], weightOf: (item: Item) => number): readonly (readonly Item[])[] {
  const pieces: Item[][] = [[]]
  let weight = 0
  for (const item of items) {
    const own = weightOf(item)
    if (weight > 0 && weight + own > CHUNK_WEIGHT_MAX) {
      pieces.push([])
      weight = 0
    }
    pieces.at(-1)?.push(item)
    weight += own
  }
  return pieces
}

/**
 * Replaces `NOT_CONTROLLER` with a timeout if the controller changed after some chunks were applied. `NOT_CONTROLLER`
 * would tell clients that nothing was applied, and they would resend everything.
 */
function reconcileChunkResults<Item, Result extends CommandResult>(
  items: readonly Item[],
  results: Result[],
  refuse: ChunkedDecision<Item, Result>['refuse'],
): Result[] {
  const refused = ({ errorCode }: CommandResult): boolean => errorCode === ErrorCode.NOT_CONTROLLER
  if (results.every(refused)) return results
  const late = commandError('REQUEST_TIMED_OUT', 'The controller changed before the request was complete: retry it.')
  return results.flatMap((result, i) => (refused(result) ? refuse(late, items.slice(i, i + 1)) : [result]))
}
