// Controller commands that revoke and reinstate users, and end console sessions (decision 0159).
//
// A revocation also deletes the user's password and delegation tokens.

import { json } from '#foundation/protocol/json.ts'
import { ACL_NAME_LENGTH_MAX, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { partiesOfToken } from '#foundation/security/identity/delegation-token.ts'
import { ANONYMOUS } from '#foundation/security/identity/principal.ts'
import { isLoggedOut, type Logouts } from '#foundation/security/identity/revocation.ts'
import {
  COMMAND_OK,
  COMMAND_RESULT_FIELDS,
  type CommandContext,
  commandError,
  type CommandResult,
  commandResult,
  defineCommand,
  type MetadataDecision,
} from './commands.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { tokenDeletionRecords } from './token-commands.ts'

/** A revocation never expires, because a certificate may be valid for decades. */
export const REVOCATIONS_MAX = 10_000
export const LOGOUTS_OF_USER_MAX = 20
export const USERS_WITH_LOGOUTS_MAX = 10_000
/** A node whose clock is behind still accepts a session that has expired at the controller. */
const LOGOUT_KEPT_AFTER_EXPIRY_MS = 3_600_000
/** Keeps a logout's batch small. Each logout adds at most one entry, so expired ones still disappear. */
const PRUNED_PER_LOGOUT_MAX = 100

/** With `notBeforeMs`, it copies an earlier revocation. The user's password and tokens are then newer, so they stay. */
const revokeArgs = json.object({ user: json.string, by: json.string, notBeforeMs: json.optional(json.number) })
const revokeResult = json.object({
  ...COMMAND_RESULT_FIELDS,
  /** Null on an error. */
  revoked: json.nullable(
    json.object({ notBeforeMs: json.number, hadPassword: json.boolean, delegationTokens: json.integer }),
  ),
})
const logoutArgs = json.object({ owner: json.string, id: json.string, expiresMs: json.number })

export const revocationCommands = {
  revokeUser: defineCommand({
    args: json.tuple(revokeArgs),
    result: revokeResult,
    refuse: (error) => ({ ...error, revoked: null }),
    decide: decideRevokeUser,
    waitsForAllNodes: () => true,
  }),
  reinstateUser: defineCommand({
    args: json.tuple(json.string),
    result: commandResult,
    refuse: (error) => error,
    decide: ({ revocations }, [user]) =>
      revocations.has(user)
        ? { changes: [{ type: 'revocation', user, revocation: null }], response: COMMAND_OK }
        : { changes: [], response: commandError('RESOURCE_NOT_FOUND', `User ${user} is not revoked.`) },
    waitsForAllNodes: () => true,
  }),
  endSession: defineCommand({
    args: json.tuple(logoutArgs),
    result: commandResult,
    refuse: (error) => error,
    decide: decideEndSession,
    waitsForAllNodes: () => true,
  }),
}

function decideRevokeUser(
  state: MetadataState,
  [{ user, by, notBeforeMs: copiedMs }]: readonly [json.Infer<typeof revokeArgs>],
  { nowMs }: CommandContext,
): MetadataDecision<json.Infer<typeof revokeResult>> {
  const refusal = revocationRefusal(state, user)
  if (refusal !== undefined) return { changes: [], response: { ...refusal, revoked: null } }
  const before = state.revocations.get(user)
  // A controller whose clock is behind must not make credentials valid again.
  const notBeforeMs = Math.max(Math.ceil(Math.min(nowMs, copiedMs ?? nowMs)), before?.notBeforeMs ?? 0)
  const record: MetadataRecord = { type: 'revocation', user, revocation: { notBeforeMs, by } }
  if (copiedMs !== undefined) {
    const revoked = { notBeforeMs, hadPassword: false, delegationTokens: 0 }
    return { changes: before?.notBeforeMs === notBeforeMs ? [] : [record], response: { ...COMMAND_OK, revoked } }
  }
  // Also delete the tokens that the user requested or may renew, because the user can read their secrets.
  const tokens = [...state.delegationTokens.values()].filter((token) =>
    partiesOfToken(token).some(({ name }) => name === user),
  )
  const hadPassword = state.users.has(user)
  const changes: MetadataRecord[] = [
    record,
    ...(hadPassword ? [{ type: 'user', name: user, credentials: [] } satisfies MetadataRecord] : []),
    ...tokenDeletionRecords(tokens),
  ]
  return {
    changes,
    response: { ...COMMAND_OK, revoked: { notBeforeMs, hadPassword, delegationTokens: tokens.length } },
  }
}

function revocationRefusal({ revocations }: MetadataState, user: string): CommandResult | undefined {
  if (user === '' || user.length > ACL_NAME_LENGTH_MAX) {
    return commandError('INVALID_REQUEST', `A user name has 1 to ${ACL_NAME_LENGTH_MAX} characters.`)
  }
  if (user === ACL_WILDCARD || user === ANONYMOUS.name) {
    return commandError('INVALID_REQUEST', `${user} is not one user; to keep such clients out, add a Deny ACL.`)
  }
  if (revocations.has(user) || revocations.size < REVOCATIONS_MAX) return undefined
  const advice = 'Remove one whose credentials have expired with "chronik user reinstate".'
  return commandError(
    'POLICY_VIOLATION',
    `The cluster has reached its limit of ${REVOCATIONS_MAX} revocations. ${advice}`,
  )
}

function decideEndSession(
  state: MetadataState,
  [{ owner, ...session }]: readonly [json.Infer<typeof logoutArgs>],
  { nowMs }: CommandContext,
): MetadataDecision<CommandResult> {
  const before = state.logouts.get(owner)
  if (isLoggedOut(before, session)) return { changes: [], response: COMMAND_OK }
  const isNeeded = ({ expiresMs }: { readonly expiresMs: number }): boolean =>
    nowMs < expiresMs + LOGOUT_KEPT_AFTER_EXPIRY_MS
  const pruned = [...state.logouts]
    .filter(([other, { sessions }]) => other !== owner && !sessions.some(isNeeded))
    .slice(0, PRUNED_PER_LOGOUT_MAX)
    .map(([other]): MetadataRecord => ({ type: 'logouts', owner: other, logouts: null }))
  if (before === undefined && state.logouts.size - pruned.length >= USERS_WITH_LOGOUTS_MAX) {
    const text = `The cluster already holds the logouts of ${USERS_WITH_LOGOUTS_MAX} users.`
    return { changes: [], response: commandError('POLICY_VIOLATION', text) }
  }
  const sessions = [...(before?.sessions.filter(isNeeded) ?? []), session].toSorted((a, b) => a.expiresMs - b.expiresMs)
  // Forgetting a session would make it valid again, so end all of the user's sessions that are as old.
  const dropped = sessions.length > LOGOUTS_OF_USER_MAX ? sessions.shift() : undefined
  const logouts = { sessions, endedThroughMs: dropped?.expiresMs ?? before?.endedThroughMs ?? 0 } satisfies Logouts
  return { changes: [...pruned, { type: 'logouts', owner, logouts }], response: COMMAND_OK }
}
