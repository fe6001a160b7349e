// `chronik dev`: runs a local cluster, one process per node, for development and failure testing. The `chronik dev`
// process is their supervisor. It leaves its control port in a note (`dev.json`), through which subcommands such as
// `kill` reach it.

import { Command } from 'commander'
import { quoteShellWord } from '#foundation/base/text/shell-words.ts'
import { suggestedDevCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { callSupervisor, type SupervisorEndpoint, type SupervisorControlRequest } from '../dev/control.ts'
import { DEFAULT_DEV_DIRECTORY, DEV_SEARCH_DIRECTORIES } from '../dev/dev-banner.ts'
import { DEV_ACTIONS, type DevAction, type DevNodeReport } from '../dev/dev-cluster.ts'
import type { DevCliContext } from '../dev/dev-context.ts'
import { DevDirectory } from '../dev/directory.ts'
import type { DevWriterStatus } from '../dev/iceberg-writer.ts'
import { devClusterLayout } from '../dev/layout.ts'
import { realDevCliContext } from '../dev/real-dev-context.ts'
import { runDev } from '../dev/run-dev.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { findData } from '#node/server/storage/find-data.ts'
import { diskFailure } from '../start/start-failures.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { absolutePath, displayPath } from '#commands/cli-common/paths.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

type Context = () => DevCliContext

interface Flags {
  readonly nodes?: string
  readonly dataDir?: string
  readonly kafkaPort: string
  readonly raftPort: string
  readonly httpPort: string
  /** False if --no-restart is given. */
  readonly restart: boolean
  readonly set?: readonly string[]
  readonly apply?: readonly string[]
  readonly allow?: readonly string[]
  readonly secure?: boolean
  readonly reset?: boolean
  readonly yes?: boolean
}

const NODES_DEFAULT = 3

const helpEnd = `
Each node is a separate process, with its data in node-N and its log in node-N.log under the data directory. A node that crashes is
restarted after a second. A node that you kill or stop with a command below stays down until "restart".
Once a topic has chronik.iceberg.mode, an Iceberg writer runs too, with its tables in warehouse and its log in iceberg.log.

Examples:
  chronik dev --nodes 3
  chronik dev kill 1          (SIGKILL)
  chronik dev pause 2 && sleep 10 && chronik dev resume 2
  chronik dev kill all && chronik dev restart all`

export function command(context: Context = realDevCliContext): Command {
  const dev = new Command('dev')
    .description('Runs a local cluster for development and failure testing.')
    .usage('[options] [command]')
    .option('--nodes <count>', `1, 3, 5 or 7 (default: the number in the data directory, or ${NODES_DEFAULT})`)
    .option('--data-dir <path>', `directory of the cluster (default: ${DEFAULT_DEV_DIRECTORY})`)
    .option('--kafka-port <port>', 'Kafka port of node 1; the other nodes use the next ports', '9092')
    .option('--raft-port <port>', 'Raft port of node 1; the other nodes use the next ports', '9192')
    .option('--http-port <port>', 'HTTP port of node 1; the other nodes use the next ports', '6092')
    .option('--no-restart', 'do not restart a node that crashes')
    .option('--set <name=value>', 'set a config on every node (see docs/reference/configuration.md)', collect)
    .option('--apply <file>', 'apply this cluster file or directory at the start; may be repeated', collect)
    .option('--allow <consents>', 'with --apply: the consents of "chronik apply", such as shorter-retention', collect)
    .option('--secure', 'enable TLS, SASL authentication and ACLs')
    .option('--reset', 'delete all data of the cluster first; asks for confirmation')
    .option('--yes', 'with --reset: do not ask for confirmation')
    .addHelpText('after', helpEnd)
    .allowExcessArguments()
    .action((options: Flags, self: Command) => {
      const [extra] = self.args
      if (extra !== undefined) throw unknownCommand(extra)
      return run(options, context())
    })
  dev.addCommand(status(context))
  for (const action of DEV_ACTIONS) dev.addCommand(actionCommand(action, context))
  return dev
}

function collect(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value]
}

function unknownCommand(name: string): Failure {
  const near = nearestName(name, ['status', ...DEV_ACTIONS])
  const hint = near === undefined ? 'see chronik dev --help' : `did you mean ${near}?`
  return usageError(`there is no command "dev ${name}"; ${hint}`)
}

async function run(options: Flags, context: DevCliContext): Promise<void> {
  try {
    await runCluster(options, context)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    const dataDir = absolutePath(options.dataDir ?? DEFAULT_DEV_DIRECTORY, context)
    throw diskFailure(error, dataDir)
  }
}

async function runCluster(options: Flags, context: DevCliContext): Promise<void> {
  if (options.yes === true && options.reset !== true) throw usageError('--yes needs --reset')
  if (options.allow !== undefined && options.apply === undefined) throw usageError('--allow needs --apply')
  const applyFiles =
    options.apply &&
    (await (await import('../apply/at-start.ts')).prepareDevApply(context.say, options.apply, options.allow ?? []))
  const asked = options.nodes === undefined ? undefined : parseWholeNumber(options.nodes, '--nodes', 1)
  const env = await context.makeEnv()
  const directory = directoryOf(options, context, env.disk)
  const layout = (nodes: number) =>
    devClusterLayout({
      nodes,
      directory: directory.path,
      kafkaPort: parseWholeNumber(options.kafkaPort, '--kafka-port', 1),
      raftPort: parseWholeNumber(options.raftPort, '--raft-port', 1),
      httpPort: parseWholeNumber(options.httpPort, '--http-port', 1),
    })
  // Validate the layout before --reset deletes anything. Without it, the directory may hold as few as one node.
  layout(asked ?? (options.reset === true ? NODES_DEFAULT : 1))
  if (options.reset === true) await directory.reset({ ...context, sure: options.yes === true })
  const nodes = layout(await directory.nodeCount(asked, NODES_DEFAULT))
  const { directory: beside } = await findData(env.disk, [directory.path])
  if (beside !== undefined) {
    context.say(`warning: a development cluster does not open the data in ${beside}; "chronik start" does`)
  }
  // A cluster that was once started with --secure stays secured.
  const secure = options.secure === true || (await directory.isSecured())
  const { restart, set: sets = [] } = options
  await runDev(context, env, directory, { nodes, restart, sets, secure, applyFiles })
}

function directoryOf(
  { dataDir = DEFAULT_DEV_DIRECTORY }: Pick<Flags, 'dataDir'>,
  context: DevCliContext,
  disk: ConstructorParameters<typeof DevDirectory>[1]['disk'],
): DevDirectory {
  if (dataDir === '') throw usageError('--data-dir: the path is empty')
  return new DevDirectory(absolutePath(dataDir, context), { disk, files: context.files, self: context.selfText })
}

function status(context: Context): Command {
  return new Command('status')
    .description('Shows the nodes of a running development cluster.')
    .option('--data-dir <path>', WHICH)
    .option('--dir <path>', 'the same as --data-dir')
    .option('--json', 'print one JSON object')
    .action(async (options: ControlFlags & { readonly json?: boolean }, self: Command) => {
      const cliContext = context()
      const { status: found } = await control(cliContext, self, { action: 'status' })
      if (found === undefined) throw new Error('the development cluster did not report its status')
      if (options.json === true) return cliContext.print(JSON.stringify(found))
      const { clock } = await cliContext.makeEnv()
      cliContext.print(`${statusText(found.nodes, clock.nowMs())}${writerText(found.icebergWriter)}`.trimEnd())
    })
}

const WHICH = `directory of the cluster (default: the one that runs in ${DEV_SEARCH_DIRECTORIES.join(' or ')})`

interface ControlFlags {
  readonly dataDir?: string
  readonly dir?: string
}

const ABOUT: Readonly<Record<DevAction, string>> = {
  kill: 'Kills nodes with SIGKILL; they stay down until "restart".',
  stop: 'Shuts nodes down cleanly with SIGTERM; they stay down until "restart".',
  restart: 'Restarts nodes, or starts them if they are down.',
  pause: 'Pauses nodes with SIGSTOP: their connections stay open, but they do not respond.',
  resume: 'Resumes paused nodes with SIGCONT.',
}

const UNDO: Readonly<Record<string, string>> = { kill: 'restart', stop: 'restart', pause: 'resume' }

const DONE: Readonly<Record<DevAction, string>> = {
  kill: 'killed',
  stop: 'stopped',
  restart: 'started',
  pause: 'paused',
  resume: 'resumed',
}

function actionCommand(action: DevAction, context: Context): Command {
  return new Command(action)
    .description(ABOUT[action])
    .argument('<node...>', 'node ids, or all')
    .option('--data-dir <path>', WHICH)
    .option('--dir <path>', 'the same as --data-dir')
    .action(async (args: readonly string[], _: ControlFlags, self: Command) => {
      const cliContext = context()
      const nodes = args.includes('all')
        ? ('all' as const)
        : [...new Set(args.map((text) => parseWholeNumber(text, '<node>', 1)))]
      const { nodes: after = [] } = await control(cliContext, self, { action, nodes })
      const { dataDir, dir } = self.optsWithGlobals<ControlFlags>()
      const undo = UNDO[action]
      for (const { nodeId, pid } of after) {
        const process = action === 'restart' && pid !== null ? ` (pid ${pid})` : ''
        const hint =
          undo === undefined
            ? ''
            : `; to ${undo} it, run ${suggestedDevCommand(cliContext.selfText, `${undo} ${nodeId}`, dataDir ?? dir)}`
        cliContext.say(`node ${nodeId} ${DONE[action]}${process}${hint}`)
      }
    })
}

/** Sends a request to the running supervisor. Options may precede the subcommand: `chronik dev --data-dir x status`. */
async function control(context: DevCliContext, self: Command, request: SupervisorControlRequest) {
  const { dataDir, dir } = self.optsWithGlobals<ControlFlags>()
  const chosen = dataDir ?? dir
  const { disk } = await context.makeEnv()
  const directories = (chosen === undefined ? DEV_SEARCH_DIRECTORIES : [chosen]).map((path) =>
    directoryOf({ dataDir: path }, context, disk),
  )
  const running = await runningIn(context, directories)
  const [only] = running
  if (running.length > 1) {
    const all = running.map(({ path }) => displayPath(path, context)).join(' and ')
    throw usageError(`development clusters run in ${all}; select one with --data-dir`)
  }
  const answer = only && (await callSupervisor(context.callHttp, only.note, request))
  if (answer !== undefined) return answer
  const shown = directories.map(({ path }) => displayPath(path, context)).join(' or ')
  const flag = chosen === undefined || shown === DEFAULT_DEV_DIRECTORY ? '' : ` --data-dir ${quoteShellWord(shown)}`
  const where = chosen === undefined ? ', or select another with --data-dir' : ''
  throw new Failure(`no development cluster runs in ${shown}; "${context.selfText} dev${flag}" starts one${where}`)
}

/**
 * Returns the directories that have a running supervisor. A killed supervisor leaves a stale `dev.json`, so if there
 * are several candidates, each is probed. A single candidate is returned unprobed, because the caller is about to
 * contact it anyway.
 */
async function runningIn(
  context: DevCliContext,
  directories: readonly DevDirectory[],
): Promise<readonly { readonly path: string; readonly note: SupervisorEndpoint }[]> {
  const noted: { readonly path: string; readonly note: SupervisorEndpoint }[] = []
  for (const directory of directories) {
    const note = (await directory.readNote())?.control
    if (note !== undefined) noted.push({ path: directory.path, note })
  }
  if (noted.length < 2) return noted
  const answers = await Promise.all(
    noted.map(({ note }) => callSupervisor(context.callHttp, note, { action: 'status' })),
  )
  return noted.filter((_, i) => answers[i] !== undefined)
}

function statusText(nodes: readonly DevNodeReport[], nowMs: number): string {
  return textTable(
    ['node', 'pid', 'state', 'for', 'ready', 'kafka', 'raft', 'http'],
    nodes.map((node) => [
      node.nodeId,
      node.pid ?? '-',
      node.ended === null || node.state === 'killed' || node.state === 'stopped'
        ? node.state
        : `${node.state} (${node.ended})`,
      durationText(nowMs - node.sinceMs),
      node.ready ? 'yes' : node.state === 'up' ? `no: ${node.notReady}` : 'no',
      hostPort(node.kafka),
      hostPort(node.raft),
      hostPort(node.http),
    ]),
  )
}

function writerText(writer: DevWriterStatus): string {
  if (writer.state === 'idle') return ''
  return `\nIceberg writer: ${writer.state} (${writer.ended ?? `pid ${writer.pid}`}); its log is ${writer.log}`
}

/** Formats a duration, such as `7 s`, `3 m 20 s` or `2 h 5 m`. */
function durationText(ms: number): string {
  const seconds = Math.max(0, Math.floor(ms / 1000))
  if (seconds < 60) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes} m ${seconds % 60} s`
  return `${Math.floor(minutes / 60)} h ${minutes % 60} m`
}
