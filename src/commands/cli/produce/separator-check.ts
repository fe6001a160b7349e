// Refuses a key separator that was not meant as one. In kcat and rpk, -k gives the key itself.

import { Failure } from '#foundation/base/failure.ts'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'

export interface KeySeparatorFormat {
  /** Separates the key from the value in a plain line. */
  readonly keySeparator: string | undefined
  /** True if the separator was given with -k, and not with --key-separator. */
  readonly isShortOption?: boolean | undefined
  /** Each line is a record, byte for byte, whatever the input looks like. */
  readonly lines?: boolean | undefined
}

/** A separator is usually punctuation or white space, and a key is not. */
const looksLikeKey = ({ keySeparator = '', isShortOption }: KeySeparatorFormat): boolean =>
  isShortOption === true && /[\p{L}\p{N}]/u.test(keySeparator)

function advice({ keySeparator = '' }: KeySeparatorFormat): string {
  const word = quoteShellWord(keySeparator)
  return `-k gives a separator, not a key: use --key ${word} for a key, or --key-separator ${word} to confirm the split`
}

export function missingSeparatorFailure(format: KeySeparatorFormat, line: number): Failure {
  const hint = looksLikeKey(format) ? ' (-k gives a separator; --key gives every record the same key)' : ''
  return new Failure(`line ${line} has no key separator ${JSON.stringify(format.keySeparator)}${hint}`)
}

/** Call it with the first line, so that nothing is written if it throws Failure. */
export function checkFirstSplit(bytes: Uint8Array, line: number, format: KeySeparatorFormat): void {
  const { keySeparator } = format
  if (keySeparator === undefined) return
  const text = Buffer.from(bytes).toString()
  const at = text.indexOf(keySeparator)
  if (at < 0) return
  const where = JSON.stringify(keySeparator)
  if (looksLikeKey(format)) throw new Failure(`line ${line} would be split at ${where}; ${advice(format)}`)
  const halves = [text.slice(0, at), text.slice(at + keySeparator.length)]
  const cutsJson =
    halves.every((half) => half.trim() !== '') && /^\s*[[{]/.test(text) && tryParseJson(text) !== undefined
  if (!cutsJson || format.lines === true) return
  throw new Failure(
    `line ${line} is one JSON value, which the key separator ${where} would split in two; ` +
      'use --json to give keys, or --lines to confirm the split',
  )
}
