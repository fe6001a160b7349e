// Which cluster a node belongs to, as it says in its first message. A name may lead to the address that a node had before, where another
// cluster's may be by now: with the same node ids, and with the same secret where both were set up alike.
//
// A nonce begins with it, as an acceptor's ends with its offer to encrypt. The proofs cover nonces, and to builds that know of no mark it
// is a nonce like any other. Nodes that belong to no cluster yet say nothing.

import { hmacSha256 } from '../../security/mac.ts'

const HEAD = new TextEncoder().encode('from')
const MARK_BYTES = 8
const HEAD_AND_MARK_BYTES = HEAD.length + MARK_BYTES

/** `clusterId` undefined: the nonce as it is. */
export function marked(nonce: Uint8Array, clusterId: string | undefined): Uint8Array {
  if (clusterId === undefined) return nonce
  const said = nonce.slice()
  said.set(HEAD)
  said.set(hmacSha256(HEAD, [new TextEncoder().encode(clusterId)]).subarray(0, MARK_BYTES), HEAD.length)
  return said
}

/** The nonce of a node that does not say which cluster it belongs to. */
export function unmarked(nonce: Uint8Array): Uint8Array {
  return nonce.slice().fill(0, 0, HEAD_AND_MARK_BYTES)
}

/** Whether these are the nonces of two nodes that belong to different clusters. */
export function areOfTwoClusters(mine: Uint8Array, theirs: Uint8Array): boolean {
  return isMarked(mine) && isMarked(theirs) && !startsAlike(mine, theirs, HEAD_AND_MARK_BYTES)
}

export const isMarked = (nonce: Uint8Array): boolean => startsAlike(nonce, HEAD, HEAD.length)

function startsAlike(a: Uint8Array, b: Uint8Array, bytes: number): boolean {
  return Buffer.compare(a.subarray(0, bytes), b.subarray(0, bytes)) === 0
}
