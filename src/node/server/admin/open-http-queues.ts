// Assembles the service with which HTTP callers receive from share groups. It is loaded on first use.

import { HttpQueues, type HttpQueuesOptions } from '#node/admin/queues/http-queues.ts'
import { HTTP_RECEIVER_CLIENT_ID } from '#foundation/protocol/share-state-port.ts'
import { NodeClient, type NodeClientOptions } from '../client/node-client.ts'

export function openHttpQueues(
  options: NodeClientOptions & Pick<HttpQueuesOptions, 'controller' | 'share' | 'memory'>,
): HttpQueues {
  const { controller, share, memory } = options
  const client = new NodeClient(options)
  const cluster = client.open(HTTP_RECEIVER_CLIENT_ID)
  return new HttpQueues({
    cluster,
    controller,
    share,
    // The RPCs that lock and acknowledge records at their leaders.
    leaders: share.receipts,
    memory,
    addressOf: (nodeId) => client.addressOf(nodeId),
  })
}
