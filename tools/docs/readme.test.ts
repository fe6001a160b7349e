// Keeps the README short, its figures current, and its commands out of the tutorial's way.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { test } from 'node:test'
import { commandLines, extractChronikArguments } from '../../harness/docs/manual-commands.ts'
import { ROOT } from '../../harness/paths.ts'

const readme = readFileSync(path.join(ROOT, 'README.md'), 'utf8')

/** The rows that end in Chronik's figure, Kafka's figure and their ratio, without the ranges. */
function comparisons(page: string): { readonly figures: string; readonly ratio: number }[] {
  const rows = page.replaceAll(/ \([\d,.–]+\)|\*\*/g, '').matchAll(/\| ([\d,.]+ \| [\d,.]+ \| ([\d.]+)) \|$/gm)
  return Array.from(rows, ([, figures = '', ratio]) => ({ figures, ratio: Number(ratio) }))
}

/** Removes the figure and the ratio of Kafka with fsync, because the README compares with default Kafka. */
const withoutFsyncColumns = (table: string): string => table.replaceAll(/[^|\n]*\|([^|\n]*\|)[^|\n]*\|$/gm, '$1')

test('the README has at most 800 words', () => {
  const words = readme.split(/\s+/).filter(Boolean).length
  assert.ok(words <= 800, `${words} words`)
})

test("the README's figures are those of the benchmarks, and the last is their worst", () => {
  const page = readFileSync(path.join(ROOT, 'docs/reference/benchmarks.md'), 'utf8')
  const tablesEndingIn = (title: string): string[] =>
    page.match(new RegExp(`^\\|.*\\| ${title} \\|\n(?:\\|.*\n)+`, 'gm')) ?? []
  const all = [
    ...tablesEndingIn('Ratio'),
    ...tablesEndingIn('Ratio to Kafka with fsync').map(withoutFsyncColumns),
  ].flatMap(comparisons)
  for (const [, ours, theirs] of page.matchAll(/\| Chronik \| ([\d.]+) .*\n.*\| default Kafka \| ([\d.]+) /g)) {
    const ratio = (Number(theirs) / Number(ours)).toFixed(2)
    all.push({ figures: `${ours} | ${theirs} | ${ratio}`, ratio: Number(ratio) })
  }
  const shown = comparisons(readme)
  assert.equal(shown.length, 6)
  for (const { figures } of shown) {
    assert.ok(
      all.some((row) => row.figures === figures),
      `update README.md: no benchmark has ${figures}`,
    )
  }
  assert.equal(shown.at(-1)?.ratio, Math.min(...all.map(({ ratio }) => ratio)))
})

test('the tutorial, which readers follow on the same cluster, uses none of the topics of the README', () => {
  const tutorial = readFileSync(path.join(ROOT, 'docs/getting-started/tutorial.md'), 'utf8')
  const topics = commandLines(readme)
    .flatMap(extractChronikArguments)
    .flatMap(([command, first = '', second = '']) => ({ produce: [first], topic: [second] })[command ?? ''] ?? [])
  assert.ok(topics.length > 0)
  for (const topic of topics) assert.ok(!tutorial.split(/[^\w.-]+/).includes(topic), topic)
})
