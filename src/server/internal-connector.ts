// Kafka connections from a node to itself and to other nodes. They authenticate as a node, without SASL. The local one uses no socket.

import type { Broker } from '../broker/broker.ts'
import type { NodeId } from '../base/brand.ts'
import type { ClusterNode } from '../peers/cluster-node.ts'
import type { Env } from '../env/env.ts'
import { InnerNetwork } from '../env/inner-network.ts'
import type { Connection } from '../env/network.ts'

export interface InternalConnector {
  /** Fails with NetError. Its code is NOT_TAKEN if the other node's build does not support such connections. */
  connect(to: NodeId, timeoutMs: number): Promise<Connection>
}

const HERE = { host: 'this-node', port: 1 }

export async function openInternalConnector(parts: {
  readonly env: Pick<Env, 'timers'>
  readonly nodeId: NodeId
  readonly cluster: ClusterNode
  readonly broker: Broker
}): Promise<InternalConnector> {
  const { env, nodeId, cluster, broker } = parts
  const inner = new InnerNetwork(env.timers)
  await inner.listen(HERE, (connection) => broker.acceptNode(nodeId, connection))
  cluster.setClientHandler((from, connection) => broker.acceptNode(from, connection))
  return { connect: (to, timeoutMs) => (to === nodeId ? inner.connect(HERE) : cluster.connectClient(to, timeoutMs)) }
}
