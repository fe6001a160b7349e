// Asks a cluster for a cut, so that a backup or a cluster link can keep transactions atomic (law R13 in docs/laws.md).
// The coordinators hold back new commit markers while it is taken. It is closed once the commit markers of all earlier
// transactions are committed.

import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { takeCutApi } from '#foundation/protocol/messages/take-cut.ts'
import { type Cut, cutFromWire } from '#foundation/records/cut.ts'
import { ClientError, isRequestFailure } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'

/** `unsupported` needs an upgrade, `denied` needs an ACL, and `failed` is transient. `reason` is a clause for users. */
export type CutOutcome =
  | { readonly kind: 'closed'; readonly cut: Cut }
  | { readonly kind: 'unsupported' | 'denied' | 'failed'; readonly reason: string }

/**
 * Makes one attempt. The coordinators begin to hold back markers after the call starts, and all of the cut's markers
 * are committed before the call returns. Network and broker errors are outcomes, and are not thrown.
 */
export async function takeCut(cluster: Cluster): Promise<CutOutcome> {
  try {
    const any = await cluster.anyConnection()
    if (!any.isChronik) return { kind: 'unsupported', reason: 'the cluster is not a Chronik cluster' }
    // Responses arrive in order, so a cut that waits must not share a connection with other requests.
    const connection = await cluster.connectionTo(any.address, 'cut')
    const { errorCode, errorMessage, cut } = await connection.request(takeCutApi, () => ({}))
    if (errorCode === ErrorCode.NONE && cut !== null) return { kind: 'closed', cut: cutFromWire(cut) }
    if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
      return { kind: 'denied', reason: 'a cut needs the Describe ACL on the cluster' }
    }
    return { kind: 'failed', reason: errorMessage ?? errorName(errorCode) }
  } catch (error) {
    if (error instanceof ClientError && error.code === 'refused') return { kind: 'denied', reason: error.message }
    if (!isRequestFailure(error)) throw error
    return { kind: 'failed', reason: error.message }
  }
}
