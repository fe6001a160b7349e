// Asks a Chronik node, over the Kafka protocol, where the nodes of its cluster serve HTTP.

import { parseHostPort } from '#foundation/base/hosts.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'

export interface HttpEndpoint {
  /** The address that the node has registered, which may be reachable only from the node's own machine or network. */
  readonly http: NetAddress
  /** The node's advertised address on this client's listener. Undefined if the node lacks that listener. */
  readonly kafka: NetAddress | undefined
  /** What the node's HTTP port reports as its identity. */
  readonly fingerprint: string
}

export interface HttpEndpoints {
  /** The broker that responded. It is a bootstrap server if one is reachable. */
  readonly asked: NetAddress
  /** The nodes that serve HTTP, or the reason why the broker cannot list them. */
  readonly nodes: readonly HttpEndpoint[] | 'not-chronik' | 'older-version'
}

/** Throws RequestError, ClientError or KafkaError. */
export async function describeHttpEndpoints(cluster: Cluster): Promise<HttpEndpoints> {
  const connection = await cluster.anyConnection(true)
  const asked = connection.address
  if (!connection.isChronik) return { asked, nodes: 'not-chronik' }
  const { errorCode, brokers, httpEndpoints } = await connection.request(describeCluster, () => ({
    includeClusterAuthorizedOperations: false,
    includeFencedBrokers: true,
    includeHttpEndpoints: true,
  }))
  throwIfError(errorCode, 'describing the cluster')
  if (httpEndpoints === null) return { asked, nodes: 'older-version' }
  const nodes = httpEndpoints.flatMap(({ brokerId, address, fingerprint }) => {
    const http = parseHostPort(address)
    const broker = brokers.find((broker) => broker.brokerId === brokerId)
    return http === undefined ? [] : { http, kafka: broker && { host: broker.host, port: broker.port }, fingerprint }
  })
  return { asked, nodes }
}
