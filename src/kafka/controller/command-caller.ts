// Keeps a command from taking effect after its caller was revoked or deleted (law R8.13 in docs/laws.md).
//
// Only the node that received a request can tell whether its credential still holds, and only the controller knows the
// order of decisions. So the node checks the credential and sends along the state of the account that it checked it
// against. The controller decides only while its own state of that account is the same (decision 0215).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { namesOfPerson, providerListenersOf } from '#foundation/security/identity/provider-listeners.ts'
import { type CommandArgsOf, type CommandName, COMMANDS, type CommandResultOf } from './command-table.ts'
import { type CommandResult, commandError, type DecisionGuard } from './commands.ts'
import type { MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataView } from './metadata/metadata-view.ts'

/** The client for which a node runs a command. */
export interface CommandCaller {
  readonly principal: Principal
  /** Whether its credential is valid according to the metadata that this node has applied by now. */
  holds(): boolean
}

/** What ends a user's sessions if it changes. It is sent to other nodes, and reveals no secret. */
export const accountStamp = json.object({
  user: json.string,
  /** The times of the revocations of each name that may be this person, or null. */
  revokedMs: json.array(json.object({ name: json.string, notBeforeMs: json.nullable(json.number) })),
  hasPassword: json.boolean,
  /** The ids of the user's delegation tokens, if the caller has authenticated with one of them. */
  tokens: json.array(json.string),
})
export type AccountStamp = json.Infer<typeof accountStamp>

/** Without `stamp`, the command is a node's own. */
export type StampedCommandRunner = <Name extends CommandName>(
  name: Name,
  args: CommandArgsOf<Name>,
  stamp?: AccountStamp,
) => Promise<CommandResultOf<Name>>

type Accounts = Pick<MetadataImage, 'revocations' | 'users' | 'delegationTokens'>

const CALLER_ENDED = commandError(
  'CLUSTER_AUTHORIZATION_FAILED',
  "The caller's credential was revoked or deleted before the change was made.",
)
/** Each further attempt needs another change of the caller's account. */
const ATTEMPTS_MAX = 5

/** Runs on the controller. It sees the uncommitted changes too. */
export const guardOfStamp =
  ({ user, revokedMs, hasPassword, tokens }: AccountStamp): DecisionGuard =>
  ({ revocations, users, delegationTokens }) => {
    const isIntact =
      revokedMs.every(({ name, notBeforeMs }) => (revocations.get(name)?.notBeforeMs ?? notBeforeMs) === notBeforeMs) &&
      (!hasPassword || users.has(user)) &&
      tokens.every((id) => delegationTokens.has(id))
    return isIntact ? undefined : CALLER_ENDED
  }

/** Runs on the node that has received the request. */
export async function runOnBehalfOf<Name extends CommandName>(
  caller: CommandCaller,
  node: { readonly metadata: Pick<MetadataView, 'image' | 'brokerConfigLayers'>; readonly run: StampedCommandRunner },
  name: Name,
  args: CommandArgsOf<Name>,
): Promise<CommandResultOf<Name>> {
  const { metadata, run } = node
  const { principal } = caller
  if (principal.type !== 'User') return run(name, args)
  const listeners = providerListenersOf(metadata.brokerConfigLayers().staticBroker)
  const { certain, possible } = namesOfPerson(listeners, principal.name)
  for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
    const stamp = stampOf(metadata.image, principal, [...certain, ...possible])
    if (!caller.holds() && !mayHaveNewPassword(stamp, principal)) break
    const result = await run(name, args, stamp)
    // The change of the account may have spared this credential. A result waits until this node has applied it.
    if (!isRefusedAsWhole(result)) return result
  }
  return COMMANDS[name].refuse(CALLER_ENDED, args)
}

function stampOf(
  accounts: Accounts,
  { name: user, isByToken }: Principal,
  otherNames: readonly string[],
): AccountStamp {
  const { revocations, users, delegationTokens } = accounts
  const tokens = isByToken ? [...delegationTokens.values()].filter(({ owner }) => owner.name === user) : []
  return {
    user,
    revokedMs: [user, ...otherNames].map((name) => ({ name, notBeforeMs: revocations.get(name)?.notBeforeMs ?? null })),
    hasPassword: users.has(user),
    tokens: tokens.map(({ id }) => id),
  }
}

/**
 * A client that replaces its own password goes on to use its connection, for example to set the second SCRAM mechanism.
 * It may do so until the connection is closed, unless its user has a revocation.
 */
const mayHaveNewPassword = ({ hasPassword, revokedMs }: AccountStamp, { isByToken }: Principal): boolean =>
  hasPassword && isByToken !== true && revokedMs.every(({ notBeforeMs }) => notBeforeMs === null)

function isRefusedAsWhole(result: CommandResult | readonly CommandResult[]): boolean {
  const results = [result].flat()
  return results.length > 0 && results.every(({ errorCode }) => errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED)
}
