// Opens Kafka protocol connections from this node to itself (in process) and to other nodes. They are authenticated as
// a node, without SASL.

import type { Broker } from '#kafka/broker/broker.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { ClusterNode } from '#log/peers/cluster-node.ts'
import type { Env } from '#foundation/env/env.ts'
import { InnerNetwork } from '#foundation/env/inner-network.ts'
import type { Connection } from '#foundation/env/network.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'

export interface InternalConnector {
  /** Fails with NetError. */
  connect(to: NodeId, timeoutMs: number): Promise<Connection>
  /** Connects to this node, whose controller commands for that connection are then run on behalf of `caller`. */
  connectFor(caller: CommandCaller): Promise<Connection>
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
  return {
    connect: (to, timeoutMs) => (to === nodeId ? inner.connect(HERE) : cluster.connectClient(to, timeoutMs)),
    async connectFor(caller) {
      const own = new InnerNetwork(env.timers)
      await own.listen(HERE, (connection) => broker.acceptNode(nodeId, connection, caller))
      return own.connect(HERE)
    },
  }
}
