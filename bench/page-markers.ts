// Rewrites the part of a Markdown page that a benchmark owns.

import { readFileSync, writeFileSync } from 'node:fs'

const END = '<!-- end -->'

/** `command` is the one that the opening marker names. */
export function replaceBetweenMarkers(file: string, command: string, paragraphs: readonly string[]): void {
  const marker = `<!-- begin: written by \`${command}\` -->`
  const page = readFileSync(file, 'utf8')
  const begin = page.indexOf(marker)
  const end = page.indexOf(END, begin)
  if (begin < 0 || end < 0) throw new Error(`${file} needs the lines ${marker} and ${END}`)
  writeFileSync(file, [page.slice(0, begin + marker.length), ...paragraphs, page.slice(end)].join('\n\n'))
}
