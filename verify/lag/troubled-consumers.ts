// Starts the real consumers of `Troubled.java` and `troubled.py`. A group's id is its prefix and its situation.

import path from 'node:path'
import { clients } from '../../harness/load/clients.ts'
import { Program } from '../../harness/program.ts'

export const GROUP_PREFIXES = ['java', 'java848', 'librdkafka']

export function startTroubledConsumers(bootstrap: string, situations: readonly string[]): Program[] {
  const start = (client: 'java' | 'librdkafka', file: string, ...args: string[]): Program => {
    const [runtime, ...flags] = clients[client].command()
    const program = path.join(import.meta.dirname, file)
    return new Program(runtime, [...flags.slice(0, -1), program, bootstrap, ...args, ...situations])
  }
  return [
    start('java', 'Troubled.java', 'java', 'classic'),
    start('java', 'Troubled.java', 'java848', 'consumer'),
    start('librdkafka', 'troubled.py', 'librdkafka'),
  ]
}
