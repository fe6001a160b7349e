// A simulated cluster whose nodes take posts. They have no HTTP port, so a post enters at the router.

import type { TestContext } from 'node:test'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import type { HttpResponse } from '#foundation/env/http.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import { API_PATH } from '#node/admin/api-path.ts'
import type { Caller } from '#node/admin/api/access.ts'
import { apiRouter } from '#node/admin/api/router.ts'
import { HTTP_LISTENER } from '#node/admin/callers/credentials.ts'
import type { EventPostReply } from '#node/admin/testing/post-events.ts'
import { smallTailOptions } from '#node/admin/testing/direct-calls.ts'
import { AdminHttp } from '#node/server/admin/admin-http.ts'
import { LazyAdminKafkaClient, type LazyAdminKafkaClientOptions } from '#node/server/client/kafka-access.ts'
import { SimCluster, type SimClusterOptions } from '#node/server/testing/sim-cluster.ts'

export interface SimulatedPost {
  /** The path after `/topics/`, with its query. */
  readonly url: string
  readonly body: string
  readonly contentType?: string
  readonly user?: string
  readonly clientHost?: string
}

export type PostingCluster = Awaited<ReturnType<typeof startPostingCluster>>

/** The router denies nothing, so every denial is the broker's. */
const UNCHECKED: Authorizer = { allows: () => true, allowsAny: () => true }

export async function startPostingCluster(t: TestContext, options: SimClusterOptions = {}) {
  const nodes = new Map<number, (post: SimulatedPost) => Promise<HttpResponse>>()
  t.mock.method(AdminHttp.prototype, 'serve', (parts: Parameters<AdminHttp['serve']>[0]) => {
    const { env, broker } = parts
    // Posts use none of the parts that are missing here.
    const { context } = new LazyAdminKafkaClient({
      ...parts,
      watching: {},
      tails: smallTailOptions(),
    } as unknown as LazyAdminKafkaClientOptions)
    const route = apiRouter(env.log)
    nodes.set(
      parts.nodeId,
      ({ url, body, contentType = 'application/json', user = 'ANONYMOUS', clientHost = '10.0.0.1' }) => {
        const [path = '', query = ''] = `${API_PATH}/topics/${url}`.split('?')
        const caller = {
          requester: { principal: { type: 'User', name: user }, clientHost, listener: HTTP_LISTENER, via: 'http' },
          authorizer: UNCHECKED,
          visit: { holds: true, who: { by: 'password', ways: [] } },
          quotas: { env, quotas: broker.quotas },
        } as unknown as Caller
        const headers = { 'content-type': contentType }
        return route({ method: 'POST', path, query, headers, body, remoteHost: clientHost }, context, caller)
      },
    )
  })
  const cluster = await SimCluster.start(options)
  const client = cluster.client()
  return {
    cluster,
    client,
    /** The caller must advance the time. */
    async post(nodeId: number, post: SimulatedPost): Promise<EventPostReply> {
      const { status, body } = await nodes.get(nodeId)!(post)
      return { status, text: body as string, ...(JSON.parse(body as string) as object) }
    },
    /** The records of partition 0. */
    async read(topic: string): Promise<{ readonly offset: number; readonly value: string }[]> {
      const place = { topic, partition: 0 }
      const [end] = await cluster.settle(findOffsets(client, [{ ...place, at: 'end' }]), 30_000)
      const consumer = new Consumer(client, {})
      consumer.assign([{ ...place, from: 'beginning' }])
      const records = []
      while ((records.at(-1)?.offset ?? -1) + 1 < end!.offset)
        records.push(...(await cluster.settle(consumer.poll(100))))
      consumer.close()
      return records.map(({ offset, value }) => ({ offset, value: Buffer.from(value!).toString() }))
    },
  }
}
