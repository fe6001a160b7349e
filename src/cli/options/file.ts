// The configuration file: TOML, as written by hand, or Kafka's own server.properties.

import type { Disk } from '../../env/disk.ts'
import { usageError } from '../../base/failure.ts'
import { translateServerProperties } from './kafka-file.ts'
import type { SettingSources } from './merge-settings.ts'
import { parseProperties } from './properties.ts'

export type ConfigFile = NonNullable<SettingSources['file']> & {
  /** Notes for the user about settings in the file that were ignored. */
  readonly notes: readonly string[]
}

/** Reads and parses the file at the absolute `path`. Errors name the problem and its location. */
export async function readConfigFile(path: string, disk: Disk): Promise<ConfigFile> {
  const name = path.slice(path.lastIndexOf('/') + 1)
  // Imported lazily because they are needed only if there is a config file.
  const { readConfigFileBytes, parseTomlFile } = await import('./toml-file.ts')
  const { textOfFile, tryDecodeTextFile } = await import('../text-encoding.ts')
  const bytes = await readConfigFileBytes(path, disk)
  const text = tryDecodeTextFile(bytes)
  if (hasPropertiesName(name) || isServerProperties(text ?? '')) {
    // A file that is not valid UTF-8 is read as Latin-1, as Java reads all properties files.
    return { name, ...propertiesIn(path, name, text ?? new TextDecoder('latin1').decode(bytes)) }
  }
  return { name, content: await parseTomlFile(path, textOfFile(bytes, path)), notes: [] }
}

/** Also true for `server.PROPERTIES` and `server.properties.prod`. */
const hasPropertiesName = (name: string): boolean => /\.properties(?![a-z])/i.test(name) && !/\.toml$/i.test(name)

/** Detects a server.properties under any file name: these lines have unquoted values, which are not valid TOML. */
function isServerProperties(text: string): boolean {
  return /^\s*(process\.roles|zookeeper\.connect)\s*=\s*\w/m.test(text)
}

function propertiesIn(path: string, name: string, text: string): Omit<ConfigFile, 'name'> {
  try {
    return translateServerProperties(parseProperties(text), name)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usageError(`${path}: ${error.message}`)
  }
}
