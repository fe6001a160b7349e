// Runs an application in Python, which prints its outcome as its last line.

import { pythonWithNewestClients } from '../../../harness/install/provide.ts'
import { Program } from '../../../harness/program.ts'
import { CLIENT_ID, WAIT_MS_MAX } from './responses.ts'
import type { Site } from './site.ts'

/** `command` is a file of this directory, and its first arguments. */
export function startPython(command: string, site: Site, topic: string, withRemedy: boolean): Program {
  const args = [...command.split(' '), site.bootstrap, topic, CLIENT_ID, ...(withRemedy ? ['--remedy'] : [])]
  return new Program(pythonWithNewestClients, args, { cwd: import.meta.dirname, timeout: WAIT_MS_MAX })
}

export async function outcomeOf(program: Program): Promise<string> {
  if ((await program.ended).code !== 0) throw program.failure('failed')
  return program.stdout.trim().split('\n').at(-1)!
}
