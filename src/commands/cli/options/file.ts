// The configuration file: TOML, as written by hand, or Kafka's own server.properties.

import type { Disk } from '#foundation/env/disk.ts'
import { usageError } from '#foundation/base/failure.ts'
import { translateServerProperties } from './kafka-file.ts'
import type { SettingSources } from './merge-settings.ts'
import { parseProperties, type Property } from '#commands/cli-common/properties.ts'
import type { ProblemSink } from './setting-problems.ts'

export type ConfigFile = NonNullable<SettingSources['file']> & {
  /** Notes for the user about settings in the file that were ignored. */
  readonly notes: readonly string[]
}

/** A config file as it is written: the content of a TOML file, or the lines of a server.properties. */
export type ParsedConfigFile =
  | NonNullable<SettingSources['file']>
  | { readonly name: string; readonly properties: readonly Property[] }

/** Reads the settings in the file at the absolute `path`. Errors name the problem and its location. */
export async function readConfigFile(path: string, disk: Disk): Promise<ConfigFile> {
  return translateConfigFile(await parseConfigFile(path, disk))
}

export function translateConfigFile(file: ParsedConfigFile, problems?: ProblemSink): ConfigFile {
  const { name } = file
  if ('content' in file) return { ...file, notes: [] }
  return { name, ...translateServerProperties(file.properties, name, problems) }
}

export async function parseConfigFile(path: string, disk: Disk): Promise<ParsedConfigFile> {
  const name = path.slice(path.lastIndexOf('/') + 1)
  // Imported lazily because they are needed only if there is a config file.
  const { readConfigFileBytes, parseTomlFile } = await import('./toml-file.ts')
  const { textOfFile, textOfPropertiesFile } = await import('#commands/cli-common/text-encoding.ts')
  const bytes = await readConfigFileBytes(path, disk)
  const text = textOfPropertiesFile(bytes, path)
  if (hasPropertiesName(name) || isServerProperties(text)) return { name, properties: propertiesIn(path, text) }
  return { name, content: await parseTomlFile(path, textOfFile(bytes, path)) }
}

/** Also true for `server.PROPERTIES` and `server.properties.prod`. */
const hasPropertiesName = (name: string): boolean => /\.properties(?![a-z])/i.test(name) && !/\.toml$/i.test(name)

/** Detects a server.properties under any file name: these lines have unquoted values, which are not valid TOML. */
function isServerProperties(text: string): boolean {
  return /^\s*(process\.roles|zookeeper\.connect)\s*=\s*\w/m.test(text)
}

function propertiesIn(path: string, text: string): Property[] {
  try {
    return parseProperties(text)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usageError(`${path}: ${error.message}`)
  }
}
