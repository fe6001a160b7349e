// Marks handshake nonces with the sender's cluster. A host name may resolve to a node's former address, where a node of
// another cluster may run by now, with the same node id and, if both were set up alike, the same secret.
//
// The mark is at the start of the nonce, just as an acceptor's encryption offer is at its end. The proofs cover the
// nonces, and older builds see an ordinary nonce. A node that belongs to no cluster yet adds no mark.

import { hmacSha256 } from '#foundation/security/crypto/mac.ts'

const HEAD = new TextEncoder().encode('from')
const MARK_BYTES = 8
const HEAD_AND_MARK_BYTES = HEAD.length + MARK_BYTES

export function withClusterMark(nonce: Uint8Array, clusterId: string | undefined): Uint8Array {
  if (clusterId === undefined) return nonce
  const said = nonce.slice()
  said.set(HEAD)
  said.set(hmacSha256(HEAD, [new TextEncoder().encode(clusterId)]).subarray(0, MARK_BYTES), HEAD.length)
  return said
}

export function withoutClusterMark(nonce: Uint8Array): Uint8Array {
  return nonce.slice().fill(0, 0, HEAD_AND_MARK_BYTES)
}

/** Whether these are the nonces of two nodes that belong to different clusters. */
export function haveDifferentClusterMarks(mine: Uint8Array, theirs: Uint8Array): boolean {
  return hasClusterMark(mine) && hasClusterMark(theirs) && !startsAlike(mine, theirs, HEAD_AND_MARK_BYTES)
}

export const hasClusterMark = (nonce: Uint8Array): boolean => startsAlike(nonce, HEAD, HEAD.length)

function startsAlike(a: Uint8Array, b: Uint8Array, bytes: number): boolean {
  return Buffer.compare(a.subarray(0, bytes), b.subarray(0, bytes)) === 0
}
