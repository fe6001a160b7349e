// Collects timing distributions.

import { alignTableRows } from '#commands/cli-common/terminal/text-table.ts'

export class TimingSamples {
  readonly #values = new Map<string, number[]>()

  add(name: string, ms: number): void {
    const values = this.#values.get(name)
    if (values === undefined) this.#values.set(name, [ms])
    else values.push(ms)
  }

  /** Returns -Infinity if there are no samples. */
  greatest(name: string): number {
    return Math.max(...(this.#values.get(name) ?? []))
  }

  /** Returns one line per metric: count, minimum, median and maximum, in milliseconds. */
  lines(): string[] {
    if (this.#values.size === 0) return []
    const rows = [...this.#values].map(([name, values]) => {
      const sorted = values.toSorted((a, b) => a - b)
      const at = (share: number) => sorted[Math.floor((sorted.length - 1) * share)] ?? 0
      return [name, sorted.length, ...[0, 0.5, 0.9, 1].map((share) => Math.round(at(share)))]
    })
    return alignTableRows([['ms', 'n', 'min', 'median', '90%', 'max'], ...rows.map((row) => row.map(String))])
  }
}
