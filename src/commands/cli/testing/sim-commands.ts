// Runs the commands that talk to a cluster against a simulated one, in simulated time.

import assert from 'node:assert/strict'
import { Failure } from '#foundation/base/failure.ts'
import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { command as acl } from '../commands/acl.ts'
import { command as quota } from '../commands/quota.ts'
import { command as clusterCommand } from '../commands/cluster.ts'
import { command as consume } from '../commands/consume.ts'
import { command as group } from '../commands/group.ts'
import { command as produce } from '../commands/produce.ts'
import { command as queue } from '../commands/queue.ts'
import { command as schedule } from '../commands/schedule.ts'
import { command as topic } from '../commands/topic.ts'
import { command as transaction } from '../commands/transaction.ts'
import { command as user } from '../commands/user.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'

export interface SimCommandSetup {
  readonly input?: string
  /** Makes `input` a file, which can be read twice. */
  readonly isFile?: boolean
  /** Keeps standard input open after `input`. */
  readonly open?: boolean
  /** Simulates a closed output pipe. */
  readonly brokenPipe?: boolean
  /** Simulates a pipe whose reader exits once it has had this many writes. */
  readonly writesRead?: number
  /** Called after each write to the output, which blocks until the promise resolves. */
  readonly onWrite?: () => Promise<void> | void
  readonly onSay?: (text: string) => void
  readonly startJob?: CliContext['startJob']
  /** If set, every program fails to run with this reason. */
  readonly programProblem?: string
  /** Simulates a terminal whose user gives this answer. The question is added to the messages. */
  readonly answer?: boolean | 'none'
}

export interface SimResult {
  readonly code: number
  readonly out: string
  /** The messages to the user, followed by the error message if the command failed. */
  readonly said: string
}

export interface SimProcess {
  readonly host: SimHost
  /** Resolves with the exit code, if the caller advances the time. */
  readonly exited: Promise<number>
  /** Advances simulated time until the command has ended. */
  result(): Promise<SimResult>
  /** The output so far, one entry per write. */
  readonly out: readonly string[]
  /** The messages so far. */
  readonly said: readonly string[]
  endInput(): void
  /** Simulates Ctrl-C. */
  stop(): void
  /** Simulates SIGKILL. */
  kill(): void
}

/** Only `cluster config`, because the other subcommands use HTTP (`sim-cluster-command.ts`). */
const clusterConfig = (getContext: () => CliContext) => clusterCommand(() => assert.fail('no HTTP is used'), getContext)
const COMMANDS = {
  acl,
  quota,
  cluster: clusterConfig,
  consume,
  group,
  produce,
  queue,
  schedule,
  topic,
  transaction,
  user,
}

export class SimulatedCliRunner {
  readonly #cluster: SimCluster
  #started = 0

  constructor(cluster: SimCluster) {
    this.#cluster = cluster
  }

  run(line: string, setting: SimCommandSetup = {}): Promise<SimResult> {
    return this.start(line, setting).result()
  }

  /** Runs a command, asserts that it succeeds, and returns its output. */
  async out(line: string, setting: SimCommandSetup = {}): Promise<string> {
    const { code, out, said } = await this.run(line, setting)
    assert.equal(code, 0, `${line}: ${said}`)
    return out
  }

  start(line: string, setting: SimCommandSetup = {}): SimProcess {
    const host = this.#cluster.simulation.host(`shell-${++this.#started}`)
    const [out, said] = [[] as string[], [] as string[]]
    const inputEnded = Promise.withResolvers<void>()
    let onStop = (): void => assert.fail('the command does not listen for Ctrl-C')
    const output = {
      isClosed: false,
      write: (text: string | Uint8Array): Promise<void> => {
        if (setting.brokenPipe === true || out.length === setting.writesRead) output.isClosed = true
        else out.push(Buffer.from(text).toString())
        return Promise.resolve(setting.onWrite?.())
      },
    }
    const { answer } = setting
    async function* read(): AsyncGenerator<Uint8Array> {
      yield Buffer.from(setting.input ?? '')
      if (setting.open === true) await inputEnded.promise
    }
    const context: CliContext = {
      environment: { CHRONIK_BOOTSTRAP: 'node-1:9092' },
      env: host.boot(),
      absolute: (path) => path,
      readFile: () => assert.fail('no file is read'),
      writeSecret: () => assert.fail('no file is written'),
      readSecret: () => assert.fail('no secret is read'),
      input: read(),
      stopInput: inputEnded.resolve,
      inputFile: setting.isFile === true ? { bytes: setting.input?.length ?? 0, read } : undefined,
      inputIsTerminal: false,
      isInputPiped: () => setting.input !== undefined,
      output,
      isOutputPiped: () => setting.writesRead !== undefined,
      say: (text) => {
        said.push(text)
        setting.onSay?.(text)
      },
      progress: undefined,
      ask:
        answer === undefined
          ? undefined
          : (question) => {
              said.push(question)
              return Promise.resolve(answer === true)
            },
      askSecret: undefined,
      startJob: setting.startJob ?? (() => assert.fail('no program is run')),
      programProblem: () => Promise.resolve(setting.programProblem),
      onStop: (listener) => {
        onStop = listener
        return () => undefined
      },
    }
    const [name = '', ...args] = line.split(' ')
    const command = COMMANDS[name as keyof typeof COMMANDS](() => context).exitOverride()
    const exit = command.parseAsync(args, { from: 'user' }).then(
      () => 0,
      (error: unknown) => {
        if (!(error instanceof Failure)) throw error
        said.push(error.message)
        return error.exitCode
      },
    )
    return {
      host,
      exited: exit,
      result: async () => {
        const code = await this.#cluster.settle(exit, 200_000)
        return { code, out: out.join(''), said: said.join('\n') }
      },
      out,
      said,
      endInput: inputEnded.resolve,
      stop: () => onStop(),
      kill: () => host.kill(),
    }
  }
}
