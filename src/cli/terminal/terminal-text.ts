// Clients choose group names, client ids, principals and config values, and error messages quote them. All text that a command prints
// passes through here, so that none of it can control the terminal.

import { visibleText } from '../../base/visible-text.ts'
import type { DataWorld } from '../data-world.ts'

/** Keeps line feeds and tabs. JSON keeps its meaning, because control characters become JSON escapes. */
export const terminalText = (text: string): string => text.replaceAll(/[^\n\t]+/g, visibleText)

/** Sanitizes all text that the command prints. Output written as bytes, which is the records of `consume`, stays unchanged. */
export function withTerminalText<World extends DataWorld>(world: World): World {
  const { output, say, progress, ask, askSecret } = world
  return {
    ...world,
    output: {
      write: (text: string | Uint8Array) => output.write(typeof text === 'string' ? terminalText(text) : text),
      get isClosed() {
        return output.isClosed
      },
    },
    say: (text: string) => say(terminalText(text)),
    progress: progress && ((text: string) => progress(terminalText(text))),
    ask: ask && ((text: string) => ask(terminalText(text))),
    askSecret: askSecret && ((text: string) => askSecret(terminalText(text))),
  }
}
