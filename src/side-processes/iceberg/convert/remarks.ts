// Collects a conversion's remarks, so that the table's readers learn of what may mislead them. The table keeps a few
// examples of each kind in its properties, and its status shows them as warnings.

export const REMARK_KINDS = [
  /** The paths of fields that have no column. */
  'omitted-fields',
  /** The paths of columns that are null in earlier rows, although their field has a default. */
  'missing-defaults',
  /** The ids of schemas with which values were decoded, although nothing shows that they were written with them. */
  'unproven-schemas',
  /** The paths of columns that hold Debezium's placeholder instead of a value. */
  'unavailable-values',
  /** The partitions with keys whose schemas were not looked up. */
  'undecoded-keys',
  /** The days, counted from 1970, that were beyond the table's retention when they got rows. */
  'expired-rows',
] as const
export type RemarkKind = (typeof REMARK_KINDS)[number]

/**
 * The kinds that stay when a table is decoded again. The affected rows lack the records' bytes, or are gone, so nothing
 * can tell whether the remark still applies.
 */
export const LASTING_REMARK_KINDS: ReadonlySet<RemarkKind> = new Set([
  'missing-defaults',
  'unavailable-values',
  'expired-rows',
])

const TEXTS_MAX = 10
const TEXT_CHARACTERS_MAX = 80

/** Keeps the first few texts of each kind. */
export class Remarks {
  readonly #texts = new Map(REMARK_KINDS.map((kind) => [kind, new Set<string>()]))

  of(kind: RemarkKind): string[] {
    return [...this.#texts.get(kind)!]
  }

  add(kind: RemarkKind, text: string): void {
    const texts = this.#texts.get(kind)!
    if (texts.size < TEXTS_MAX) texts.add(text.slice(0, TEXT_CHARACTERS_MAX).toWellFormed())
  }

  addAll(other: Remarks): this {
    for (const kind of REMARK_KINDS) for (const text of other.of(kind)) this.add(kind, text)
    return this
  }
}
