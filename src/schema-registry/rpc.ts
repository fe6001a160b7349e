// The RPC that carries a command to the registry's leader: JSON in both directions. From `Level.SCHEMA_REGISTRY`.

import type { Requester } from '../security/authorizer.ts'
import type { RegistryCommand } from './commands/commands.ts'

export interface RegistryCall {
  readonly command: RegistryCommand
  /** Authenticated by the node that forwards. */
  /** This field name is sent between nodes. */
  readonly asker: Requester
  /** How much longer that node waits. */
  readonly timeoutMs: number
}

export type RegistryReply =
  /** `appliedTo`: the result reflects the log up to this offset. */
  | { readonly kind: 'result'; readonly result: unknown; readonly appliedTo: number }
  | { readonly kind: 'error'; readonly code: number; readonly message: string }
  /** Nothing was changed; ask the leader again. */
  | { readonly kind: 'retry' }

export function encodeRegistryRpc(message: RegistryCall | RegistryReply): Uint8Array {
  return Buffer.from(JSON.stringify(message))
}

export function decodeRegistryRpc<Message extends RegistryCall | RegistryReply>(bytes: Uint8Array): Message {
  return JSON.parse(new TextDecoder().decode(bytes)) as Message
}
