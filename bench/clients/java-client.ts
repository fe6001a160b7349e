// Runs a client from `java/` that prints a line at the start of each of its phases.

import path from 'node:path'
import { javaClasses } from '../../harness/install/compile.ts'
import { Program } from '../../harness/program.ts'

export interface JavaClient {
  /** Waits for the next line that starts with this text. Fails if the client exits first. */
  lineStarting(start: string): Promise<string>
  readonly program: Program
}

/** Returns the class path of the clients in `java/`. */
export const compileJavaClients = (): Promise<string> =>
  javaClasses('bench-classes', path.join(import.meta.dirname, 'java')).build()

export async function startJavaClient(
  name: string,
  args: readonly (string | number)[],
  { jvmFlags = [] as readonly string[], timeout = 600_000 } = {},
): Promise<JavaClient> {
  const command = ['-Xmx512M', ...jvmFlags, '-cp', await compileJavaClients(), name, ...args.map(String)]
  const program = new Program('java', command, { echo: true, timeout })
  const nextLine = program.lineReader()
  const lineStarting = async (start: string): Promise<string> => {
    for (;;) {
      const line = await nextLine()
      if (line.startsWith(start)) return line
      console.error(line)
    }
  }
  return { lineStarting, program }
}
