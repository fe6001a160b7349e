// Clients choose group names, client ids, principals and config values, and error messages quote them. All text that a command prints
// passes through here, so that none of it can control the terminal.

import { escapeControlCharacters } from '../../base/visible-text.ts'
import type { CliContext } from '../cli-context.ts'

/** Keeps line feeds and tabs. JSON keeps its meaning, because control characters become JSON escapes. */
export const sanitizeForTerminal = (text: string): string => text.replaceAll(/[^\n\t]+/g, escapeControlCharacters)

/** Sanitizes all text that the command prints. Output written as bytes, which is the records of `consume`, stays unchanged. */
export function withTerminalText<World extends CliContext>(world: World): World {
  const { output, say, progress, ask, askSecret } = world
  return {
    ...world,
    output: {
      write: (text: string | Uint8Array) => output.write(typeof text === 'string' ? sanitizeForTerminal(text) : text),
      get isClosed() {
        return output.isClosed
      },
    },
    say: (text: string) => say(sanitizeForTerminal(text)),
    progress: progress && ((text: string) => progress(sanitizeForTerminal(text))),
    ask: ask && ((text: string) => ask(sanitizeForTerminal(text))),
    askSecret: askSecret && ((text: string) => askSecret(sanitizeForTerminal(text))),
  }
}
