// Fault injection for a running simulated disk.

import type { DiskErrorCode } from '../disk.ts'
import type { Prng } from './prng.ts'

export type FaultyOperation =
  | 'open'
  | 'list'
  | 'freeBytes'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate'
  | 'rename'
  | 'unlink'
  | 'syncDirectory'

export interface DiskFault {
  readonly operation: FaultyOperation
  /** The paths that the fault applies to. Default: all. */
  readonly path?: RegExp
  readonly code: DiskErrorCode
  /** The probability per operation. Default: 1. */
  readonly probability?: number
  /** The fault ends after it has occurred this many times. */
  readonly times?: number
}

const HANGING_OPERATIONS = {
  reads: ['read'],
  writes: ['write', 'sync', 'truncate', 'syncDirectory'],
} as const satisfies Record<string, readonly FaultyOperation[]>

interface Hang {
  readonly operations: readonly string[]
  /** One callback per hung operation, which lets it continue. */
  readonly waiting: (() => void)[]
}

export class DiskFaults {
  readonly #chance: Prng
  #rules: { readonly fault: DiskFault; left: number }[] = []
  readonly #hangs = new Set<Hang>()
  /** Operations that start before this virtual time complete only after it. */
  stalledUntilMs = 0
  /** The factor by which syncs are slower than on a fast disk. It is a property of the machine, not a fault. */
  syncSlowness = 1
  /** Whether the file system can read past the page cache. */
  hasDirectIo = true

  constructor(chance: Prng) {
    this.#chance = chance
  }

  add(fault: DiskFault): () => void {
    const rule = { fault, left: fault.times ?? Number.POSITIVE_INFINITY }
    this.#rules.push(rule)
    return () => {
      this.#rules = this.#rules.filter((other) => other !== rule)
    }
  }

  deniesAccessTo(path: string): boolean {
    return this.#rules.some(
      ({ fault, left }) => fault.code === 'EACCES' && left > 0 && fault.path?.test(path) !== false,
    )
  }

  /**
   * Makes all reads, or all writes and syncs, hang until the returned function is called. They keep their slots in the
   * disk's queues.
   */
  hang(kind: keyof typeof HANGING_OPERATIONS): () => void {
    const hang = { operations: HANGING_OPERATIONS[kind], waiting: [] }
    this.#hangs.add(hang)
    return () => this.#endHang(hang)
  }

  #endHang(hang: Hang): void {
    this.#hangs.delete(hang)
    for (const resume of hang.waiting.splice(0)) resume()
  }

  /** Calls `begin` as soon as no hang applies to the operation, which is usually at once. */
  admit(operation: string, begin: () => void): void {
    for (const { operations, waiting } of this.#hangs) {
      if (operations.includes(operation)) return void waiting.push(() => this.admit(operation, begin))
    }
    begin()
  }

  clear(): void {
    this.#rules = []
    this.stalledUntilMs = 0
    for (const hang of this.#hangs) this.#endHang(hang)
  }

  /** The error that this operation must fail with, if any. */
  strike(operation: string, path: string): DiskErrorCode | undefined {
    for (const rule of this.#rules) {
      const { fault } = rule
      if (fault.operation !== operation || rule.left === 0) continue
      if (fault.path !== undefined && !fault.path.test(path)) continue
      if (!this.#chance.chance(fault.probability ?? 1)) continue
      rule.left -= 1
      return fault.code
    }
    return undefined
  }
}
