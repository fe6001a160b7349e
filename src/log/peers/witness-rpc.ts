// The RPCs by which a node asks the others about a peer that it does not reach (`peer-doubts.ts`). The answer of such a
// witness tells a peer that is down from one that only the caller has lost.

import { json } from '#foundation/protocol/json.ts'
import { defineRpc } from './define-rpc.ts'
import { emptyBody, jsonBody } from './rpc-bodies.ts'

/** Asks a node which of its peers are up. */
export const LIVE_PEERS_RPC = defineRpc({
  name: 'LIVE_PEERS',
  request: emptyBody,
  response: jsonBody(json.array(json.nodeId)),
})

/** Asks which groups `peer` last claimed to lead. The response is null if that list still has `version`. */
export const PEER_CLAIMS_RPC = defineRpc({
  name: 'PEER_CLAIMS',
  request: jsonBody(json.object({ peer: json.nodeId, version: json.nullable(json.string) })),
  response: jsonBody(
    json.nullable(json.object({ version: json.string, claims: json.array(json.tuple(json.logId, json.leaderEpoch)) })),
  ),
})
