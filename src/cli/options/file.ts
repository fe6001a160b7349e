// The configuration file: TOML, as written by hand, or Kafka's own server.properties.

import type { Disk } from '../../env/disk.ts'
import { usage } from '../../base/failure.ts'
import { fromKafka } from './kafka-file.ts'
import type { Sources } from './gather.ts'
import { parseProperties } from './properties.ts'

export type ConfigFile = NonNullable<Sources['file']> & {
  /** Notes for the user about settings in the file that were ignored. */
  readonly notes: readonly string[]
}

/** Reads and parses the file at the absolute `path`. Errors name the problem and its location. */
export async function readConfigFile(path: string, disk: Disk): Promise<ConfigFile> {
  const name = path.slice(path.lastIndexOf('/') + 1)
  // Imported lazily because they are needed only if there is a config file.
  const { readBytes, tomlIn } = await import('./toml-file.ts')
  const { textOfFile, wholeTextOf } = await import('../text-encoding.ts')
  const bytes = await readBytes(path, disk)
  const text = wholeTextOf(bytes)
  if (name.endsWith('.properties') || isKafkas(text ?? '')) {
    // A file that is not valid UTF-8 is read as Latin-1, as Java reads all properties files.
    return { name, ...propertiesIn(path, name, text ?? new TextDecoder('latin1').decode(bytes)) }
  }
  return { name, content: await tomlIn(path, textOfFile(bytes, path)), notes: [] }
}

/** Detects a server.properties under any file name: these lines have unquoted values, which are not valid TOML. */
function isKafkas(text: string): boolean {
  return /^\s*(process\.roles|zookeeper\.connect)\s*=\s*\w/m.test(text)
}

function propertiesIn(path: string, name: string, text: string): Omit<ConfigFile, 'name'> {
  try {
    return fromKafka(parseProperties(text), name)
  } catch (error) {
    if (!(error instanceof SyntaxError)) throw error
    throw usage(`${path}: ${error.message}`)
  }
}
