// The value of the topic config `chronik.restored.from`, by which a resumed restore recognizes its topics and repeats
// its choices: `ID[ compacted=…][ cut=ID]`. The first id is the topic's in the backup, and nodes read only that.
// `compacted` says which superseded records are left out. `cut` names the cut that the first run used.

export interface CompactionChoice {
  /** At least this many of each partition's newest bytes are restored without compaction. */
  readonly tailBytes: number
  /**
   * Whether tombstones are left out that the old cluster had served for `delete.retention.ms`. 'read' limits that to
   * those that every restored group has passed.
   */
  readonly expiresTombstones: boolean | 'read'
}

/** How to repeat a topic's compaction, and check the result. */
export interface CompactionMark extends CompactionChoice {
  /** The id of the backup copy, which is one full backup with its later changes. */
  readonly copy: string
  /** The point in time of the backup copy that was scanned. */
  readonly atMs: number
  /** A checksum of the kept offsets. */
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
