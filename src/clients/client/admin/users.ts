// Admin client for SCRAM users: lists them, sets passwords and removes them (KIP-554).

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { alterUserScramCredentials } from '#foundation/protocol/messages/alter-user-scram-credentials.ts'
import { describeUserScramCredentials } from '#foundation/protocol/messages/describe-user-scram-credentials.ts'
import {
  SALT_BYTES,
  saltPassword,
  saltPasswordForAllMechanisms,
  SCRAM_MECHANISMS,
  type ScramMechanism,
  scramMechanismOf,
  scramSaltFrom,
} from '#foundation/security/sasl/scram-credential.ts'
import { callController } from './topics.ts'
import { ClientError, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { BrokerConnection } from '../connection.ts'
import { makeRetrySafe } from './repeated-change.ts'

export interface ListedUser {
  readonly name: string
  readonly mechanisms: readonly ScramMechanism[]
}

/** Returns the users, sorted by name. Throws KafkaError, RequestError. */
export async function listUsers(cluster: Cluster): Promise<ListedUser[]> {
  return (await listCredentials(cluster)).map(({ name, credentials }) => ({
    name,
    mechanisms: credentials.map(({ mechanism }) => mechanism).toSorted(),
  }))
}

export async function findUser(cluster: Cluster, name: string): Promise<ListedUser | undefined> {
  return (await listUsers(cluster)).find((user) => user.name === name)
}

export interface CredentialInfo {
  readonly mechanism: ScramMechanism
  readonly iterations: number
}

/** Like `listUsers`, with the iteration counts. */
export function listCredentials(
  cluster: Cluster,
): Promise<{ readonly name: string; readonly credentials: readonly CredentialInfo[] }[]> {
  return callController(cluster, true, async (connection) => {
    const answer = await connection.request(describeUserScramCredentials, () => ({ users: null }))
    throwIfError(answer.errorCode, 'list of users', answer.errorMessage)
    const users = answer.results.map(({ user: name, credentialInfos }) => ({
      name,
      credentials: credentialInfos.flatMap(({ mechanism: number, iterations }) => {
        const mechanism = scramMechanismOf(number)
        return mechanism === undefined ? [] : [{ mechanism, iterations }]
      }),
    }))
    return users.toSorted((a, b) => (a.name < b.name ? -1 : 1))
  })
}

/** Creates or updates the user's credentials for every SCRAM mechanism, or `only` one. The password is not sent. */
export async function setPassword(
  cluster: Cluster,
  name: string,
  password: string,
  only?: ScramMechanism,
): Promise<void> {
  const upsertions = saltPasswordForAllMechanisms(password, (bytes) => cluster.env.random.bytes(bytes))
    .filter(({ mechanism }) => mechanism === (only ?? mechanism))
    .map(({ mechanism, ...salted }) => ({ name, mechanism: SCRAM_MECHANISMS[mechanism].number, ...salted }))
  await alter(cluster, name, { upsertions, deletions: [] })
}

/** Sets a password of its own for each mechanism in `set`, and deletes those in `remove`. */
export function alterCredentials(
  cluster: Cluster,
  name: string,
  changes: {
    readonly set: readonly (CredentialInfo & { readonly password: string })[]
    readonly remove: readonly ScramMechanism[]
  },
): Promise<void> {
  const upsertions = changes.set.map(({ mechanism, password, iterations }) => {
    const options = { salt: scramSaltFrom(cluster.env.random.bytes(SALT_BYTES)), iterations }
    const saltedPassword = saltPassword(mechanism, password, options)
    return { name, mechanism: SCRAM_MECHANISMS[mechanism].number, ...options, saltedPassword }
  })
  const deletions = changes.remove.map((mechanism) => ({ name, mechanism: SCRAM_MECHANISMS[mechanism].number }))
  return alter(cluster, name, { upsertions, deletions })
}

/** Throws KafkaError, with `RESOURCE_NOT_FOUND` if there is no such user, or RequestError. */
export async function removeUser(cluster: Cluster, name: string): Promise<void> {
  const user = await findUser(cluster, name)
  if (user === undefined) throw new KafkaError(ErrorCode.RESOURCE_NOT_FOUND, `user ${name}`)
  await removeCredentials(cluster, name, user.mechanisms)
}

/** Deletes a user's passwords for these mechanisms. A user without any no longer exists. */
export async function removeCredentials(
  cluster: Cluster,
  name: string,
  mechanisms: readonly ScramMechanism[],
): Promise<void> {
  await alterCredentials(cluster, name, { set: [], remove: mechanisms })
}

/**
 * Tries a password by authenticating with it, which SCRAM does without sending it. The result is `unknown` if the
 * client's listener does not offer the mechanism.
 */
export function checkPassword(
  cluster: Cluster,
  login: { readonly user: string; readonly password: string; readonly mechanism: ScramMechanism },
): Promise<'matches' | 'differs' | 'unknown'> {
  const options = cluster.connectionOptions
  if (options.login === undefined) return Promise.resolve('unknown')
  return callController(cluster, true, async ({ address }) => {
    try {
      const connection = await BrokerConnection.open(cluster.env, address, { ...options, login })
      connection.close()
      return 'matches'
    } catch (error) {
      if (!(error instanceof ClientError) || error.code !== 'refused') throw error
      return error.message.includes(`user ${login.user}: `) ? 'differs' : 'unknown'
    }
  })
}

type Changes = Parameters<typeof alterUserScramCredentials.request.encode>[0]

/**
 * Sends all changes in one atomic request. Falls back to one request each for Apache Kafka, which allows one change per
 * user.
 */
async function alter(cluster: Cluster, name: string, changes: Changes): Promise<void> {
  try {
    await alterAtOnce(cluster, name, changes)
  } catch (error) {
    if (!(error instanceof KafkaError) || error.error !== 'DUPLICATE_RESOURCE') throw error
    const { deletions, upsertions } = changes
    for (const deletion of deletions) {
      await alterAtOnce(cluster, name, { deletions: [deletion], upsertions: [] })
    }
    for (const upsertion of upsertions) {
      await alterAtOnce(cluster, name, { deletions: [], upsertions: [upsertion] })
    }
  }
}

function alterAtOnce(cluster: Cluster, name: string, changes: Changes): Promise<void> {
  const change = async (connection: BrokerConnection): Promise<void> => {
    const { results } = await connection.request(alterUserScramCredentials, () => changes)
    for (const { errorCode, errorMessage } of results) {
      throwIfError(errorCode, `user ${name}`, errorMessage)
    }
  }
  return callController(cluster, true, makeRetrySafe('RESOURCE_NOT_FOUND', change))
}
