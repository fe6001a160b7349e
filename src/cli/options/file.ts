// The configuration file: TOML, as written by hand, or Kafka's own server.properties.

import type { Disk } from '../../env/disk.ts'
import { usage } from '../../base/failure.ts'
import { fromKafka } from './kafka-file.ts'
import type { Sources } from './gather.ts'
import { parseProperties } from './properties.ts'

export type ConfigFile = NonNullable<Sources['file']> & {
  /** What the file says and has no use here, for the person at the terminal. */
  readonly notes: readonly string[]
}

/** Reads and parses the file at the absolute `path`; fails with what is wrong with it and where. */
export async function readConfigFile(path: string, disk: Disk): Promise<ConfigFile> {
  const name = path.slice(path.lastIndexOf('/') + 1)
  // Loaded only for those who have such a file.
  const { readBytes, tomlIn } = await import('./toml-file.ts')
  const { textOfFile, wholeTextOf } = await import('../text-encoding.ts')
  const bytes = await readBytes(path, disk)
  const text = wholeTextOf(bytes)
  if (name.endsWith('.properties') || isKafkas(text ?? '')) {
    // What is no UTF-8 is read as Java reads all of them.
    return { name, ...propertiesIn(path, name, text ?? new TextDecoder('latin1').decode(bytes)) }
  }
  return { name, content: await tomlIn(path, textOfFile(bytes, path)), notes: [] }
}

/** Whatever it is called: text without quotes is no TOML. */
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
