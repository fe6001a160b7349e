// Admin client for revocations. Every function throws KafkaError and RequestError. A revocation makes every node refuse
// the credentials that a user was issued up to that time.

import { assert } from '#foundation/base/assert.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { listRevocationsApi, reinstateUserApi, revokeUserApi } from '#foundation/protocol/messages/revocations.ts'
import type { NamedRevocation, RevocationReport } from '#foundation/security/identity/revocation.ts'
import { KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { makeRetrySafe } from './repeated-change.ts'
import { callController } from './topics.ts'

export function listRevocations(cluster: Cluster): Promise<readonly NamedRevocation[]> {
  return callController(cluster, true, async (connection) => {
    const { errorCode, errorMessage, revocations } = await requireSupport(connection).request(
      listRevocationsApi,
      () => ({}),
    )
    throwIfError(errorCode, 'revocations', errorMessage)
    return revocations
  })
}

/**
 * Revokes the user as of now, and deletes the user's password and delegation tokens. With `notBeforeMs`, it instead
 * copies an earlier revocation with that time, and deletes nothing.
 */
export const revokeUser = (cluster: Cluster, user: string, notBeforeMs = -1): Promise<RevocationReport> =>
  revoke(cluster, { user, notBeforeMs, refusesUnknown: false })

/** Like `revokeUser`, but fails with RESOURCE_NOT_FOUND if the name may be mistyped. */
export const revokeKnownUser = (cluster: Cluster, user: string): Promise<RevocationReport> =>
  revoke(cluster, { user, notBeforeMs: -1, refusesUnknown: true })

function revoke(
  cluster: Cluster,
  request: { readonly user: string; readonly notBeforeMs: number; readonly refusesUnknown: boolean },
): Promise<RevocationReport> {
  return callController(cluster, true, async (connection) => {
    const { errorCode, errorMessage, report } = await requireSupport(connection).request(revokeUserApi, () => request)
    throwIfError(errorCode, `user ${request.user}`, errorMessage)
    assert(report !== null, 'a revocation that succeeded has no report')
    return { ...report, warnings: [...report.warnings], otherNames: [...report.otherNames] }
  })
}

/** Removes the user's revocation. */
export function reinstateUser(cluster: Cluster, user: string): Promise<void> {
  const change = async (connection: BrokerConnection): Promise<void> => {
    const { errorCode, errorMessage } = await requireSupport(connection).request(reinstateUserApi, () => ({ user }))
    throwIfError(errorCode, `user ${user}`, errorMessage)
  }
  return callController(cluster, true, makeRetrySafe('RESOURCE_NOT_FOUND', change))
}

function requireSupport(connection: BrokerConnection): BrokerConnection {
  if (connection.isChronik) return connection
  const problem = 'only Chronik supports them, and this is another kind of Kafka cluster'
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, 'revocations', problem)
}
