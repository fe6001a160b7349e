// Terminal text helpers: colours, wrapping and escaping of control characters.

import { styleText } from 'node:util'

export type Style = Parameters<typeof styleText>[0]
export type TextStyler = (style: Style, text: string) => string

export function createTextStyler(colour: boolean): TextStyler {
  return colour ? (style, text) => styleText(style, text, { validateStream: false }) : (_, text) => text
}

/** Escapes control characters, for example as `\x1b`, so that the terminal does not interpret those in logged text. */
export function escapeUnprintableText(text: string): string {
  return text.replace(/\p{C}/gu, (character) => `\\x${(character.codePointAt(0) ?? 0).toString(16).padStart(2, '0')}`)
}

/**
 * Re-wraps text to at most `width` columns, ignoring existing line breaks. Longer words, such as commands, are not
 * split.
 */
export function wrapToWidth(text: string, width: number, indent = ''): string[] {
  const lines: string[] = []
  let line = ''
  for (const word of escapeUnprintableText(text.replaceAll(/\s*\n\s*/g, ' ')).split(' ')) {
    if (line !== '' && indent.length + line.length + 1 + word.length > width) {
      lines.push(indent + line)
      line = word
    } else line = line === '' ? word : `${line} ${word}`
  }
  return [...lines, indent + line]
}

export function truncateToWidth(text: string, width: number): string {
  return text.length <= width ? text : `${text.slice(0, Math.max(0, width - 1))}…`
}
