// Reads what earlier runs left in the backup and a new run would otherwise drop unnoticed: group offsets and users'
// credentials. `ChainTail` describes a base's newest objects.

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
 * Returns a warning if continuing the copy with `sealer` drops its credentials or changes their key. Throws
 * ObjectStoreError.
 */
export async function keyChangeWarning(
  earlier: PointInTimeBackupView,
  sealer: SecretSealer | undefined,
): Promise<string | undefined> {
  if (!earlier.hasSecrets) return undefined
  if (sealer === undefined) {
    return "this copy had users' credentials, and lacks them until the backup runs with --key-file again"
  }
  try {
    await earlier.metadata(sealer)
    return undefined
  } catch (error) {
    if (isDamagedBackupError(error)) return `this copy is damaged; start a new one with --new-base: ${error.message}`
    if (!(error instanceof WrongKey)) throw error
    return "--key-file differs from this copy's key: a restore now needs the new key, and the old one for an earlier --at"
  }
}
