// Checks what the members of a group receive from a topic whose offsets have no gaps. A client resets its position, or infers a
// truncation, without telling the application, so both show only as a jump in the offsets.

interface Assignment {
  /** The group's committed offsets from before the assignment, by partition. */
  readonly committed: readonly number[]
  readonly next: Map<number, number>
}

export class DeliveryOrder {
  readonly #problem: (text: string) => void
  readonly #assignments = new Map<string, Assignment>()
  /** By partition, the offset after the highest that any member has received. */
  readonly #ends = new Map<number, number>()

  constructor(problem: (text: string) => void) {
    this.#problem = problem
  }

  endOf(partition: number): number {
    return this.#ends.get(partition) ?? 0
  }

  /** After a rebalance, a member may receive uncommitted records again. */
  assigned(member: string, committed: readonly number[]): void {
    this.#assignments.set(member, { committed, next: new Map() })
  }

  received(member: string, { partition, offset }: { readonly partition: number; readonly offset: number }): void {
    const assignment = this.#assignments.get(member)
    if (assignment === undefined) return this.#problem(`${member} received a record before its first assignment`)
    const next = assignment.next.get(partition)
    const lowest = next ?? assignment.committed[partition] ?? 0
    const highest = next ?? this.endOf(partition)
    if (offset > highest)
      this.#problem(`${member} skipped from offset ${highest} to ${offset} in partition ${partition}`)
    if (offset < lowest)
      this.#problem(`${member} went back from offset ${lowest} to ${offset} in partition ${partition}`)
    assignment.next.set(partition, offset + 1)
    this.#ends.set(partition, Math.max(this.endOf(partition), offset + 1))
  }
}
