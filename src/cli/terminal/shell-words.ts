// Quotes words for bash and zsh, so that a printed command does the same when it is pasted.

import { escapeControlCharacters } from '../../base/visible-text.ts'

export function shellWord(word: string): string {
  // zsh expands a leading `=`.
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word
  if (escapeControlCharacters(word) === word) return `'${word.replaceAll("'", `'\\''`)}'`
  // Control characters must not reach the terminal. Their bytes, unlike \u escapes, do not depend on the locale.
  const escaped = word.replaceAll(/[^]/gu, (one) => {
    if (escapeControlCharacters(one) === one && !`'\\!`.includes(one)) return one
    return Buffer.from(one).toString('hex').replaceAll(/../g, '\\x$&')
  })
  return `$'${escaped}'`
}

export const shellLine = (words: readonly string[]): string => words.map(shellWord).join(' ')
