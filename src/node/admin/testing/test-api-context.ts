// Test support: an API context for handlers that need no Kafka client.

import assert from 'node:assert/strict'
import { Limiter } from '#foundation/env/limiter.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import type { ApiContext, LocalKafkaClient } from '../api/context.ts'
import { PageCache } from '../api/page-cache.ts'
import type { ChaosReports } from '../chaos-reports.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import type { DataLossAdmin } from '../loss-admin.ts'
import type { ClusterMonitor } from '../watch/cluster-monitor.ts'
import type { ClusterEventStream } from '../watch/feed.ts'

export function testApiContext(
  admin: ClusterAdmin,
  losses?: DataLossAdmin,
  cleaner?: ApiContext['cleaner'],
): Promise<ApiContext> {
  return Promise.resolve({
    admin,
    get controller(): ApiContext['controller'] {
      return assert.fail('the test asks for something that takes a controller')
    },
    get losses(): DataLossAdmin {
      return losses ?? assert.fail('the test asks for losses')
    },
    timers: new NodeTimers(),
    cleaner,
    get scrub(): ApiContext['scrub'] {
      return assert.fail('the test asks for something that takes a disk')
    },
    get kafka(): LocalKafkaClient {
      return assert.fail('the test asks for something that takes a Kafka client')
    },
    get watch(): ClusterMonitor {
      return assert.fail('the test asks for something that takes other nodes')
    },
    get feed(): ClusterEventStream {
      return assert.fail('the test asks for something that takes other nodes')
    },
    get traffic(): ApiContext['traffic'] {
      return assert.fail('the test asks for something that takes other nodes')
    },
    get reports(): ChaosReports {
      return assert.fail('the test asks for something that takes a disk')
    },
    get iceberg(): ApiContext['iceberg'] {
      return assert.fail('the test asks for something that takes a controller')
    },
    links: { names: () => [], status: () => undefined, problems: () => [], hasReport: () => false },
    scans: new Limiter(1),
    pageCache: new PageCache(new NodeTimers(), 0),
    queues: () => assert.fail('the test asks for something that takes a Kafka client'),
    tails: () => assert.fail('the test asks for something that takes a Kafka client'),
    sql: () => assert.fail('the test asks for a query'),
  })
}
