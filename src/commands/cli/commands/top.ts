// `chronik top`: the busiest topics, partitions, producers and consumers of the cluster.

import { Command, Option } from 'commander'
import { usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addAdminConnectionOptions,
  type AdminCliContext,
  AdminClient,
  type AdminConnectionOptions,
  NoNodeAvailable,
} from '#commands/cli-common/connect/admin-client.ts'
import { ScreenFrame, type Terminal, terminalOf } from '#commands/cli-common/terminal/screen-frame.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import { topLines, type TopReport, topScreen, type TopView } from '../top/top-lines.ts'

export interface TopContext extends AdminCliContext, Pick<CliContext, 'onStop'> {
  /** Unlike `output`, it lets escape sequences through. */
  readonly terminal: Terminal
}

interface TopFlags extends AdminConnectionOptions {
  readonly topic?: string
  readonly sort: 'bytes' | 'records'
  readonly limit: string
  readonly interval?: string
  readonly shards?: boolean
  readonly once?: boolean
  readonly json?: boolean
}

const INTERVAL_DEFAULT_S = 2

const realContext = (): TopContext => ({ ...realAdminCliContext(), terminal: terminalOf(process.stdout) })

export function command(getContext: () => TopContext = realContext): Command {
  return addAdminConnectionOptions(new Command('top'))
    .description('Shows the busiest topics, partitions, producers and consumers.')
    .option('--topic <name>', 'count only this topic')
    .addOption(new Option('--sort <unit>', 'what to rank by').choices(['bytes', 'records']).default('bytes'))
    .option('--limit <rows>', 'length of each list, up to 1000', '20')
    .option('--shards', 'list the busiest shards instead of every machine')
    .option('--interval <seconds>', `time between updates (default: ${INTERVAL_DEFAULT_S})`)
    .option('--once', 'print once; the default with --json or without a terminal')
    .option('--json', 'print one JSON object per update')
    .action((flags: TopFlags) => top(getContext(), flags))
}

async function top(context: TopContext, flags: TopFlags): Promise<void> {
  const { topic, sort, interval, once = false, json = false } = flags
  if (once && interval !== undefined) throw usageError('give either --once or --interval')
  const intervalMs = 1000 * (interval === undefined ? INTERVAL_DEFAULT_S : parseWholeNumber(interval, '--interval', 1))
  const query = { topic, sort, limit: parseWholeNumber(flags.limit, '--limit', 1) }
  const view: TopView = flags.shards === true ? { shards: query } : {}
  const client = await AdminClient.open(context, flags)
  const isLive = context.terminal.redraws && !json && !once
  let update: TopReport | NoNodeAvailable = await client.query('top', query)
  if (!isLive && interval === undefined) return print(context, update, { json, view })

  const frame = new ScreenFrame(context.terminal)
  const stopped = new AbortController()
  // The listener removes itself, so that a second Ctrl-C does not wait for a request to a hung node.
  const stop = (): void => {
    stopped.abort()
    frame.end()
    removeListener()
  }
  const removeListener = context.onStop(stop)
  try {
    while (!stopped.signal.aborted && !context.output.isClosed) {
      if (isLive) frame.draw(topScreen(update, context.terminal, view))
      else await print(context, update, { json, view })
      await sleepFor(context.env.timers, intervalMs, stopped.signal)
      if (!stopped.signal.aborted) update = await client.query('top', query, { once: true }).catch(asOutage)
    }
  } finally {
    stop()
  }
}

/** The view outlasts a restart of the cluster, but not an error such as a refused login. */
function asOutage(error: unknown): NoNodeAvailable {
  if (error instanceof NoNodeAvailable) return error
  throw error
}

async function print(
  context: TopContext,
  update: TopReport | NoNodeAvailable,
  { json, view }: { json: boolean; view: TopView },
): Promise<void> {
  if (update instanceof Error) return context.say(`retrying: ${update.message}`)
  await context.output.write(`${json ? JSON.stringify(update) : topLines(update, view).join('\n')}\n`)
  for (const warning of update.warnings) context.say(`warning: ${warning}`)
}
