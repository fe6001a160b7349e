// `chronik push run`: sends the records of topics to HTTP endpoints as signed webhooks, until it is stopped.

import { Command } from 'commander'
import { messageOfError } from '#foundation/base/error-text.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Logger } from '#foundation/env/env.ts'
import { openNodeEndpointHttp } from '#foundation/env/node/http/node-endpoint-http.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { Pusher } from '#side-processes/push/pusher.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { type BackupCliContext, realBackupCliContext } from '../backup/backup-options.ts'
import { serveMetrics } from '../metrics-listener.ts'
import { readPushFile } from '../push/push-file.ts'

interface PushRunOptions extends KafkaConnectionOptions {
  readonly file: string
  readonly metrics?: string
  readonly json?: boolean
}

const RELOAD_MS = 5_000
const LOG_INTERVAL_MS = 60_000

const example = `
Example of the file:
  allow: [https://hooks.example.com]
  endpoints:
    billing: { topic: orders, url: https://hooks.example.com/orders, secretFile: billing.secret }

See docs/guides/push.md.`

export function command(getContext: () => BackupCliContext = realBackupCliContext): Command {
  const run = addKafkaConnectionOptions(new Command('run'))
    .description('Sends the records until it is stopped. Keeps no local state, and follows changes of its file.')
    .requiredOption('-f, --file <path>', 'the YAML file with the endpoints')
    .option('--metrics <host:port>', 'serve Prometheus metrics at /metrics on this address')
    .option('--json', 'log one JSON object per line')
    .addHelpText('after', example)
    .action((options: PushRunOptions) => runPusher(getContext(), options))
  return new Command('push')
    .description('Sends the records of topics to HTTP endpoints, as signed webhooks.')
    .addCommand(run)
}

async function runPusher(context: BackupCliContext, options: PushRunOptions): Promise<void> {
  const log = createLogger({ json: options.json === true, write: (line) => context.say(line.trimEnd()) })
  const endpoints = await readPushFile(context, options.file)
  await withCluster(context, options, async (cluster) => {
    const metrics = new Metrics()
    const pusher = new Pusher({ cluster, openHttp: (settings) => openNodeEndpointHttp(settings), log }, metrics)
    const listener = await serveMetrics(context, options, metrics)
    const stopping = new AbortController()
    const off = context.onStop(() => stopping.abort())
    try {
      pusher.apply(endpoints)
      log.info(`pushing to ${plural(endpoints.length, 'endpoint')}`)
      const following = followFile({ context, pusher, metrics, log }, options.file, stopping.signal)
      const defect = await Promise.race([pusher.defect, following])
      if (defect !== undefined) throw defect.error
    } finally {
      stopping.abort()
      off()
      await pusher.stop()
      await listener?.close()
    }
  })
}

interface FileFollower {
  readonly context: BackupCliContext
  readonly pusher: Pusher
  readonly metrics: Metrics
  readonly log: Logger
}

/** A file that has become invalid changes nothing, so that a half-saved one stops no endpoint. */
async function followFile(
  { context, pusher, metrics, log }: FileFollower,
  path: string,
  signal: AbortSignal,
): Promise<undefined> {
  const { clock, timers } = context.env
  const quietLog = new QuietLog({ clock, log, intervalMs: LOG_INTERVAL_MS })
  // The warnings were printed at the start.
  const rereading = { ...context, say: () => {} }
  let isInvalid = false
  const help = '1 while the file or one of its secrets is invalid, so that the earlier settings apply'
  metrics.read('gauge', { name: 'chronik_push_file_invalid', help }, () => Number(isInvalid))
  for (await sleepFor(timers, RELOAD_MS, signal); !signal.aborted; await sleepFor(timers, RELOAD_MS, signal)) {
    const endpoints = await readPushFile(rereading, path).catch((error: unknown) =>
      quietLog.write('warn', 'file', 'the earlier settings stay, because the file is invalid', {
        cause: messageOfError(error),
      }),
    )
    isInvalid = endpoints === undefined
    if (endpoints !== undefined && !signal.aborted) pusher.apply(endpoints)
  }
}
