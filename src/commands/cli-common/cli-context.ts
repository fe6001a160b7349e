// The I/O dependencies of the commands that talk to a cluster: input, output, signals, time and network. Tests replace
// them.

import type { ClientEnv } from '#clients/client/client-env.ts'
import type { JobSpec, RunningJob } from '#foundation/env/node/processes/run-job.ts'
import type { SecretReader } from './secret.ts'
import type { YesNoPrompt } from './terminal/ask.ts'

export interface CliContext {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly env: ClientEnv
  /** Resolves a user-supplied path against the working directory. */
  readonly absolute: (path: string) => string
  /** Reads a small file, relative to the working directory. Throws an error that explains any problem. */
  readonly readFile: (path: string) => Promise<Uint8Array>
  /** Writes or replaces a file that only its owner can read, relative to the working directory. Throws DiskError. */
  readonly writeSecret: (path: string, text: string) => Promise<void>
  readonly input: AsyncIterable<Uint8Array>
  /** The input as a file that can be read more than once. Undefined if standard input is not a file. */
  readonly inputFile: InputFile | undefined
  readonly stopInput: () => void
  /** Whether the input is typed at a terminal. */
  readonly inputIsTerminal: boolean
  /** Whether the input is a shell's pipe. Finding out consumes none of it. */
  readonly isInputPiped?: () => boolean
  readonly output: CliOutputStream
  /** Whether another program reads the output. */
  readonly isOutputPiped?: () => boolean
  /** Prints a one-line message for the user. */
  readonly say: (text: string) => void
  /** Shows a progress line that the next call overwrites. Undefined if there is no terminal. */
  readonly progress: ((text: string) => void) | undefined
  /** Asks the user a yes/no question. Undefined if there is no terminal. */
  readonly ask: YesNoPrompt | undefined
  /** Prompts for a password without echoing it. Undefined if there is no terminal. */
  readonly askSecret: ((question: string) => Promise<string>) | undefined
  readonly readSecret: SecretReader
  /** Runs another program, without a shell. */
  readonly startJob: (spec: JobSpec) => RunningJob
  /** Returns why `startJob` cannot run the program, or undefined if it can. */
  readonly programProblem: (program: string) => Promise<string | undefined>
  /** Calls the listener on Ctrl-C or SIGTERM instead of exiting. The returned function removes the listener. */
  readonly onStop: (listener: () => void) => () => void
}

export interface InputFile {
  /** The file's current total size. */
  readonly bytes: number
  /** Each call reads the file again from the position at which the input began. */
  read(): AsyncIterable<Uint8Array>
}

export interface CliOutputStream {
  /** Resolves when the operating system has taken the bytes, or when `isClosed` has become true. They may be reused then. */
  write(text: string | Uint8Array): Promise<void>
  /** True once the reader has closed the pipe (`| head`). The command should then stop, but only a group's reader has failed. */
  readonly isClosed: boolean
}
