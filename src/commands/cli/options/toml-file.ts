// Reads TOML files. Syntax errors are reported with their line and a suggested fix.

import { describeLookalikeInSyntax } from '#foundation/base/text/lookalikes.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { looksLikeConfigName, redactedConfigValue } from '#foundation/base/text/redaction.ts'
import { findSetting } from './options.ts'
import { quoteDottedKeys } from './toml-names.ts'

const BYTES_MAX = 1024 * 1024
/** The start of the parser's error for a key that is defined twice or is a prefix of other keys. */
const REPEATED = 'trying to redefine'

/** Parses `text` as TOML. Throws a usage error with the position of any syntax error. */
export async function parseTomlFile(path: string, text: string): Promise<unknown> {
  const { parse, TomlError } = await import('smol-toml')
  try {
    return parse(text)
  } catch (error) {
    if (!(error instanceof TomlError)) throw error
    const whole = quoteDottedKeys(text)
    let last = error
    if (whole !== undefined) {
      try {
        return parse(whole)
      } catch (other) {
        if (!(other instanceof TomlError)) throw other
        // If the original error was only a dotted-name conflict that quoting resolved, report the error from parsing
        // the rewritten text.
        if (isRepeated(error) && (other.line > error.line || !isRepeated(other))) last = other
      }
    }
    const line = text.split('\n')[last.line - 1] ?? ''
    throw usageError(`${path}:${last.line}:${last.column}: ${why(firstLine(last.message), line)}`)
  }
}

const isRepeated = ({ message }: Error): boolean => firstLine(message).startsWith(REPEATED)

/** Returns the parser's message, or a suggested fix if one can be derived from the line. */
function why(message: string, line: string): string {
  const lookalike = describeLookalikeInSyntax(line)
  if (lookalike !== undefined) return `this line has ${lookalike}`
  const [, name = '', value = ''] = /^\s*([^=#]+?)\s*=\s*(.*?)\s*$/.exec(line) ?? []
  const key = looksLikeConfigName(name) ? name : 'name'
  if (message.startsWith(REPEATED)) return `${key === name ? key : 'this name'} is given twice`
  // Do not show the value of a password setting, or of an unrecognized setting, which might be a password.
  const isSecret = (findSetting(name)?.definition.type ?? 'password') === 'password'
  const shown = isSecret ? 'the value' : redactedConfigValue(value)
  const bare = isSecret ? '…' : shown.replaceAll(/^["'“”„‘’]+|["'“”„‘’]+$/g, '')
  if (message === 'invalid value' && value !== '' && bare !== '') {
    return `${shown} is not valid TOML; put text in straight quotes: ${key} = '${bare}'`
  }
  if (message === 'unrecognised escape sequence') {
    return `a backslash begins an escape in double quotes; use single quotes: ${key} = '${bare}'`
  }
  if (message === 'illegal leading zero') return `${shown}: write the number without a leading zero`
  return message
}

export async function readConfigFileBytes(path: string, disk: Disk): Promise<Uint8Array> {
  try {
    const file = await disk.open(path, 'read')
    try {
      const bytes = await file.size()
      if (bytes > BYTES_MAX) throw usageError(`${path}: too large for a configuration file (${bytes} bytes)`)
      const content = new Uint8Array(bytes)
      return content.subarray(0, await file.read(content, 0))
    } finally {
      await file.close()
    }
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    if (error.code === 'ENOENT') throw usageError(`${path}: there is no such file`)
    throw new Failure(`can't read the configuration file: ${error.message}`, { cause: error })
  }
}

function firstLine(text: string): string {
  return (text.split('\n')[0] ?? '').replace(/^Invalid TOML document: /, '')
}
