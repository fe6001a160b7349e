// Keeps two leaders from both finding an id free (law R22.5 in docs/laws.md). A leader claims a batch's ids before it asks
// the other leaders about them, and until the append. So of two concurrent checks, at least one meets the other's claim.
// The partition with the lower rank then goes on, and the other's producer retries. Claims exist only in memory.

import type { IdName } from '#foundation/base/features/unique-job-terms.ts'

export interface IdClaim {
  readonly ids: Pick<ReadonlySet<IdName>, 'has'>
  /** The ids that another record may have taken since the claim began. */
  readonly lost: Set<IdName>
}

/** The claims of one partition. */
export class IdClaims {
  readonly #rank: number
  readonly #claims = new Set<IdClaim>()

  constructor(rank: number) {
    this.#rank = rank
  }

  begin(ids: IdClaim['ids']): IdClaim {
    const claim = { ids, lost: new Set<IdName>() }
    this.#claims.add(claim)
    return claim
  }

  end(claim: IdClaim): void {
    this.#claims.delete(claim)
  }

  isActive(claim: IdClaim): boolean {
    return this.#claims.has(claim)
  }

  /** Call it when the partition of rank `asker` asks about ids. Returns those which that partition must not take now. */
  meet(ids: readonly IdName[], asker: number): IdName[] {
    const claims = [...this.#claims]
    if (asker > this.#rank) return ids.filter((id) => claims.some((claim) => claim.ids.has(id)))
    for (const id of ids) this.lose(id)
    return []
  }

  lose(id: IdName): void {
    for (const claim of this.#claims) if (claim.ids.has(id)) claim.lost.add(id)
  }
}
