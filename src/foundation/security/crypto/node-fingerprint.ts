// Identifies a node on both its Kafka listeners and its HTTP port, so that a client can tell whether two addresses lead
// to one cluster.

import { hmacSha256 } from './mac.ts'

const FINGERPRINT_BYTES = 16

/**
 * Includes the directory id, because clusters may share a configured cluster id. It is a hash, because the HTTP port
 * shows it to callers that have not authenticated. Nodes compute it for each other, so it must not change between
 * versions.
 */
export function nodeFingerprint(clusterId: string, directoryId: string): string {
  const hash = hmacSha256(Buffer.from(clusterId), [Buffer.from(directoryId)])
  return Buffer.from(hash.subarray(0, FINGERPRINT_BYTES)).toString('hex')
}

/** Tells clusters apart, in cookie names and stored logins, without revealing the cluster id. */
export const clusterFingerprint = (clusterId: string): string => nodeFingerprint(clusterId, 'cluster').slice(0, 12)
