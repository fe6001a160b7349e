// The encoding of a receipt. It names the record's lock, so any node can take the acknowledgement. The holder is a
// random id that owns the lock in place of a member id. A receipt is opaque to callers, and ACLs are checked at each
// use.
//
// URL-safe base64 of: u8 version, topic id (16 bytes), i32 partition, i64 offset, i32 leader epoch, holder (16 bytes).

import type { Random } from '#foundation/env/env.ts'

export interface Receipt {
  readonly topicId: string
  readonly partition: number
  readonly offset: number
  readonly leaderEpoch: number
  readonly holder: string
}

const VERSION = 1
const RECEIPT_BYTES = 49
/**
 * With this prefix, a holder is longer than any Kafka client's member id, so a receipt can't name such a client's
 * locks.
 */
const HOLDER_PREFIX = 'http:'

export function newHolder(random: Pick<Random, 'bytes'>): string {
  return HOLDER_PREFIX + Buffer.from(random.bytes(16)).toString('hex')
}

export function encodeReceipt({ topicId, partition, offset, leaderEpoch, holder }: Receipt): string {
  const bytes = Buffer.alloc(RECEIPT_BYTES)
  bytes.writeUInt8(VERSION, 0)
  bytes.write(topicId, 1, 'base64url')
  bytes.writeInt32BE(partition, 17)
  bytes.writeBigInt64BE(BigInt(offset), 21)
  bytes.writeInt32BE(leaderEpoch, 29)
  bytes.write(holder.slice(HOLDER_PREFIX.length), 33, 'hex')
  return bytes.toString('base64url')
}

export function decodeReceipt(text: string): Receipt | undefined {
  const bytes = Buffer.from(text, 'base64url')
  if (bytes.length !== RECEIPT_BYTES || bytes[0] !== VERSION || bytes.toString('base64url') !== text) return undefined
  const receipt = {
    topicId: bytes.toString('base64url', 1, 17),
    partition: bytes.readInt32BE(17),
    offset: Number(bytes.readBigInt64BE(21)),
    leaderEpoch: bytes.readInt32BE(29),
    holder: HOLDER_PREFIX + bytes.toString('hex', 33),
  }
  const { partition, offset, leaderEpoch } = receipt
  return [partition, offset, leaderEpoch].every((number) => Number.isSafeInteger(number) && number >= 0)
    ? receipt
    : undefined
}
