// A partition's log as readers see it: from its start on, wherever the records are. What this node's disk let go of is read from the object
// store, up to where the disk goes on.

import { asOffset, type Offset } from '../base/brand.ts'
import type { RemoteLog } from '../replicated-log/remote-log.ts'
import type { ReplicatedLog } from '../replicated-log/replicated-log.ts'
import { type ReadRequest, StoreError, type StoredBytes } from '../storage/store.ts'

export interface WholeLog {
  readonly log: Pick<ReplicatedLog, 'localStart' | 'read'>
  /** Undefined: all there is is on this disk. */
  readonly older: RemoteLog | undefined
}

type SeekableLog = Pick<ReplicatedLog, 'id' | 'logStart' | 'seekTimestamp'>

/** As ReplicatedLog.read; fails with ObjectStoreError, too. It may take long below the local start. */
export async function readAnywhere({ log, older }: WholeLog, request: ReadRequest): Promise<StoredBytes> {
  try {
    return await log.read(request)
  } catch (error) {
    if (!isElsewhere(error) || older === undefined) throw error
  }
  return readOlder({ log, older }, request)
}

/** What the log said `not-local` to: perhaps only a moment ago it was here. */
export async function readOlder(
  { log, older }: WholeLog & { readonly older: RemoteLog },
  request: ReadRequest,
): Promise<StoredBytes> {
  const below = asOffset(Math.min(request.below, Math.max(log.localStart, request.from + 1)))
  try {
    return await older.read({ ...request, below })
  } catch (error) {
    // The log says where it begins. That the object store does not have it says nothing about that.
    if (!(error instanceof StoreError) || error.code !== 'offset-out-of-range') throw error
    throw new StoreError('not-local', error.message)
  }
}

export function isElsewhere(error: unknown): boolean {
  return error instanceof StoreError && error.code === 'not-local'
}

/**
 * As ReplicatedLog.seekTimestamp. What leaves the disk while it is looked through is looked for once more. Fails where part of the log
 * can't be looked through: what comes first there is not known.
 */
export async function seekAnywhere(
  { log, older }: WholeLog & { readonly log: SeekableLog },
  timestampMs: number,
  below: Offset,
): Promise<Offset | undefined> {
  for (;;) {
    const { localStart } = log
    if (localStart > log.logStart) {
      const end = older?.state?.end.offset ?? 0
      if (older === undefined || end < localStart) {
        throw new StoreError(
          'not-local',
          `the records of ${log.id} below the local log start offset ${localStart} cannot be located`,
        )
      }
      const border = asOffset(Math.min(below, localStart))
      const before = await older.seekTimestamp(timestampMs, border)
      if (before !== undefined) return before
    }
    const found = await log.seekTimestamp(timestampMs, below)
    if (log.localStart === localStart) return found
  }
}
