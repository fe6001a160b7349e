// How many partitions each member gets from the `uniform` assignor. Topics with the same subscribers form a pool, whose partitions are
// interchangeable. One pool is balanced in one step; several are balanced in turn until none changes.

/** A member's part in one pool. */
export interface PoolShare {
  /** Shared by the member's parts in all pools: the sum of their quotas. */
  readonly member: { load: number }
  /** At first, the partitions of the pool that the member's previous target has. */
  quota: number
  /** How many of those the member owns already. */
  owned: number
}

export interface PoolQuotas {
  readonly partitionCount: number
  /** In the order in which members should gain or lose. */
  readonly shares: readonly PoolShare[]
}

/** Shares visited, after which no further pass begins. Only hundreds of overlapping subscriptions reach it, and end a little uneven. */
const WORK_MAX = 500_000

/** Afterwards each pool's quotas add up to its partitions, and no member has two more than another that could take one of them. */
export function balanceQuotas(pools: readonly PoolQuotas[]): void {
  // Pools with few subscribers have the least choice.
  const ordered = pools.toSorted((a, b) => a.shares.length - b.shares.length)
  let work = 0
  for (let changed = true; changed && work < WORK_MAX;) {
    changed = false
    for (const pool of ordered) {
      work += pool.shares.length
      if (isBalanced(pool)) continue
      fill(pool)
      changed = true
    }
  }
}

function isBalanced({ partitionCount, shares }: PoolQuotas): boolean {
  let [assigned, loadMin, loadMax] = [0, Infinity, 0]
  for (const { member, quota } of shares) {
    assigned += quota
    loadMin = Math.min(loadMin, member.load)
    if (quota > 0) loadMax = Math.max(loadMax, member.load)
  }
  return assigned === partitionCount && loadMax <= loadMin + 1
}

const loadElsewhere = ({ member, quota }: PoolShare): number => member.load - quota

/** Raises all subscribers to the highest load that the pool can give them all. The rest goes where the fewest partitions move. */
function fill({ partitionCount, shares }: PoolQuotas): void {
  const loads = Int32Array.from(shares, loadElsewhere).toSorted()
  let [count, total] = [0, partitionCount]
  while (count < loads.length && loads[count]! * count <= total) total += loads[count++]!
  const level = Math.floor(total / count)
  const quotaOf = (share: PoolShare): number => Math.max(0, level - loadElsewhere(share))
  const eligible = shares.filter((share) => loadElsewhere(share) <= level)
  const keepers = eligible.filter((share) => share.quota > quotaOf(share)).toReversed()
  const preferred = [
    ...keepers.filter((share) => share.owned > quotaOf(share)),
    ...keepers.filter((share) => share.owned <= quotaOf(share)),
    ...eligible.filter((share) => share.quota <= quotaOf(share)),
  ]
  const withExtra = new Set(preferred.slice(0, total - level * count))
  for (const share of shares) {
    const quota = quotaOf(share) + (withExtra.has(share) ? 1 : 0)
    share.member.load += quota - share.quota
    share.quota = quota
  }
}
