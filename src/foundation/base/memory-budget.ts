// A node's memory budget (`chronik.memory.bytes`), divided into named shares. The owner of a share keeps within
// `bytesOf`, and reports its use through `track` (decision 0091). Some shares lend each other what they do not use, and
// keep within `limitOf` (decision 0127).

const MIB = 1024 * 1024

/** The smallest budget of one node. An idle node takes about 100 MB. */
export const MEMORY_BUDGET_BYTES_MIN = 256 * MIB

/** The default budget leaves a quarter of the container's or machine's memory for the page cache and socket buffers. */
export const defaultBudgetBytesOf = (machineBytes: number): number =>
  Math.max(MEMORY_BUDGET_BYTES_MIN, machineBytes * 0.75)

/**
 * The runtime's reserve covers code, threads, metadata and the young generation, plus garbage, which grows with the
 * live data.
 */
const RUNTIME = { bytes: 112 * MIB, fractionOfBudget: 0.25 }
const runtimeBytesOf = (bytes: number): number => Math.floor(RUNTIME.bytes + bytes * RUNTIME.fractionOfBudget)
/**
 * The shares on the JavaScript heap together take at most this part of V8's heap limit, because reaching that ends the
 * process.
 */
const HEAP_FRACTION_MAX = 0.5

/**
 * The resident memory of one replica with a producer, a consumer and a few dozen leader epochs; an idle one takes 20
 * KiB. The limit on a node's replicas and the manual's sizing table derive from it.
 */
export const REPLICA_BYTES = 28 * 1024
/**
 * Replicas have no share, because existing ones must always open. New ones are refused beyond this part of what the
 * runtime leaves.
 */
const REPLICAS_FRACTION = 2 / 3

/** The number of replicas that fit into a budget, and into the part of V8's heap that the shares leave. */
export function replicasMaxOf(bytes: number, heapBytesMax = Infinity): number {
  const replicaBytesMax = Math.min(
    (bytes - runtimeBytesOf(bytes)) * REPLICAS_FRACTION,
    heapBytesMax * (1 - HEAP_FRACTION_MAX),
  )
  return Math.floor(replicaBytesMax / REPLICA_BYTES)
}

/** Whether V8's heap limit keeps a node from using its budget. Replicas need more of the heap than the shares do. */
export const isLimitedByHeap = (bytes: number, heapBytesMax: number): boolean =>
  replicasMaxOf(bytes, heapBytesMax) < replicasMaxOf(bytes)

/**
 * Node keeps a compile cache for each set of V8 flags, so the limit must not follow small changes of a machine's
 * memory.
 */
const HEAP_STEP_MIB = 256

/** The `--max-old-space-size` for a budget. `bin/chronik` computes the same for the default budget. */
export const heapMibOf = (bytes: number): number => Math.ceil(bytes / MIB / HEAP_STEP_MIB) * HEAP_STEP_MIB

/** The memory of one schedule on one replica, with spare index space. */
const SCHEDULE_BYTES = 80
/**
 * Like replicas, schedules have no share, so that a cluster without them loses no memory. New ones are refused beyond
 * this part.
 */
const SCHEDULES_FRACTION_OF_BUDGET = 1 / 8

export const schedulesMaxOf = (bytes: number): number =>
  Math.floor((bytes * SCHEDULES_FRACTION_OF_BUDGET) / SCHEDULE_BYTES)

/**
 * The newest entries of a node's key indexes, and its cache of their filters. Like schedules they have no share, so that
 * a cluster without them loses no memory.
 */
export function keyIndexMemoryOf(bytes: number): { readonly tableBytes: number; readonly summaryBytes: number } {
  return { tableBytes: Math.floor(bytes / 64), summaryBytes: Math.floor(bytes / 16) }
}

/**
 * The history from which groups' lag in seconds is computed is part of the runtime's reserve, so that it lowers no
 * limit on clients.
 */
export function lagBytesMaxOf(bytes: number): { readonly appendTimes: number; readonly groups: number } {
  const part = Math.floor(runtimeBytesOf(bytes) / 32)
  return { appendTimes: Math.min(part, 24 * MIB), groups: part }
}

/**
 * The limit on each of the two tables that hold the rates of producers and of consumers. They are small, and part of
 * the runtime's reserve, so that they lower no limit that applications depend on.
 */
export const flowTableBytesMaxOf = (bytes: number): number => Math.min(8 * MIB, Math.floor(bytes / 128))

/** The resident memory of the thread that validates compressed batches, with its queue and its buffers. */
export const VALIDATION_THREAD_BYTES = 48 * MIB

/** The thread is part of the runtime's reserve, and may take a fifth of it. That needs a budget of 512 MiB. */
export const fitsValidationThread = (bytes: number): boolean => VALIDATION_THREAD_BYTES <= runtimeBytesOf(bytes) / 5

/**
 * The heap of each of the two threads that validate payloads, and the batches that wait for them without a request. Both
 * are part of the runtime's reserve, and taken only while a topic validates its payloads.
 */
export function payloadMemoryOf(bytes: number): { readonly heapMegabytes: number; readonly backlogBytes: number } {
  const heapMegabytes = Math.min(512, Math.max(64, Math.floor(bytes / 16 / MIB)))
  return { heapMegabytes, backlogBytes: Math.min(128 * MIB, Math.floor(bytes / 32)) }
}

interface ShareRule {
  /** Of the budget without the runtime's reserve. */
  readonly percent: number
  /** The size beyond which more memory brings no gain. */
  readonly bytesMax?: number
  readonly isOnHeap?: true
  /** Set if the share lends memory that it does not use. One that `borrows` does both. */
  readonly pool?: 'lends' | 'borrows'
}

const RULES = {
  connections: { percent: 8, isOnHeap: true, pool: 'lends' },
  /** What connections have read before `requests` admits it. */
  socketInput: { percent: 5 },
  /** Requests that are arriving or in flight. */
  requests: { percent: 12, bytesMax: 256 * MIB },
  /** The objects that in-flight requests were decoded into. */
  decodedRequests: { percent: 5, isOnHeap: true },
  /** Responses that are being built or that clients have not read yet. */
  responses: { percent: 12, bytesMax: 1024 * MIB },
  fetchSessions: { percent: 2, isOnHeap: true },
  /** The newest records of all partitions. */
  tailCache: { percent: 6, bytesMax: 64 * MIB },
  /** Buffer pools and read-ahead. */
  storageBuffers: { percent: 5, bytesMax: 112 * MIB },
  /** The keys of the log that is being compacted. */
  compaction: { percent: 3, bytesMax: 128 * MIB },
  tieredReads: { percent: 4, bytesMax: 64 * MIB },
  shareReads: { percent: 3, bytesMax: 64 * MIB },
  /** Batches that are queued for other nodes. */
  replication: { percent: 4, bytesMax: 2048 * MIB },
  /** The bodies of HTTP requests and responses. */
  http: { percent: 4, bytesMax: 256 * MIB },
  /** The state of idempotent and transactional producers, over all replicas. */
  producerState: { percent: 13, isOnHeap: true, pool: 'lends' },
  /** The members of groups, with their subscriptions and assignments. */
  groupMembers: { percent: 3, isOnHeap: true },
  groupState: { percent: 6, isOnHeap: true, pool: 'borrows' },
  /** The share coordinator's share partitions. */
  shareState: { percent: 1, isOnHeap: true, pool: 'borrows' },
  schemas: { percent: 1, isOnHeap: true, pool: 'borrows' },
  /** The transaction coordinator's transactional ids. */
  transactionState: { percent: 3, isOnHeap: true, pool: 'borrows' },
} as const satisfies Record<string, ShareRule>

const POOL: ReadonlyMap<MemoryShare, ShareRule['pool']> = new Map(
  Object.entries<ShareRule>(RULES).flatMap(([share, { pool }]) =>
    pool ? [[share as MemoryShare, pool] as const] : [],
  ),
)
/** A loan can't be recalled, so a lender keeps a part of its share, and room for its use to grow. */
const LENDER_KEEPS = { fractionOfShare: 1 / 2, timesUse: 2 }
/** A full registry still accepts a few small records, such as a global mode. */
const REGISTRY_OVERSHOOT_MAX = 1.01

export type MemoryShare = keyof typeof RULES | 'runtime'
export type MemoryShares = Readonly<Record<MemoryShare, number>>

/** Returns each share in bytes. They add up to at most `bytes`. `heapBytesMax` is V8's heap limit. */
export function divideMemory(bytes: number, heapBytesMax = Infinity): MemoryShares {
  const rules = Object.entries<ShareRule>(RULES)
  const runtime = runtimeBytesOf(bytes)
  const bytesPerPercent = (bytes - runtime) / 100
  const heapPercent = rules.reduce((sum, [, { percent, isOnHeap }]) => sum + (isOnHeap ? percent : 0), 0)
  const heapBytesPerPercent = Math.min(bytesPerPercent, (heapBytesMax * HEAP_FRACTION_MAX) / heapPercent)
  const shares = rules.map(([name, { percent, bytesMax = Infinity, isOnHeap }]) => [
    name,
    Math.floor(Math.min(bytesMax, percent * (isOnHeap ? heapBytesPerPercent : bytesPerPercent))),
  ])
  return { runtime, ...Object.fromEntries(shares) } as MemoryShares
}

export class MemoryBudget {
  readonly bytes: number
  readonly shares: MemoryShares
  readonly #users = new Map<MemoryShare, (() => number)[]>()
  readonly #isFixed = new Map<MemoryShare, () => boolean>()

  /** `shares` may add up to more than `bytes`, because explicit settings override the division. */
  constructor(bytes: number, shares: MemoryShares = divideMemory(bytes)) {
    this.bytes = bytes
    this.shares = shares
  }

  bytesOf(share: MemoryShare): number {
    return this.shares[share]
  }

  /**
   * How large the share may grow now: its size, plus what it can borrow, or minus what it has lent. While each share
   * grows only within this limit, the shares together stay within the sum of their sizes, apart from schemas.
   */
  limitOf(share: MemoryShare): number {
    const size = this.shares[share]
    if (!this.#isPooled(share)) return size
    let unused = 0
    let lendable = 0
    for (const [other, role] of POOL) {
      if (other === share || (share !== 'schemas' && !this.#isPooled(other))) continue
      const otherSize = this.shares[other]
      // A share that only lends exceeds its size by rules of its own, and not at the expense of the others.
      // Nor do schemas: a registry may predate its share, and must not lower the limits of running applications.
      const counted = Math.min(this.#usedBytes(other), role === 'lends' || other === 'schemas' ? otherSize : Infinity)
      // In turn, neither other state nor its configs may push the limit of a registry below what it already holds.
      const used = share === 'schemas' ? 0 : counted
      const taken = Math.max(used, otherSize * LENDER_KEEPS.fractionOfShare)
      unused += otherSize - taken
      lendable += otherSize - Math.max(taken, Math.min(otherSize, used * LENDER_KEEPS.timesUse))
    }
    if (unused < 0) return Math.floor(Math.max(size + unused, size * LENDER_KEEPS.fractionOfShare))
    return POOL.get(share) === 'borrows' ? Math.floor(size + Math.max(0, lendable)) : size
  }

  /**
   * True for a registry that can't have grown under this budget: it was filled by an older release, or with more
   * memory.
   */
  get hasOversizedRegistry(): boolean {
    return this.#isPooled('schemas') && this.#usedBytes('schemas') > this.limitOf('schemas') * REGISTRY_OVERSHOOT_MAX
  }

  /** The share neither lends nor borrows while `isFixed` returns true, because a config sets its limit. */
  fixWhile(share: MemoryShare, isFixed: () => boolean): void {
    this.#isFixed.set(share, isFixed)
  }

  #isPooled(share: MemoryShare): boolean {
    return POOL.has(share) && this.#isFixed.get(share)?.() !== true
  }

  #usedBytes(share: MemoryShare): number {
    return this.#users.get(share)?.reduce((sum, used) => sum + used(), 0) ?? 0
  }

  /** Adds a user of the share. `usedBytes` is called at each scrape and by `limitOf`, for the life of the node. */
  track(share: MemoryShare, usedBytes: () => number): void {
    this.#users.set(share, [...(this.#users.get(share) ?? []), usedBytes])
  }

  usage(): ReadonlyMap<MemoryShare, number> {
    return new Map(Array.from(this.#users.keys(), (share) => [share, this.#usedBytes(share)]))
  }
}
