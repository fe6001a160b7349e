// The bounds within which TLC checks Cut.tla, and the variants that each break one rule of law R13 on purpose.

export interface CutBounds {
  readonly coordinators: number
  /** The length of the chain of transactions. */
  readonly transactions: number
  readonly failovers: number
}

export const defaultCutBounds: CutBounds = { coordinators: 2, transactions: 3, failovers: 1 }

/** The larger bounds that are checked only with `--large`. */
export const largeCutBounds: CutBounds = { coordinators: 2, transactions: 3, failovers: 2 }

export const cutVariantBounds: CutBounds = { coordinators: 2, transactions: 2, failovers: 1 }

/** Maps each variant to the faulty behaviour that replaces its rule. */
export const cutVariants: Readonly<Record<string, string>> = {
  'no-hold': 'a coordinator returns its position, and keeps sending the markers of later decisions',
  'early-release': 'a hold ends before all coordinators have returned their positions',
  'expired-hold': 'a coordinator confirms a hold that has expired',
  'no-barrier': 'a deposed coordinator confirms its hold',
  'uncommitted-position': 'a cut closes while a decision below its position is not committed',
  'no-closing': 'a cut is used before all markers below its positions are committed',
}
