// Reads what earlier runs left in the backup and a new run would otherwise drop unnoticed: group offsets and the key
// of the users' credentials. `ChainTail` describes a base's newest objects.

import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { type SecretSealer, WrongKey } from '#foundation/security/crypto/sealed.ts'
import type { ChainTail } from './chain.ts'
import type { OffsetsOfGroup } from '#side-processes/cluster-reader/offsets-of-group.ts'
import { type OffsetsAge, UNKNOWN_OFFSETS_AGE } from './coverage.ts'
import { isDamagedBackupError } from './object-footer.ts'
import { PointInTimeBackupView } from './open-backup.ts'

export interface EarlierOffsets {
  readonly groups: readonly OffsetsOfGroup[]
  readonly age: OffsetsAge
}

/**
 * Returns the latest group offsets of the copy `own`, or of the copy that a restore would use if `own` has none.
 * Returns none if they are damaged. Throws ObjectStoreError.
 */
export async function readEarlierOffsets(
  store: ObjectStore,
  backup: string,
  own: ChainTail | undefined,
): Promise<EarlierOffsets> {
  try {
    const hasOwn = own !== undefined && (own.head.index.latestOffsets ?? own.head.index.offsets) !== null
    const view = hasOwn ? new PointInTimeBackupView(store, own) : await PointInTimeBackupView.open(store, { backup })
    const groups: OffsetsOfGroup[] = []
    for await (const group of view?.withLatestOffsets().committedOffsets() ?? []) groups.push(group)
    return { groups, age: view?.offsetsAge ?? UNKNOWN_OFFSETS_AGE }
  } catch (error) {
    if (isDamagedBackupError(error)) return { groups: [], age: UNKNOWN_OFFSETS_AGE }
    throw error
  }
}

/**
 * Whether the credentials in the newest complete copy were encrypted with another key. A damaged copy proves nothing.
 * Throws ObjectStoreError.
 */
export async function hasAnotherKey(store: ObjectStore, backup: string, sealer: SecretSealer): Promise<boolean> {
  try {
    const newest = await PointInTimeBackupView.open(store, { backup })
    if (newest?.hasSecrets === true) await newest.metadata(sealer)
    return false
  } catch (error) {
    if (error instanceof WrongKey) return true
    if (isDamagedBackupError(error)) return false
    throw error
  }
}
