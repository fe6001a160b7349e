// The RPC that carries a command to the registry's leader.

import { defineRpc } from '#log/peers/define-rpc.ts'
import { jsonBody, jsonBodyFor } from '#log/peers/rpc-bodies.ts'
import { json } from '#foundation/protocol/json.ts'
import { relayedRequester } from '#foundation/security/acls/relayed-requester.ts'
import { REGISTRY_COMMANDS, type RegistryCommand } from './commands/commands.ts'

const { number, object, string } = json

const argsByKind = Object.fromEntries(Object.entries(REGISTRY_COMMANDS).map(([kind, { args }]) => [kind, args]))

const call = object({
  command: json.variants(argsByKind) as json.Type<RegistryCommand>,
  /** The requester, authenticated by the node that forwards. */
  asker: relayedRequester,
  /** How much longer the forwarding node will wait. */
  timeoutMs: number,
})

const replyWith = (result: json.Type) =>
  json.variants({
    /** `appliedTo`: the result reflects the log up to this offset. */
    result: object({ result, appliedTo: number }),
    error: object({ code: number, message: string }),
    /** Nothing was changed, and the caller should retry at the current leader. */
    retry: object({}),
  })

export type RegistryCall = json.Infer<typeof call>
export type RegistryReply = json.Infer<ReturnType<typeof replyWith>>

export const SCHEMA_REGISTRY_RPC = defineRpc({
  name: 'SCHEMA_REGISTRY',
  request: jsonBody(call),
  response: jsonBodyFor(({ command }: RegistryCall) => replyWith(REGISTRY_COMMANDS[command.kind].result)),
})
