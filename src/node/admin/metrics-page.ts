// GET /metrics, for Prometheus. `http.metrics` says who may read the page. It is rendered in small chunks across event
// loop turns, so that a node with thousands of partitions does not delay its clients.

import { stackOfError } from '#foundation/base/error-text.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import {
  type SeriesFilter,
  PROMETHEUS_CONTENT_TYPE,
  renderPrometheusText,
} from '#foundation/base/metrics/text-format.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { mergeShardMetricsPages, type ShardMetrics, renderShardMetrics } from './metrics/shard-metrics.ts'

export const METRICS_PATH = '/metrics'

/** About 100 lines, which take a fraction of a millisecond even when the code is cold. */
const TURN_CHARACTERS = 8 * 1024
/** The size of one write. Each write costs a system call. */
const WRITE_CHARACTERS = 64 * 1024

/** `shard` is set if the machine runs several nodes, called shards. The page then has the metrics of all of them. */
export function metricsPage(
  metrics: Metrics,
  env: Pick<Env, 'timers' | 'log'>,
  shard?: ShardMetrics,
): (request: Pick<HttpRequest, 'method'>, shows?: SeriesFilter) => HttpResponse {
  const render = async (shows: SeriesFilter | undefined): Promise<Iterable<string>> => {
    if (shard === undefined) {
      await metrics.refresh()
      return renderPrometheusText(metrics, TURN_CHARACTERS, shows)
    }
    const pages = await Promise.all([renderShardMetrics(metrics, shard.index, env.timers), shard.pagesOfOthers()])
    return mergeShardMetricsPages(pages.flat(), shows)
  }
  return ({ method }, shows) => {
    if (method === 'GET' || method === 'HEAD') {
      return { status: 200, contentType: PROMETHEUS_CONTENT_TYPE, body: pieces(() => render(shows), env) }
    }
    return {
      status: 405,
      contentType: 'text/plain; charset=utf-8',
      headers: { allow: 'GET, HEAD' },
      body: 'only GET and HEAD\n',
    }
  }
}

async function* pieces(
  render: () => Promise<Iterable<string>>,
  { timers, log }: Pick<Env, 'timers' | 'log'>,
): AsyncIterable<string> {
  try {
    let text = ''
    for (const piece of await render()) {
      text += piece
      if (text.length >= WRITE_CHARACTERS) {
        yield text
        text = ''
      }
      await new Promise<void>((resolve) => {
        timers.soon(resolve)
      })
    }
    yield text
  } catch (error) {
    const cause = stackOfError(error)
    log.error('a metric could not be read; please report this', { cause })
    throw error
  }
}
