// Test support: calls BullMQ's backend as BullMQ does, against simulated nodes.

import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { ChronikBackend } from '#clients/bullmq/backend.ts'
import type { BullClassOptions, BullJobOptions, JobJson } from '#clients/bullmq/types.ts'
import type { QueueEnv } from '#clients/queue/queue-env.ts'
import type { SimCluster } from '#node/server/testing/sim-cluster.ts'
import { App } from './app.ts'

export class BullMqApp extends App {
  readonly env: QueueEnv
  readonly connection: { readonly bootstrap: string }

  constructor(cluster: SimCluster) {
    super(cluster)
    this.env = { ...cluster.simulation.host('bullmq').boot(), warn: assert.fail }
    this.connection = { bootstrap: `${cluster.hostPrefix}-1:9092` }
  }

  /** A worker's backend, which is closed when the test ends. */
  open(t: TestContext, name: string, options: Partial<BullClassOptions> = {}) {
    const { env, connection } = this
    const backend = new ChronikBackend(env, name, { connection, ...options }, { withBlockingConnection: true })
    t.after(() => this.settle(backend.close()))
    const add = (data: unknown, opts: BullJobOptions = {}) => {
      const job = { name: 'n', data: JSON.stringify(data), opts, timestamp: Math.floor(env.clock.nowMs()) }
      return backend.addJob(job as JobJson, opts.jobId!)
    }
    const take = async () => (await backend.moveToActive('t'))[0]
    const complete = (job: JobJson | undefined) => backend.moveToCompleted(job!, null, undefined, 't', false)
    return { backend, add, take, complete }
  }
}
