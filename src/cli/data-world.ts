// What the commands that talk to a cluster use of the world, so that tests bring their own: input, output, signals,
// time, network.

import type { ClientEnv } from '../client/client-env.ts'
import type { JobSpec, RunningJob } from '../env/node/run-job.ts'
import type { SecretReader } from './options/secret.ts'

export interface DataWorld {
  readonly environment: Readonly<Record<string, string | undefined>>
  readonly env: ClientEnv
  /** A path as a person gives it, resolved against the working directory. */
  readonly absolute: (path: string) => string
  /** A small file, relative to the working directory; fails with what is wrong. */
  readonly readFile: (path: string) => Promise<Uint8Array>
  /** A file that only its owner may read, relative to the working directory; replaces one that is there. Fails with DiskError. */
  readonly writeSecret: (path: string, text: string) => Promise<void>
  readonly input: AsyncIterable<Uint8Array>
  /** The same input, where it is a file. */
  readonly inputFile: InputFile | undefined
  /** Ends the input early. */
  readonly stopInput: () => void
  /** Whether a person types the input. */
  readonly inputIsTerminal: boolean
  readonly output: Output
  /** For the person at the terminal; a line. */
  readonly say: (text: string) => void
  /** A line that the next one overwrites; undefined where no person watches. */
  readonly progress: ((text: string) => void) | undefined
  /** Asks that person; undefined where there is no terminal. */
  readonly ask: ((question: string) => Promise<boolean>) | undefined
  /** Asks for a password, which is not shown; undefined where there is no terminal. */
  readonly askSecret: ((question: string) => Promise<string>) | undefined
  readonly readSecret: SecretReader
  /** Runs another program, without a shell. */
  readonly startJob: (spec: JobSpec) => RunningJob
  /** Why `startJob` could not run the program; undefined if it can. */
  readonly programProblem: (program: string) => Promise<string | undefined>
  /** Calls back on Ctrl-C and SIGTERM instead of ending; the returned function undoes that. */
  readonly onStop: (listener: () => void) => () => void
}

export interface InputFile {
  /** What it holds now, from its beginning on. */
  readonly bytes: number
  /** From where the input began, each time that it is called. */
  read(): AsyncIterable<Uint8Array>
}

export interface Output {
  /** Resolves when the operating system has taken the bytes, or when `isClosed` has become true. */
  write(text: string | Uint8Array): Promise<void>
  /** The reader went away (`| head`): there is no use in going on, and it is no failure. */
  readonly isClosed: boolean
}
