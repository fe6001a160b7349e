// The difference between two texts, line by line.

import { diffArrays } from 'diff'

export interface DiffLine {
  readonly change: 'same' | 'added' | 'removed'
  readonly text: string
}

/** The search takes quadratic time. With more changed lines, one text is shown as removed and the other as added. */
const CHANGED_LINES_MAX = 2000

export function lineDiff(before: string, after: string): DiffLine[] {
  const [a, b] = [before.split('\n'), after.split('\n')]
  const changes = diffArrays(a, b, { maxEditLength: CHANGED_LINES_MAX })
  if (changes === undefined) return [...marked('removed', a), ...marked('added', b)]
  return changes.flatMap(({ added, removed, value }) => marked(added ? 'added' : removed ? 'removed' : 'same', value))
}

const marked = (change: DiffLine['change'], lines: readonly string[]): DiffLine[] =>
  lines.map((text) => ({ change, text }))
