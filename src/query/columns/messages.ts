// The messages about values and fields that a table's columns do not hold. Each names the `--column` option that helps.

import { quoteExcerpt } from '../../schemas/errors.ts'
import type { MisfitError } from './buffer.ts'
import { typeText } from './types.ts'

export interface RecordPosition {
  readonly topic: string
  readonly partition: number
  readonly offset: number
}

const VALUE_CHARACTERS_MAX = 60
const PATH_CHARACTERS_MAX = 300

export const recordPositionText = ({ topic, partition, offset }: RecordPosition): string =>
  `topic ${topic}, partition ${partition}, offset ${offset}`

/** Replaces control characters, which a terminal would interpret, and shortens the text. */
function excerpt(text: string, length: number): string {
  return (text.length > length ? `${text.slice(0, length)}…` : text).toWellFormed().replace(/\p{Cc}/gu, ' ')
}

/** Quotes the option for a shell, because field names come from the records. */
function columnOption(path: string, type: string): string {
  const argument = `${excerpt(path, PATH_CHARACTERS_MAX)}=${type}`
  return `--column ${/^[\w.=]+$/.test(argument) ? argument : `'${argument.replaceAll("'", "'\\''")}'`}`
}

export function misfitMessage({ buffer, value, remedy }: MisfitError, position: RecordPosition): string {
  const { path, containers } = buffer.place
  // `--column` has no syntax for maps.
  const type = containers.includes('MAP') || remedy === 'JSON' ? 'JSON' : remedy + '[]'.repeat(containers.length)
  return (
    `The field ${quoteExcerpt(path)} has the value ${excerpt(value, VALUE_CHARACTERS_MAX)} in ${recordPositionText(position)}, ` +
    `which does not fit the type ${excerpt(typeText(buffer.type), VALUE_CHARACTERS_MAX)}. ` +
    `Choose another type, such as ${columnOption(path, type)}`
  )
}

export function unknownFieldMessage(path: string, position: RecordPosition): string {
  return (
    `The field ${quoteExcerpt(path)} occurs in ${recordPositionText(position)}, but is not among the columns. ` +
    `Add it with ${columnOption(path, 'JSON')}`
  )
}
