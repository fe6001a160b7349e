// The value of `chronik.restored.from`, by which a resumed restore recognizes its topics: `ID[ compacted=…][ cut=ID]`.
//
// Nodes read only the id. The restore command of 0.5.0 takes everything before the cut for the id, so this order makes it refuse a
// compacted topic, whose choice of records it could not repeat (law R10).

export interface CompactionChoice {
  /** See `ScanRules`. */
  readonly tailBytes: number
  /**
   * Whether tombstones are left out that the old cluster had served for `delete.retention.ms`. 'read' limits that to those that every
   * restored group has passed.
   */
  readonly expiresTombstones: boolean | 'read'
}

/** How to repeat a topic's compaction, and check the result. */
export interface CompactionMark extends CompactionChoice {
  readonly copy: string
  /** The time of the copy's last chunk. */
  readonly atMs: number
  /** Of the kept offsets. */
  readonly checksum: number
}

export interface RestoredFrom {
  /** The topic's id in the backup, or '' if the topic was not created by a restore. */
  readonly formerId: string
  /** The id of the cut at which the topic is restored, or '' for none. */
  readonly cutId: string
  readonly mark?: CompactionMark
}

const CUT_SEPARATOR = ' cut='
const MARK = / compacted=([^,]+),([^,]+),(\d+),(true|false|read),(\d+)(?= |$)/

export function formatRestoredFrom({ formerId, cutId, mark }: RestoredFrom): string {
  const fields = mark && [mark.copy, mark.atMs, mark.tailBytes, mark.expiresTombstones, mark.checksum]
  return `${formerId}${fields === undefined ? '' : ` compacted=${fields.join()}`}${cutId === '' ? '' : CUT_SEPARATOR}${cutId}`
}

/** An unknown mark stays in `formerId`, so the topic matches no backup. */
export function parseRestoredFrom(text = ''): RestoredFrom {
  const [formerId = '', cutId = ''] = text.replace(MARK, '').split(CUT_SEPARATOR)
  const [, copy, atMs, tailBytes, expires, checksum] = MARK.exec(text) ?? []
  if (copy === undefined) return { formerId, cutId }
  const expiresTombstones = expires === 'read' ? expires : expires === 'true'
  const numbers = { atMs: Number(atMs), tailBytes: Number(tailBytes), checksum: Number(checksum) }
  return { formerId, cutId, mark: { copy, expiresTombstones, ...numbers } }
}
