// Recognizes numbers in strings: the plain ones that SQL can convert, and those that are formatted for people.

/** A pattern for both JavaScript and DuckDB. */
export const PLAIN_NUMBER: string = String.raw` *[-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d{1,3})? *`

const PLAIN = new RegExp(`^${PLAIN_NUMBER}$`)
const SIGN = '[-+−–]'
const CURRENCY = String.raw`(?:[A-Z]{0,3}\p{Sc}|${Intl.supportedValuesOf('currency').join('|')}|Fr\.?|kr\.?)`
const DIGITS = String.raw`(?:\d{1,3}(?:,\d\d)*(?:[.,'’\s]\d{3})+|\d+)(?:[.,](?:\d+|-))?(?:[eE][-+]\d+)?`
const UNIT = String.raw`(?:\s?(?:${CURRENCY}|%|°[CF]?|[kKMGT]i?B|[kKM]|[km]?g|[kcm]?m|m?s)|\s[\p{L}/²³.]{1,6})`
const FORMATTED = new RegExp(String.raw`^\s*\(?${SIGN}?(?:${CURRENCY}\s?${SIGN}?)?\(?${DIGITS}${UNIT}?[-)]?\s*$`, 'u')
/** Compiling `FORMATTED` takes longer than a small query. */
const MAY_HAVE_DIGITS = /[\d\u0660-\uffff]/
/** Full-width and Arabic digits, with their marks. */
const OTHER_DIGITS = /^[-－]?[^\P{Nd}0-9][\p{Nd}.,．，٫٬]*$/u
/** IPv4 addresses and phone numbers have groups of three digits too. */
const GROUPED_CODE = /^\d{1,3}(?:\.\d{1,3}){3}$|^\+\d+ \d/
const DECIMAL_COMMA = /\d,(?:\d\d?|\d{4,}|-)(?![\d,])|(?:^|[^\d,])(?:0|\d{4,}),\d|\.\d{3}[.,]\d/

const PLACEHOLDER =
  /^\s*(?:[-–—?.*/]*|n[./]?[ad]\.?|k\. ?a\.|null|nil|none|nan|unknown|missing|tb[ad]|#[a-z/0]+[!?]|#n\/[av])\s*$/i

/** Whether the text stands for a missing value, as `n/a` and a spreadsheet's `#DIV/0!` do. */
export const isPlaceholder = (text: string): boolean => PLACEHOLDER.test(text)

export const isPlainNumber = (text: string): boolean => PLAIN.test(text)

/** Whether text that is no plain number has grouping marks, a decimal comma, a currency or a unit. */
export const isFormattedNumber = (text: string): boolean =>
  MAY_HAVE_DIGITS.test(text) && (FORMATTED.test(text) ? !GROUPED_CODE.test(text) : OTHER_DIGITS.test(text))

/** Whether a formatted number makes no sense with a decimal point, as `1,50` and `1.200.000` don't. */
export const impliesDecimalComma = (text: string): boolean => DECIMAL_COMMA.test(text)

/** Spells a plain number as JSON would. */
export function asJsonNumber(text: string): string {
  return text
    .trim()
    .replace(/^\+/, '')
    .replace(/^(-?)0*(?=\d)|^(-?)(?=\.)/, (_, sign?: string, bare?: string) => sign ?? `${bare}0`)
    .replace(/\.(?!\d)/, '')
}
