// Writes CSV cells that a spreadsheet neither runs as a formula nor alters. The command line, whose output
// programs read too, guards only formulas.

/**
 * Matches text that a spreadsheet would run as a formula. The full-width signs trigger formulas in East Asian locales.
 */
const FORMULA = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]/
/** Matches numbers that a spreadsheet would round to 15 digits or strip of leading zeros. */
const ALTERED_NUMBER = /^(\d{16,}|0\d+)$/
const MONTH =
  'jan(uary)?|feb(ruary)?|mar(ch)?|apr(il)?|may|june?|july?|aug(ust)?|sep(t(ember)?)?|oct(ober)?|(nov|dec)(ember)?'
/** Matches the words that may be part of a number, a date or a time: `1e5`, `2026-01-02T12:30Z`, `5 pm`, `Jan 2`. */
const VALUE_WORD = new RegExp(`(?<=\\d ?)([ap]m?|[etz])(?![a-z])|${MONTH}`, 'gi')
/** Matches a character that no number, date, time, percentage or amount of money has outside those words. */
const TEXT_CHARACTER = /[^\p{Nd}\p{Sc}\s.,:/()%+-]/u
const CONSTANT = /^\s*(?:true|false|#n\/a|#name\?|#(?:div\/0|null|num|ref|value)!)\s*$/i

/**
 * Whether a spreadsheet may convert the text to a value. The exact rules vary by program and locale, so this errs
 * towards true.
 */
const looksLikeValue = (text: string): boolean =>
  CONSTANT.test(text) || (/\p{Nd}/u.test(text) && !TEXT_CHARACTER.test(text.replaceAll(VALUE_WORD, '')))

/**
 * A leading apostrophe makes a spreadsheet treat the cell as text. A cell that already starts with one gets another, so
 * the escaping is reversible.
 */
const quoted = (text: string, needsGuard: boolean): string => `"${needsGuard ? "'" : ''}${text.replaceAll('"', '""')}"`

const isUnsafe = (text: string): boolean => FORMULA.test(text) || ALTERED_NUMBER.test(text) || text.startsWith("'")

/** Writes text that must stay text. */
export const csvTextCell = (text: string): string => quoted(text, isUnsafe(text) || looksLikeValue(text))

/** Writes a value, such as a date or JSON, that a spreadsheet may convert to its own type. */
export const csvValueCell = (text: string): string => quoted(text, isUnsafe(text))

/**
 * Writes text that has no declared type, such as a record's key. It may become a number if the number has the same
 * digits.
 */
export function csvUntypedCell(text: string): string {
  const isPlainNumber = /^(?:0|[1-9]\d*)(?:\.\d*[1-9])?$/.test(text) && text.replace('.', '').length <= 15
  return isPlainNumber ? csvValueCell(text) : csvTextCell(text)
}

/** Writes a cell of a query's result. NULL is an empty cell, whereas empty text has quotes. */
export function csvResultCell(column: { readonly kind: string; readonly type: string }, cell: string | null): string {
  const { kind, type } = column
  if (cell === null) return ''
  if (kind === 'number') return csvNumberCell(cell, type)
  if (kind === 'boolean') return cell
  return kind === 'json' || /^(?:DATE|TIME)/.test(type) ? csvValueCell(cell) : csvTextCell(cell)
}

/** Like `csvResultCell`, but for a program: the text is never marked. */
export function csvVerbatimCell({ kind }: { readonly kind: string }, cell: string | null): string {
  if (cell === null) return ''
  return kind === 'number' || kind === 'boolean' ? cell : quoted(cell, false)
}

const PLAIN_NUMBER = /^[+-]?(?:\d+(?:[.,]\d+)*\.?|\.\d+)(?:e[+-]?\d+)?$/i

/** Whether a spreadsheet would run the text. A number with a sign is no formula. */
export const isFormula = (text: string): boolean => FORMULA.test(text) && !PLAIN_NUMBER.test(text)

/**
 * Writes a SQL number, whose `type` is DuckDB's name. It stays a number, unless a spreadsheet would round an exact type
 * to 15 digits or take `-Infinity` for a formula.
 */
export function csvNumberCell(text: string, type: string): string {
  if (!/\d$/.test(text)) return csvTextCell(text)
  const isExact = type !== 'DOUBLE' && type !== 'FLOAT'
  if (!isExact || text.length <= 15) return text
  const digits = text.replace(/(\.\d*?)0+$/, '$1').replaceAll(/^[-0.]+|\./g, '')
  return digits.length > 15 ? `"'${text}"` : text
}
