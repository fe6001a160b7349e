// Decides AlterUserScramCredentials (KIP-554). Follows Kafka's ScramControlManager, except that one request may set
// both mechanisms for a user.

import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { type DelegationToken, isSamePrincipal } from '#foundation/security/identity/delegation-token.ts'
import {
  SCRAM_ITERATIONS,
  SCRAM_MECHANISMS,
  type ScramCredential,
  type ScramMechanism,
  scramMechanismOf,
} from '#foundation/security/sasl/scram-credential.ts'
import {
  type CommandContext,
  type CommandResult,
  defineCommand,
  COMMAND_OK,
  commandError,
  COMMAND_RESULT_FIELDS,
} from './commands.ts'
import type { UserImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import { tokenDeletionRecords } from './token-commands.ts'
import { credentialRecordFields } from './records/user.ts'

const SEED_BYTES = 32

/** The maximum length of a user name or salt, which keeps user records small. */
const LENGTH_MAX = 1000

/** A credential with its bytes in base64. */
const credentialJson = json.object({
  iterations: json.integer,
  salt: json.string,
  storedKey: json.string,
  serverKey: json.string,
})
type CredentialText = json.Infer<typeof credentialJson>

const userChange = json.object({
  user: json.string,
  /** The protocol's mechanism number. Unknown numbers get UNSUPPORTED_SASL_MECHANISM. */
  mechanism: json.integer,
  /** Null deletes the credential. */
  credential: json.nullable(credentialJson),
})
export type ScramCredentialChange = json.Infer<typeof userChange>

export const userCommands = {
  /**
   * Applies each user's changes atomically and returns one result per user. With `firstOnly`, does nothing if the
   * cluster has ever had users.
   */
  alterUsers: defineCommand({
    args: json.tuple(json.array(userChange), json.optional(json.object({ firstOnly: json.optional(json.boolean) }))),
    result: json.array(json.object({ ...COMMAND_RESULT_FIELDS, user: json.string })),
    refuse: (error, [changes]) => usersOf(changes).map((user) => ({ ...error, user })),
    decide: (state, [changes, { firstOnly } = {}], context) =>
      firstOnly && hasHadUsers(state)
        ? { changes: [], response: usersOf(changes).map((user) => ({ ...COMMAND_OK, user })) }
        : decideAlterUsers(state, changes, context),
  }),
}

const usersOf = (changes: readonly ScramCredentialChange[]): string[] => [...new Set(changes.map(({ user }) => user))]

/**
 * Whether the cluster has ever had a user. `decoySeed`, the seed of the fake credentials for unknown users, shows this,
 * because it is written with the first user and never removed.
 */
export const hasHadUsers = ({ decoySeed }: Pick<MetadataState, 'decoySeed'>): boolean => decoySeed !== undefined

function decideAlterUsers(
  state: MetadataState,
  changes: readonly ScramCredentialChange[],
  { broker, randomBytes }: CommandContext,
): CommandDecision<MetadataRecord, (CommandResult & { readonly user: string })[]> {
  const usersMax = broker['chronik.users.max']
  const records: MetadataRecord[] = []
  let count = state.users.size
  const decideOne = (user: string): CommandResult => {
    const before = state.users.get(user)
    const after = altered(
      before,
      changes.filter((change) => change.user === user),
    )
    if ('errorCode' in after) return after
    if (before === undefined && ++count > usersMax) {
      const text = `The cluster has reached its limit of ${usersMax} users (chronik.users.max).`
      return commandError('POLICY_VIOLATION', text)
    }
    records.push({ type: 'user', name: user, credentials: credentialRecordFields(after) })
    if (after.size === 0) records.push(...tokenDeletionRecords(tokensOf(state, user)))
    return COMMAND_OK
  }
  const response = usersOf(changes).map((user) => ({ ...decideOne(user), user }))
  const isFirst = records.length > 0 && state.decoySeed === undefined
  return { changes: isFirst ? [{ type: 'decoySeed', seed: randomBytes(SEED_BYTES) }, ...records] : records, response }
}

/** Returns the user's delegation tokens. They are deleted with the user, who could otherwise still authenticate. */
const tokensOf = (state: MetadataState, user: string): DelegationToken[] =>
  [...state.delegationTokens.values()].filter(({ owner }) => isSamePrincipal(owner, { type: 'User', name: user }))

export function encodeCredentialText(credential: ScramCredential): CredentialText {
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64')
  const { iterations, salt, storedKey, serverKey } = credential
  return { iterations, salt: base64(salt), storedKey: base64(storedKey), serverKey: base64(serverKey) }
}

/** Returns the user's credentials after all changes, or the error that rejects them all. */
function altered(before: UserImage | undefined, changes: readonly ScramCredentialChange[]): UserImage | CommandResult {
  const after = new Map(before)
  const changed = new Set<ScramMechanism>()
  for (const { user, mechanism: number, credential } of changes) {
    if (user === '') return commandError('UNACCEPTABLE_CREDENTIAL', 'A user must have a name.')
    const mechanism = scramMechanismOf(number)
    if (mechanism === undefined) {
      return commandError('UNSUPPORTED_SASL_MECHANISM', `There is no SCRAM mechanism ${number}.`)
    }
    if (changed.has(mechanism)) {
      return commandError('DUPLICATE_RESOURCE', `The request changes ${mechanism} of this user twice.`)
    }
    changed.add(mechanism)
    if (credential === null) {
      if (after.delete(mechanism)) continue
      return commandError('RESOURCE_NOT_FOUND', `This user has no ${mechanism} credential.`)
    }
    const { iterations } = credential
    const bytes = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'base64'))
    const salt = bytes(credential.salt)
    const problem = unacceptable(user, { iterations, salt })
    if (problem !== undefined) return commandError('UNACCEPTABLE_CREDENTIAL', problem)
    const [storedKey, serverKey] = [bytes(credential.storedKey), bytes(credential.serverKey)]
    const { keyBytes } = SCRAM_MECHANISMS[mechanism]
    if (storedKey.length !== keyBytes || serverKey.length !== keyBytes) {
      return commandError('UNACCEPTABLE_CREDENTIAL', `${mechanism} keys must have ${keyBytes} bytes.`)
    }
    after.set(mechanism, { iterations, salt, storedKey, serverKey })
  }
  return after
}

function unacceptable(
  user: string,
  { iterations, salt }: Pick<ScramCredential, 'iterations' | 'salt'>,
): string | undefined {
  const { min, max } = SCRAM_ITERATIONS
  if (iterations < min || iterations > max) {
    return `${iterations} iterations: give ${min} to ${max}.`
  }
  if (salt.length === 0 || salt.length > LENGTH_MAX) {
    return `The salt has ${salt.length} bytes: give 1 to ${LENGTH_MAX}.`
  }
  return user.length > LENGTH_MAX ? `A name has at most ${LENGTH_MAX} characters.` : undefined
}
