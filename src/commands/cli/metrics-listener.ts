// Serves the metrics of a long-running command at the address of its --metrics option.

import { Failure } from '#foundation/base/failure.ts'
import { parseListenAddress } from '#foundation/base/parse-options.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import { NetError, type NetListener } from '#foundation/env/network.ts'
import type { BackupCliContext } from './backup/backup-options.ts'

export async function serveMetrics(
  context: BackupCliContext,
  options: { readonly metrics?: string },
  metrics: Metrics,
): Promise<NetListener | undefined> {
  if (options.metrics === undefined) return undefined
  const address = parseListenAddress(options.metrics, '--metrics')
  const { NodeHttp } = await import('#foundation/env/node/http/node-http.ts')
  const { METRICS_PATH, metricsPage } = await import('#node/admin/metrics-page.ts')
  const page = metricsPage(metrics, context.storeEnv)
  const listening = new NodeHttp().listen(address, (request) =>
    request.path === METRICS_PATH
      ? page(request)
      : { status: 404, contentType: 'text/plain; charset=utf-8', body: `only ${METRICS_PATH} is served here\n` },
  )
  return listening.catch((error: unknown) => {
    throw error instanceof NetError ? new Failure(`--metrics: ${error.message}`) : error
  })
}
