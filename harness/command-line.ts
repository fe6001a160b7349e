// Option parsing for the programs outside `src/`. A program's header comment is its help text.

import { readFileSync } from 'node:fs'
import { parseArgs, type ParseArgsConfig } from 'node:util'

/**
 * Parses the process's arguments like `parseArgs`. `file` is the calling program, whose header comment --help prints. Invalid
 * arguments print an error and exit with 2. An option must be numeric if the help shows it as `--name N` or its default is a number.
 */
export function parseProgramArguments<const T extends ParseArgsConfig>(
  file: string,
  config: T,
): ReturnType<typeof parseArgs<T>> {
  const given = process.argv.slice(2)
  const help = headerCommentOf(readFileSync(file, 'utf8'))
  if (given.includes('--help') || given.includes('-h')) {
    console.log(help)
    process.exit(0)
  }
  try {
    const parsed = parseArgs(config)
    validateNumericOptions(help, config, parsed.values)
    return parsed
  } catch (error) {
    if (!(error instanceof TypeError)) throw error
    console.error(`${error.message}\n--help says what there is`)
    process.exit(2)
  }
}

/** Returns the text of a source file's header comment. */
export function headerCommentOf(source: string): string {
  const lines = source.split('\n')
  const end = lines.findIndex((line) => !line.startsWith('//'))
  return lines
    .slice(0, end < 0 ? lines.length : end)
    .map((line) => line.replace(/^\/\/ ?/, ''))
    .join('\n')
}

export function validateNumericOptions(help: string, { options = {} }: ParseArgsConfig, values: object): void {
  for (const [name, value] of Object.entries(values)) {
    const counts = isNumber(options[name]?.default) || new RegExp(`--${name} N\\b`).test(help)
    if (!counts || isNumber(value)) continue
    throw new TypeError(`--${name} takes a number, not '${String(value)}'`)
  }
}

const isNumber = (value: unknown): boolean =>
  typeof value === 'string' && value.trim() !== '' && Number.isFinite(Number(value))
