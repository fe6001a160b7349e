// A request may name some things that the requester may have, and others that it may not: the first are dealt with as if they had been
// asked for alone, the others are refused.

export interface Deciding<Item, Result> {
  /** What is answered for an item that the requester may not have; undefined: it may. */
  readonly refusalOf: (item: Item) => Result | undefined
  /** Not called where nothing is left to ask for. */
  readonly act: (allowed: readonly Item[]) => Promise<readonly Result[]>
}

/** The refusals come last, as from Kafka. */
export async function forAllowed<Item, Result>(
  items: readonly Item[],
  { refusalOf, act }: Deciding<Item, Result>,
): Promise<readonly Result[]> {
  const allowed: Item[] = []
  const refusals: Result[] = []
  for (const item of items) {
    const refusal = refusalOf(item)
    if (refusal === undefined) allowed.push(item)
    else refusals.push(refusal)
  }
  if (refusals.length === 0) return act(items)
  return allowed.length === 0 ? refusals : [...(await act(allowed)), ...refusals]
}
