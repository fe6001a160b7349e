// Test support: runs CLI commands in this process with fake I/O, and captures their output, messages and exit code.

import { callHttp } from '#foundation/env/node/http/http-client.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { placePrivateFile } from '#foundation/env/node/files/private-file.ts'
import { temporaryDirectory } from '#foundation/env/node/files/temporary-directory.ts'
import { readSmallFile } from '#foundation/env/small-file.ts'
import { readSecretFile } from '#foundation/env/node/files/secret-file.ts'
import { programProblem, startJob } from '#foundation/env/node/processes/run-job.ts'
import { command as acl } from '../commands/acl.ts'
import { command as backup } from '../commands/backup.ts'
import { command as bench } from '../commands/bench.ts'
import { command as cluster } from '../commands/cluster.ts'
import { command as consume } from '../commands/consume.ts'
import { command as get } from '../commands/get.ts'
import { command as group } from '../commands/group.ts'
import { command as iceberg } from '../commands/iceberg.ts'
import { command as link } from '../commands/link.ts'
import { command as produce } from '../commands/produce.ts'
import { command as quota } from '../commands/quota.ts'
import { command as restore } from '../commands/restore.ts'
import { command as schema } from '../commands/schema.ts'
import { command as tier } from '../commands/tier.ts'
import { command as top } from '../commands/top.ts'
import { command as topic } from '../commands/topic.ts'
import { command as user } from '../commands/user.ts'
import { command as webhook } from '../commands/webhook.ts'
import { commands } from '../commands.ts'
import type { IcebergCliContext } from '../iceberg/context.ts'
import { absolutePath } from '#commands/cli-common/paths.ts'
import { runProgram } from '../program.ts'
import { terminalOf } from '#commands/cli-common/terminal/screen-frame.ts'
import { withSanitizedOutput } from '#commands/cli-common/terminal/terminal-text.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { captureStandardError } from './run-one.ts'

export interface CommandRunResult {
  readonly code: number
  readonly out: string
  /** The messages to the user, one per line. */
  readonly said: string
  readonly progress: readonly string[]
}

export interface CommandRunSetup {
  readonly input?: readonly string[]
  /** Simulates input from a file, and a terminal that shows progress. */
  readonly file?: Uint8Array
  readonly answer?: boolean
  /** The user's responses to password prompts. */
  readonly secrets?: readonly string[]
  readonly environment?: Readonly<Record<string, string>>
  /** The output pipe closes after this many writes. */
  readonly writesMax?: number
  /** Simulates Ctrl-C after this many writes. */
  readonly stopAfterWrites?: number
  /** Simulates Ctrl-C once the printed text satisfies this predicate. */
  readonly stopWhen?: (text: string) => boolean
  /** Simulates Ctrl-C as soon as the command listens for it. */
  readonly stopsAtOnce?: boolean
  readonly callHttp?: typeof callHttp
}

export type RunCommand = (args: string | readonly string[], setting?: CommandRunSetup) => Promise<CommandRunResult>

export function createCommandRunner(bootstrap: string): RunCommand {
  return (args, setting = {}) => run(bootstrap, args, setting)
}

async function run(
  bootstrap: string,
  args: string | readonly string[],
  setting: CommandRunSetup,
): Promise<CommandRunResult> {
  const written: string[] = []
  const said: string[] = []
  const progress: string[] = []
  let stop: (() => void) | undefined
  const output = {
    isClosed: false,
    write: (text: string | Uint8Array): Promise<void> => {
      written.push(typeof text === 'string' ? text : new TextDecoder().decode(text))
      if (written.length === setting.writesMax) output.isClosed = true
      if (written.length === setting.stopAfterWrites) stop?.()
      if (setting.stopWhen?.(written.at(-1)!) === true) stop?.()
      return Promise.resolve()
    },
  }
  const { answer, file } = setting
  const secrets = setting.secrets && [...setting.secrets]
  const context: IcebergCliContext = {
    hostName: 'test',
    temporaryDirectory,
    onInputEnd: () => () => undefined,
    exitNow: (code) => {
      throw new Error(`the command would exit with ${code}`)
    },
    workingDirectory: '/',
    absolute: (path: string) => absolutePath(path, { workingDirectory: process.cwd() }),
    callHttp: setting.callHttp ?? callHttp,
    storeEnv: nodeEnv({ log: { level: 'silent' } }),
    environment: setting.environment ?? { CHRONIK_BOOTSTRAP: bootstrap },
    env: { clock: new NodeClock(), timers: new NodeTimers(), random: new NodeRandom(), network: new NodeNetwork() },
    readFile: (path) => readSmallFile(path, new NodeDisk()),
    writeSecret: placePrivateFile,
    input: inputOf(setting.input ?? []),
    inputFile: file === undefined ? undefined : { bytes: file.length, read: () => slowly(file) },
    inputIsTerminal: false,
    stopInput: () => undefined,
    output,
    say: (text) => said.push(text),
    progress: file === undefined ? undefined : (text) => progress.push(text),
    ask: answer === undefined ? undefined : () => Promise.resolve(answer),
    askSecret: secrets === undefined ? undefined : () => Promise.resolve(secrets.shift() ?? ''),
    readSecret: readSecretFile,
    startJob,
    programProblem,
    onStop: (listener) => {
      stop = listener
      if (setting.stopsAtOnce === true) listener()
      return () => undefined
    },
  }
  const modules = {
    acl,
    backup,
    bench,
    cluster: (getContext: () => IcebergCliContext) => cluster(getContext, getContext),
    consume,
    get,
    group,
    iceberg,
    link,
    produce,
    quota,
    restore,
    schema,
    tier,
    top: () => top(() => ({ ...withSanitizedOutput(context), terminal: terminalOf(process.stdout) })),
    topic,
    user,
    webhook,
  }
  const table = Object.entries(modules).map(([name, command]) => ({
    name,
    summary: commands.find((entry) => entry.name === name)?.summary ?? '',
    load: () => Promise.resolve({ command: () => command(() => withSanitizedOutput(context)) }),
  }))
  const errors: string[] = []
  const words = typeof args === 'string' ? args.split(' ').filter((arg) => arg !== '') : args
  const code = await captureStandardError(errors, () => runProgram(words, table))
  return { code, out: written.join(''), said: [...said, ...errors].join('\n'), progress }
}

async function* inputOf(chunks: readonly string[]): AsyncGenerator<Uint8Array> {
  for (const chunk of chunks) yield Promise.resolve(new TextEncoder().encode(chunk))
}

/** Yields the file in ten chunks with pauses, so that the command has time to show progress. */
async function* slowly(file: Uint8Array): AsyncGenerator<Uint8Array> {
  const length = Math.ceil(file.length / 10)
  for (let at = 0; at < file.length; at += length) {
    yield file.subarray(at, at + length)
    await sleepFor(new NodeTimers(), 60)
  }
}
