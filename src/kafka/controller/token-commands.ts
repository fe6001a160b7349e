// Controller commands that create, renew and expire delegation tokens, following Kafka's DelegationTokenControlManager.

import { LONG_MAX } from '#foundation/base/config/definition.ts'
import { json } from '#foundation/protocol/json.ts'
import {
  isTokenOwnerOrRenewer,
  partiesOfToken,
  type DelegationToken,
} from '#foundation/security/identity/delegation-token.ts'
import type { Principal } from '#foundation/security/identity/principal.ts'
import { isCredentialRevoked } from '#foundation/security/identity/revocation.ts'
import {
  type CommandContext,
  commandResult,
  type MetadataDecision,
  defineCommand,
  COMMAND_OK,
  commandError,
  COMMAND_RESULT_FIELDS,
} from './commands.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'

const principal: json.Type<Principal> = json.object({ type: json.string, name: json.string })
const PARTIES = { owner: principal, requester: principal, renewers: json.array(principal) }

/** A `lifetimeMs` of 0 or less asks for the maximum. */
const createToken = json.object({ ...PARTIES, lifetimeMs: json.number })
type CreateToken = json.Infer<typeof createToken>

const changeToken = json.object({
  id: json.string,
  by: principal,
  change: json.oneOf('renew', 'expire'),
  /** Relative to now. If negative, `renew` uses the default period, and `expire` takes effect immediately. */
  afterMs: json.number,
})
export type RenewOrExpireTokenArgs = json.Infer<typeof changeToken>

const delegationToken: json.Type<DelegationToken> = json.object({
  ...PARTIES,
  id: json.string,
  // Kafka's issue, expiry and maximum timestamps.
  madeMs: json.number,
  expiresMs: json.number,
  endsMs: json.number,
})

/** `token` is the token after the change; null on an error. */
const tokenResult = json.object({ ...COMMAND_RESULT_FIELDS, token: json.nullable(delegationToken) })
type TokenDecision = MetadataDecision<json.Infer<typeof tokenResult>>

const LENGTH_MAX = 1000
const RENEWERS_MAX = 100
/** Limited because every node holds every token in memory, and any authenticated user can create tokens. */
const RENEWERS_LENGTH_MAX = 4000
/**
 * Revoking a user makes the cluster refuse all credentials issued to that user so far. A request that a user sent just
 * before being revoked may arrive afterwards, and must not leave a token behind.
 */
const PAUSE_AFTER_REVOCATION_MS = 60_000

const refused = (...why: Parameters<typeof commandError>): TokenDecision => ({
  changes: [],
  response: { ...commandError(...why), token: null },
})

const kept = (token: DelegationToken): TokenDecision => {
  const { id, ...fields } = token
  return { changes: [{ type: 'delegationToken', id, token: fields }], response: { ...COMMAND_OK, token } }
}

export const tokenDeletionRecords = (tokens: Iterable<DelegationToken>): MetadataRecord[] =>
  Array.from(tokens, ({ id }) => ({ type: 'delegationToken', id, token: null }))

export const tokenCommands = {
  createToken: defineCommand({
    args: json.tuple(createToken),
    result: tokenResult,
    refuse: (error) => ({ ...error, token: null }),
    decide: decideCreateToken,
  }),
  changeToken: defineCommand({
    args: json.tuple(changeToken),
    result: tokenResult,
    refuse: (error) => ({ ...error, token: null }),
    decide: decideChangeToken,
  }),
  dropExpiredTokens: defineCommand({
    args: json.tuple(),
    result: commandResult,
    refuse: (error) => error,
    decide: ({ delegationTokens }, _args, { nowMs }) => {
      const expired = [...delegationTokens.values()].filter(({ expiresMs }) => expiresMs <= nowMs)
      return { changes: tokenDeletionRecords(expired), response: COMMAND_OK }
    },
  }),
}

function decideCreateToken(
  state: MetadataState,
  [{ owner, requester, renewers, lifetimeMs }]: readonly [CreateToken],
  { broker: configs, bounds, newId, nowMs }: CommandContext,
): TokenDecision {
  const principals = partiesOfToken({ owner, requester, renewers })
  if (!principals.every(isUser)) {
    return refused('INVALID_PRINCIPAL_TYPE', 'The owner and the renewers of a token must be User principals.')
  }
  const revoked = principals.find(({ name }) =>
    isCredentialRevoked(state.revocations, name, nowMs - PAUSE_AFTER_REVOCATION_MS),
  )
  if (revoked !== undefined) {
    return refused('DELEGATION_TOKEN_REQUEST_NOT_ALLOWED', `User ${revoked.name} was revoked less than a minute ago.`)
  }
  if (renewers.length > RENEWERS_MAX) {
    return refused('INVALID_REQUEST', `A token may have at most ${RENEWERS_MAX} renewers.`)
  }
  if (renewers.reduce((sum, { name }) => sum + name.length, 0) > RENEWERS_LENGTH_MAX) {
    const text = `The names of the renewers of a token may have at most ${RENEWERS_LENGTH_MAX} characters in total.`
    return refused('INVALID_REQUEST', text)
  }
  const max = configs['chronik.delegation.tokens.max']
  if (state.delegationTokens.size >= max) {
    bounds.refused('a delegation token', 'chronik.delegation.tokens.max', max)
    return refused('POLICY_VIOLATION', `The cluster has reached its limit of ${max} delegation tokens.`)
  }
  const longestMs = configs['delegation.token.max.lifetime.ms']
  const ageMs = lifetimeMs > 0 ? Math.min(lifetimeMs, longestMs) : longestMs
  const endsMs = Math.min(nowMs + ageMs, LONG_MAX)
  const expiresMs = Math.min(endsMs, nowMs + configs['delegation.token.expiry.time.ms'])
  const id = newId()
  return kept({ id, owner, requester, renewers, madeMs: nowMs, expiresMs, endsMs })
}

function decideChangeToken(
  state: MetadataState,
  [{ id, by, ...asked }]: readonly [RenewOrExpireTokenArgs],
  { broker, nowMs }: CommandContext,
): TokenDecision {
  const token = state.delegationTokens.get(id)
  if (token === undefined) return refused('DELEGATION_TOKEN_NOT_FOUND', 'There is no such token.')
  const isDeletion = asked.change === 'expire' && asked.afterMs < 0
  if (token.expiresMs <= nowMs && !isDeletion) return refused('DELEGATION_TOKEN_EXPIRED', 'The token has expired.')
  if (!isTokenOwnerOrRenewer(token, by)) {
    return refused('DELEGATION_TOKEN_OWNER_MISMATCH', 'The token belongs to somebody else.')
  }
  if (isDeletion) {
    const ended = { ...token, expiresMs: nowMs }
    return { changes: tokenDeletionRecords([token]), response: { ...COMMAND_OK, token: ended } }
  }
  if (asked.change === 'expire') return kept({ ...token, expiresMs: Math.min(token.endsMs, nowMs + asked.afterMs) })
  const usualMs = broker['delegation.token.expiry.time.ms']
  const forMs = asked.afterMs > 0 ? Math.min(asked.afterMs, usualMs) : usualMs
  return kept({ ...token, expiresMs: Math.min(token.endsMs, nowMs + forMs) })
}

const isUser = ({ type, name }: Principal): boolean => type === 'User' && name !== '' && name.length <= LENGTH_MAX
