// The difference between two texts, line by line, by their longest common subsequence.

export interface DiffLine {
  readonly change: 'same' | 'added' | 'removed'
  readonly text: string
}

/** If the LCS table would have more cells than this, the whole differing part is shown as removed and added. */
const CELLS_MAX = 4_000_000

export function lineDiff(before: string, after: string): DiffLine[] {
  const [a, b] = [before.split('\n'), after.split('\n')]
  const shorter = Math.min(a.length, b.length)
  let head = 0
  while (head < shorter && a[head] === b[head]) head++
  let tail = 0
  while (tail < shorter - head && a.at(-1 - tail) === b.at(-1 - tail)) tail++
  return [
    ...marked('same', a.slice(0, head)),
    ...middleDiff(a.slice(head, a.length - tail), b.slice(head, b.length - tail)),
    ...marked('same', a.slice(a.length - tail)),
  ]
}

const marked = (change: DiffLine['change'], lines: readonly string[]): DiffLine[] =>
  lines.map((text) => ({ change, text }))

function middleDiff(a: readonly string[], b: readonly string[]): DiffLine[] {
  const lines: DiffLine[] = []
  const width = b.length + 1
  let [i, j] = [0, 0]
  if ((a.length + 1) * width <= CELLS_MAX) {
    // `common[i * width + j]` is the length of the longest common subsequence of `a.slice(i)` and `b.slice(j)`.
    const common = new Uint32Array((a.length + 1) * width)
    for (let x = a.length - 1; x >= 0; x--) {
      for (let y = b.length - 1; y >= 0; y--) {
        const at = x * width + y
        common[at] = a[x] === b[y] ? common[at + width + 1]! + 1 : Math.max(common[at + width]!, common[at + 1]!)
      }
    }
    while (i < a.length && j < b.length) {
      const at = i * width + j
      if (a[i] === b[j]) {
        lines.push({ change: 'same', text: a[i++]! })
        j++
      } else if (common[at + width]! >= common[at + 1]!) lines.push({ change: 'removed', text: a[i++]! })
      else lines.push({ change: 'added', text: b[j++]! })
    }
  }
  return [...lines, ...marked('removed', a.slice(i)), ...marked('added', b.slice(j))]
}
