// Carries the messages of share groups' rate and concurrency limits. Gates send their requests for permits to the
// group's ledger, and the response may name other partitions that the ledger wants to hear from. This node then wakes
// their gates, by RPC if necessary.

import type { Env } from '#foundation/env/env.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import { defineRpc, type RpcRequestOf } from '#log/peers/define-rpc.ts'
import { emptyBody, structBody } from '#log/peers/rpc-bodies.ts'
import { errorName } from '#foundation/protocol/error-codes.ts'
import { array, field, int32, string, uuid } from '#foundation/protocol/schema.ts'
import type { ShareCluster, SharePartitionId } from '../ports.ts'
import type { ShareStateClient } from '../state/state-client.ts'
import { newStateCommand, StateCommandKind } from '../state/state-commands.ts'
import type { PermitGrant, PermitRequest } from './limit-formats.ts'
import { type GatedPartition, LimitGate } from './limit-gate.ts'

/** Asks the leaders of these share partitions to report to their ledger. */
export const WAKE_GATES_RPC = defineRpc({
  name: 'SHARE_QUEUES',
  // Tells this RPC apart from the others that share its name.
  kind: 6,
  request: structBody('WakeGatesRequest', [
    field('groupId', string),
    field('topicId', uuid),
    field('partitions', array(int32)),
  ]),
  response: emptyBody,
})

type WakeRequest = RpcRequestOf<typeof WAKE_GATES_RPC>

export interface LimitGatesOptions {
  readonly env: Pick<Env, 'clock' | 'timers'>
  readonly cluster: Pick<ShareCluster, 'nodeId' | 'calls' | 'leaderOf' | 'topicById'>
  readonly client: Pick<ShareStateClient, 'send'>
  readonly warnings: Pick<QuietLog, 'warn'>
  /** Makes the share partition report, if this node leads it. */
  readonly wake: (id: SharePartitionId) => void
}

const WAKE_TIMEOUT_MS = 1000
const NO_LEDGER_WARNING = 'a share group with a limit gets no records, because its share coordinator grants no permits'

export class LimitGates {
  readonly #options: LimitGatesOptions
  #opened = 0

  constructor(options: LimitGatesOptions) {
    this.#options = options
    WAKE_GATES_RPC.serve(options.cluster.calls, (request) => this.#wakeHere(request))
  }

  open(id: SharePartitionId, leaderEpoch: number, partition: GatedPartition): LimitGate {
    const identity = { partition: id.partition, leaderEpoch, gate: ++this.#opened }
    return new LimitGate({ env: this.#options.env, partition, identity, send: (request) => this.#send(id, request) })
  }

  async #send({ groupId, topicId }: SharePartitionId, permitRequest: PermitRequest): Promise<PermitGrant | undefined> {
    const { cluster, client, warnings } = this.#options
    // The ledger is a part of the group's state in partition 0.
    const command = newStateCommand(StateCommandKind.PERMITS, { groupId, topicId, partition: 0 }, { permitRequest })
    const { errorCode, grant } = await client.send(command)
    if (grant === null) {
      const fields = { group: groupId, topic: cluster.topicById(topicId)?.name ?? topicId, error: errorName(errorCode) }
      if (permitRequest.wanted > 0) warnings.warn(NO_LEDGER_WARNING, fields)
      return undefined
    }
    const byLeader = Map.groupBy(grant.wake, (partition) => cluster.leaderOf({ topicId, partition }))
    // A lost call costs only time, because waiting partitions poll, and the ledger asks silent ones again.
    for (const [node, partitions] of byLeader) {
      const request = { groupId, topicId, partitions }
      if (node === cluster.nodeId || cluster.calls === undefined) this.#wakeHere(request)
      else if (node !== undefined) void WAKE_GATES_RPC.tryCall(cluster.calls, node, request, WAKE_TIMEOUT_MS)
    }
    return grant
  }

  #wakeHere({ groupId, topicId, partitions }: WakeRequest): null {
    for (const partition of partitions) this.#options.wake({ groupId, topicId, partition })
    return null
  }
}
