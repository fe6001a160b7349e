// Writes CSV cells that a spreadsheet neither runs as a formula nor alters. The console and the command line share these rules.

/** Matches text that a spreadsheet would run as a formula. The full-width signs trigger formulas in East Asian locales. */
const FORMULA = /^[\t\r\n]|^\s*[=+\-@＝＋－＠]/
/** Matches numbers that a spreadsheet would round to 15 digits or strip of leading zeros. */
const ALTERED_NUMBER = /^(\d{16,}|0\d+)$/

/**
 * A leading apostrophe makes a spreadsheet treat the cell as text. A cell that already starts with one gets another, so the escaping
 * is reversible.
 */
export function csvTextCell(text: string): string {
  const needsGuard = FORMULA.test(text) || ALTERED_NUMBER.test(text) || text.startsWith("'")
  return `"${needsGuard ? "'" : ''}${text.replaceAll('"', '""')}"`
}

/**
 * Writes a SQL number, whose `type` is DuckDB's name. It stays a number, unless a spreadsheet would round an exact type to 15 digits or
 * take `-Infinity` for a formula.
 */
export function csvNumberCell(text: string, type: string): string {
  if (!/\d$/.test(text)) return csvTextCell(text)
  const isExact = type !== 'DOUBLE' && type !== 'FLOAT'
  if (!isExact || text.length <= 15) return text
  const digits = text.replace(/(\.\d*?)0+$/, '$1').replaceAll(/^[-0.]+|\./g, '')
  return digits.length > 15 ? `"'${text}"` : text
}
