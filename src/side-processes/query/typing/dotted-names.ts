// Log shippers write one field in two ways, as `{"log.level": …}` and as `{"log": {"level": …}}`. In SQL these are two
// fields.

import { quoteExcerpt } from '#foundation/schemas/errors.ts'
import type { Column } from '../columns/types.ts'
import type { TopicUse } from './field.ts'

/** Returns a message for each field that the statement names in only one of its spellings. */
export function dottedNameMessages({ topic, namedFields }: TopicUse, columns: readonly Column[]): string[] {
  const named = new Set([...namedFields].map(({ names }) => sqlPath(names)))
  return [...namedFields].flatMap(({ path, names }) => {
    const other = spellingsOf(path, columns)
      .map(sqlPath)
      .find((spelling) => !named.has(spelling))
    if (other === undefined) return []
    return (
      `The field ${quoteExcerpt(path)} of ${topic} is nested in some records, and has a dot in its name in others. ` +
      `To read both, use coalesce(${sqlPath(names)}, ${other}).`
    )
  })
}

const sqlPath = (names: readonly string[]): string => names.map((name) => quoteExcerpt(name)).join('.')

function spellingsOf(path: string, columns: readonly Column[]): string[][] {
  return columns.flatMap(({ name, type }) => {
    if (name === path) return [[name]]
    if (type.kind !== 'STRUCT' || !path.startsWith(`${name}.`)) return []
    return spellingsOf(path.slice(name.length + 1), type.fields).map((rest) => [name, ...rest])
  })
}
