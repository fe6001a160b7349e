// Bugs that the checks must find. Each replaces a piece of source text while the query module loads, so the product has no hooks for them.

import assert from 'node:assert/strict'
import { registerHooks } from 'node:module'

export interface PlantedBug {
  /** The program that must find it. */
  readonly check: 'random' | 'mixed' | 'excluded' | 'faults'
  /** Relative to `src/side-processes/query`. */
  readonly file: string
  readonly from: string
  readonly to: string
}

const inPushdown = (from: string, to: string): PlantedBug => ({ check: 'random', file: 'engine/pushdown.ts', from, to })

export const PLANTED_BUGS: Readonly<Record<string, PlantedBug>> = {
  'upper-time-bound-ends-scan': {
    check: 'random',
    file: 'engine/pushdown.ts',
    from: 'if (hasMin) bounds.timestampMsMin =',
    to: 'if (!hasMin) Object.assign(bounds, { timestampMsMax: ceiling }); else bounds.timestampMsMin =',
  },
  'ignores-aborts': {
    check: 'random',
    file: 'runner/committed-batches.ts',
    from: 'aborted: [...aborted, ',
    to: 'aborted: [',
  },
  'pushes-down-or': inPushdown("node.type === 'CONJUNCTION_AND'", "node.class === 'CONJUNCTION'"),
  'pushes-down-one-of-two-references': inPushdown('others.length > 0', 'false'),
  'pushes-down-renamed-columns': inPushdown('(table.column_name_alias ?? []).length > 0', 'false'),
  'does-not-swap-operator': inPushdown('node.right, operators[1]', 'node.right, operators[0]'),
  'inclusive-bound-is-exclusive': inPushdown("operator === '>' ? floor + 1 : floor", 'floor + 1'),
  'time-bound-is-exclusive': inPushdown('bounds.timestampMsMin ?? 0, floor', 'bounds.timestampMsMin ?? 0, ceiling'),
  'stops-at-first-fetch-without-rows': {
    check: 'random',
    file: 'engine/runner-link.ts',
    from: 'runs.length === 0',
    to: 'bytes.length === 0',
  },
  'ignores-overturned-types': {
    check: 'mixed',
    file: 'engine/topic-views.ts',
    from: 'if (stale === undefined) return',
    to: 'return',
  },
  'compares-times-as-text': { check: 'mixed', file: 'typing/seen-values.ts', from: 'TIME_TEXT.exec(text)', to: 'null' },
  'takes-a-missing-field-for-the-outer-one': {
    check: 'mixed',
    file: 'typing/scope.ts',
    from: 'this.#parent?.resolve(names)',
    to: 'this.#parent?.resolve(names)\n    if (outer) { for (const topic of topics) topic.missingNames.clear(); return outer }',
  },
  'trusts-every-use': { check: 'excluded', file: 'typing/unproven.ts', from: 'concerns(value)', to: 'false' },
  'skips-deleted-records': {
    check: 'faults',
    file: 'runner/range-fetcher.ts',
    from: 'throw recordsDeleted(topic, cursor)',
    to: 'return ((cursor.next = cursor.end - 1), [])',
  },
  'failed-fetch-ends-scan': {
    check: 'faults',
    file: 'runner/range-scan.ts',
    from: 'throw this.#failure.error',
    to: 'return []',
  },
  'authorizes-once': {
    check: 'faults',
    file: 'runner/query-topics.ts',
    from: 'this.#authorize(name)\n    return info',
    to: 'return info',
  },
}

/** The runner's half of `upper-time-bound-ends-scan`: it ends each range at the first record after the bound. */
const UPPER_TIME_BOUND = {
  file: 'runner/topic-plan.ts',
  from: 'const ranges = pushdown ? narrowed : whole',
  to: `const { timestampMsMax: max = 0 } = bounds
    const lasts = max > 0 ? await firstOffsetsSince(topics, topic, narrowed, max) : []
    const cut = narrowed.map((one, i) => ({ ...one, end: Math.max(one.start, Math.min(one.end, lasts[i] ?? one.end)) }))
    const ranges = pushdown ? cut : whole`,
}

export function editsOf(bug: string): Omit<PlantedBug, 'check'>[] {
  return [PLANTED_BUGS[bug]!, ...(bug === 'upper-time-bound-ends-scan' ? [UPPER_TIME_BOUND] : [])]
}

/** Imports a file of `src/side-processes/query`. With a bug, the whole module is loaded again as a separate copy that has it. */
export async function importQueryFile<Module>(file: string, bug: string | undefined): Promise<Module> {
  const root = new URL('../../src/side-processes/query/', import.meta.url).href
  if (bug === undefined) return (await import(root + file)) as Module
  const suffix = `?bug=${bug}`
  const edits = editsOf(bug)
  registerHooks({
    resolve(specifier, context, next) {
      const found = next(specifier, context)
      const isCopied = context.parentURL?.endsWith(suffix) === true && found.url.startsWith(root)
      return isCopied && !found.url.includes('?') ? { ...found, url: found.url + suffix } : found
    },
    load(url, context, next) {
      const loaded = next(url, context)
      const edit = edits.find((one) => url === root + one.file + suffix)
      if (edit === undefined) return loaded
      const source = Buffer.from(loaded.source as Uint8Array).toString()
      assert.ok(source.includes(edit.from), `${bug} no longer fits ${edit.file}`)
      return { ...loaded, source: source.replace(edit.from, () => edit.to) }
    },
  })
  return (await import(root + file + suffix)) as Module
}

export function bugsOfCheck(check: PlantedBug['check']): string[] {
  return Object.keys(PLANTED_BUGS).filter((name) => PLANTED_BUGS[name]!.check === check)
}
