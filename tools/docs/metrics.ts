// Generates docs/reference/metrics.md from the metrics that a simulated node registers.

import { BYTES_BUCKETS, SECONDS_BUCKETS, type HistogramBuckets } from '#foundation/base/metrics/buckets.ts'
import { SIM_S3_CONFIGS, SimS3 } from '#foundation/objects/testing/sim-s3.ts'
import { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { markdownTable } from '../../harness/docs/markdown.ts'
import { jmxSection } from './jmx-metrics.ts'

export async function metricsPage(): Promise<string> {
  const cluster = SimCluster.off({ nodes: 1, config: SIM_S3_CONFIGS })
  new SimS3(cluster.simulation)
  await cluster.boot(1)
  const families = cluster.node(1).metrics.families()
  await cluster.stop(1)
  return `${[
    '# Metrics',
    '*Generated from the source code (`npm run docs`); do not edit.*',
    intro,
    markdownTable(
      ['name', 'type', 'labels', 'meaning'],
      families.map(({ name, type, labels, help }) => [
        `\`${name}\``,
        type,
        labels.map((label) => `\`${label}\``).join(', '),
        meaningOf(help),
      ]),
    ),
    `Histogram buckets: ${boundsOf(SECONDS_BUCKETS)} seconds; ${boundsOf(BYTES_BUCKETS)} bytes.`,
    jmxSection(families.map(({ name }) => name)),
  ].join('\n\n')}\n`
}

const intro = [
  'Every node serves `GET /metrics` on its HTTP port (`http`, by default 127.0.0.1:6092) in the Prometheus text format, from the',
  'moment it starts. [Monitoring](../operations/production.md#monitoring) has a scrape config, and the',
  '[security reference](security.md#metrics) says who may read the metrics.',
  '',
  '- Units are seconds and bytes. Counters end with `_total` and start at 0 when the process starts.',
  '- Each replica reports the metrics of its partition, and the coordinator those of a group.',
  '- *Leader* marks a metric that covers the partitions which the node leads, and *Controller* one that only the controller reports.',
  '- "Whether" means 1 or 0.',
  '- Time series that have no value yet are omitted.',
].join('\n')

/** A metric's help, with the clauses that many share replaced by the introduction's marks. */
const meaningOf = (help: string): string =>
  `${help.replace(/: 1 or 0| \(1 or 0\)/, '')}.`
    .replace(/,? (among|for|in) the partitions that this node leads\.$/, '. *Leader.*')
    .replace(/; (reported by|only on) the controller\.$/, '. *Controller.*')

function boundsOf({ bounds, shown }: HistogramBuckets): string {
  const text = (i: number | undefined): string => String(bounds[i ?? 0])
  return `${text(shown[0])}, ${text(shown[1])}, ${text(shown[2])}, … ${text(shown.at(-1))}`
}
