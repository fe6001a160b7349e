// Record headers for scheduled delivery. When a schedule is due, the leader appends a copy of it to the target topic.
// It then overwrites the schedule with a tombstone or, if the schedule repeats, with its next occurrence. That record
// carries a receipt: a header that says where the copy is, so that a restore or a failover can tell whether the copy
// has survived too (law R14 in docs/laws.md).

import type { RecordHeader } from './record-cursor.ts'

export interface DeliveryReceipt {
  /** The offset of the schedule, in the tombstone's own partition. */
  readonly scheduleOffset: number
  /** The topic id, partition and offset locate the delivered copy. */
  readonly topicId: string
  readonly partition: number
  readonly offset: number
}

export const RECEIPT_HEADER_NAME = 'chronik-delivered'
export const REDELIVERY_HEADER_NAME = 'chronik-redelivery'

const NAME = Buffer.from(RECEIPT_HEADER_NAME)

export function receiptHeader({ scheduleOffset, topicId, partition, offset }: DeliveryReceipt): RecordHeader {
  return { key: NAME, value: Buffer.from(`${scheduleOffset} ${topicId}/${partition}/${offset}`) }
}

export const isReceiptHeader = ({ key }: RecordHeader): boolean => NAME.equals(key)

/**
 * Marks a schedule that is appended again because its copy is missing. A leader refuses it while an undelivered
 * schedule has the same id, unless the header's value is the offset of that schedule, as text.
 */
export const REDELIVERY_HEADER = { key: Buffer.from(REDELIVERY_HEADER_NAME), value: null }

export const isRedeliveryHeader = ({ key }: RecordHeader): boolean =>
  key.length === REDELIVERY_HEADER.key.length && REDELIVERY_HEADER.key.equals(key)

/** Returns undefined if there is no receipt, as in the tombstone that cancels a schedule. */
export function receiptIn(headers: readonly RecordHeader[]): DeliveryReceipt | undefined {
  const text = Buffer.from(headers.find(isReceiptHeader)?.value ?? []).toString()
  const [, scheduleOffset, topicId, partition, offset] = /^(\d+) (.+)\/(\d+)\/(\d+)$/.exec(text) ?? []
  if (topicId === undefined) return undefined
  return { scheduleOffset: Number(scheduleOffset), topicId, partition: Number(partition), offset: Number(offset) }
}
