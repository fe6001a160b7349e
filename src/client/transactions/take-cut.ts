// Asks a cluster for a closed cut of its transactions (law R13).

import { ErrorCode, errorName } from '../../protocol/error-codes.ts'
import { takeCutApi } from '../../protocol/messages/take-cut.ts'
import { type Cut, cutFromWire } from '../../records/cut.ts'
import { ClientError, KafkaError, RequestError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'

/** `unsupported` ends with an upgrade, `denied` with an ACL, and `failed` is transient. `reason` is a clause for users. */
export type CutOutcome =
  | { readonly kind: 'closed'; readonly cut: Cut }
  | { readonly kind: 'unsupported' | 'denied' | 'failed'; readonly reason: string }

/**
 * Makes one attempt. The cut's holds begin after the call, and all of its markers are committed before the call returns. Network and
 * broker errors are outcomes, and are not thrown.
 */
export async function takeCut(cluster: Cluster): Promise<CutOutcome> {
  try {
    const any = await cluster.anyConnection()
    if (any.versionOf(takeCutApi) === undefined) {
      const reason = any.isChronik
        ? 'a node runs a version of Chronik without cuts'
        : 'the cluster is not a Chronik cluster'
      return { kind: 'unsupported', reason }
    }
    // Responses arrive in order, so a cut that waits must not share a connection with other requests.
    const connection = await cluster.connectionTo(any.address, 'cut')
    const { errorCode, errorMessage, cut } = await connection.request(takeCutApi, () => ({}))
    if (errorCode === ErrorCode.NONE && cut !== null) return { kind: 'closed', cut: cutFromWire(cut) }
    if (errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) {
      return { kind: 'denied', reason: 'a cut needs the Describe ACL on the cluster' }
    }
    const kind = errorCode === ErrorCode.UNSUPPORTED_VERSION ? 'unsupported' : 'failed'
    return { kind, reason: errorMessage ?? errorName(errorCode) }
  } catch (error) {
    if (error instanceof ClientError && error.code === 'refused') return { kind: 'denied', reason: error.message }
    if (!(error instanceof RequestError || error instanceof KafkaError || error instanceof ClientError)) throw error
    return { kind: 'failed', reason: error.message }
  }
}
