// How the programs around `src/` read their options. What heads such a program, as a comment, is its help.

import { readFileSync } from 'node:fs'
import { parseArgs, type ParseArgsConfig } from 'node:util'

/**
 * As `parseArgs`, of what the process was given. `file` is the program's own. With --help it prints the comment that heads the file;
 * what can't be understood ends the process with 2 and says why. An option that the comment calls `--name N`, or whose default is a number,
 * takes nothing else.
 */
export function commandLine<const T extends ParseArgsConfig>(file: string, config: T): ReturnType<typeof parseArgs<T>> {
  const given = process.argv.slice(2)
  const help = headOf(readFileSync(file, 'utf8'))
  if (given.includes('--help') || given.includes('-h')) {
    console.log(help)
    process.exit(0)
  }
  try {
    const parsed = parseArgs(config)
    checkNumbers(help, config, parsed.values)
    return parsed
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    console.error(`${error.message}\n--help says what there is`)
    process.exit(2)
  }
}

/** The comment that a source begins with, as text. */
export function headOf(source: string): string {
  const lines = source.split('\n')
  const end = lines.findIndex((line) => !line.startsWith('//'))
  return lines
    .slice(0, end < 0 ? lines.length : end)
    .map((line) => line.replace(/^\/\/ ?/, ''))
    .join('\n')
}

export function checkNumbers(help: string, { options = {} }: ParseArgsConfig, values: object): void {
  for (const [name, value] of Object.entries(values)) {
    const counts = isNumber(options[name]?.default) || new RegExp(`--${name} N\\b`).test(help)
    if (!counts || isNumber(value)) continue
    throw new TypeError(`--${name} takes a number, not '${String(value)}'`)
  }
}

const isNumber = (value: unknown): boolean =>
  typeof value === 'string' && value.trim() !== '' && Number.isFinite(Number(value))
