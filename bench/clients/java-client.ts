// Runs a client from `java/` that prints a line at the start of each of its phases.

import { spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { ended } from '../../src/chaos/processes/process.ts'
import { compiledJava } from './compiled.ts'

export interface JavaClient {
  /** Waits for the next line that starts with this text. Fails if the client exits first. */
  lineStarting(start: string): Promise<string>
  ended(): Promise<unknown>
}

const TIMEOUT_MS = 600_000

export async function startJavaClient(
  name: string,
  args: readonly (string | number)[],
  jvmFlags: readonly string[] = [],
): Promise<JavaClient> {
  const command = ['-Xmx512M', ...jvmFlags, '-cp', await compiledJava(), name, ...args.map(String)]
  const child = spawn('java', command, { stdio: ['ignore', 'pipe', 'inherit'], timeout: TIMEOUT_MS })
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  return {
    lineStarting: async (start) => {
      for (let line = await lines.next(); line.done !== true; line = await lines.next()) {
        if (line.value.startsWith(start)) return line.value
        console.error(line.value)
      }
      throw new Error(`the client ${name} exited early`)
    },
    ended: () => ended(child),
  }
}
