// The real I/O dependencies of the commands that talk to a cluster.

import {
  isStandardInputPiped,
  isStandardInputTerminal,
  isStandardOutputPiped,
  RepeatableInput,
} from '#foundation/env/node/files/repeatable-input.ts'
import { programProblem, startJob } from '#foundation/env/node/processes/run-job.ts'
import { onSignal } from '#foundation/env/node/processes/signals.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { placePrivateFile } from '#foundation/env/node/files/private-file.ts'
import { readSmallFile } from '#foundation/env/small-file.ts'
import { readSecretFile } from '#foundation/env/node/files/secret-file.ts'
import { createYesNoPrompt } from '#commands/cli-common/terminal/ask.ts'
import { StatusLine } from '#commands/cli-common/terminal/status-line.ts'
import { createPasswordPrompt } from '#commands/cli-common/terminal/ask-secret.ts'
import type { CliContext, CliOutputStream } from '#commands/cli-common/cli-context.ts'
import { usageError } from '#foundation/base/failure.ts'
import { absolutePath } from '#commands/cli-common/paths.ts'
import { withSanitizedOutput } from '#commands/cli-common/terminal/terminal-text.ts'

export function realCliContext(): CliContext {
  const input = new StandardInput()
  const status = new StatusLine(process.stderr)
  const absolute = (path: string): string => absolutePath(path, { workingDirectory: process.cwd() })
  return withSanitizedOutput<CliContext>({
    environment: process.env,
    env: { clock: new NodeClock(), timers: new NodeTimers(), random: new NodeRandom(), network: new NodeNetwork() },
    absolute,
    readFile: async (path) => {
      try {
        return await readSmallFile(absolute(path), new NodeDisk())
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        throw usageError(error.code === 'ENOENT' ? `there is no file ${path}` : error.message)
      }
    },
    writeSecret: placePrivateFile,
    input,
    inputFile: RepeatableInput.ofStandardInput(),
    stopInput: () => input.stop(),
    inputIsTerminal: isStandardInputTerminal(),
    isInputPiped: isStandardInputPiped,
    output: new StreamOutput(process.stdout, status),
    isOutputPiped: isStandardOutputPiped,
    say: (text) => {
      status.erase()
      process.stderr.write(`${text}\n`)
    },
    progress: process.stderr.isTTY ? (text) => status.show(text) : undefined,
    ask: createYesNoPrompt(),
    askSecret: createPasswordPrompt(),
    readSecret: readSecretFile,
    startJob,
    programProblem,
    onStop: (listener) => onSignal(['SIGINT', 'SIGTERM', 'SIGHUP'], listener),
  })
}

class StandardInput {
  #stopped = false

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array> {
    try {
      for await (const chunk of process.stdin) yield Buffer.from(chunk)
    } catch (error) {
      if (!this.#stopped) throw error
    }
  }

  stop(): void {
    this.#stopped = true
    process.stdin.destroy()
  }
}

class StreamOutput implements CliOutputStream {
  readonly #stream: NodeJS.WriteStream
  readonly #status: StatusLine
  #closed = false

  constructor(stream: NodeJS.WriteStream, status: StatusLine) {
    this.#status = status
    this.#stream = stream
    // The entry point reports the error and sets the exit code.
    stream.on('error', () => {
      this.#closed = true
    })
  }

  get isClosed(): boolean {
    return this.#closed
  }

  write(text: string | Uint8Array): Promise<void> {
    if (this.#closed) return Promise.resolve()
    if (this.#stream.isTTY) this.#status.erase()
    return new Promise((resolve) => {
      this.#stream.write(text, (error) => {
        // Mark the output closed now, because the `error` event comes too late to stop a consumer from committing
        // unwritten records.
        if (error !== null && error !== undefined) this.#closed = true
        resolve()
      })
    })
  }
}
