// Reads what earlier runs left in the backup and a new run would otherwise drop unnoticed: group offsets and users' credentials.

import type { ObjectStore } from '../objects/object-store.ts'
import { type SecretSealer, WrongKey } from '../security/sealed.ts'
import type { OffsetsOfGroup } from './chunk-index.ts'
import { isDamagedBackupError } from './object-footer.ts'
import { PointInTimeBackupView } from './open-backup.ts'

/** Returns the group offsets of the newest complete copy, or none if it is damaged. Throws ObjectStoreError. */
export async function readNewestOffsets(store: ObjectStore, backup: string): Promise<OffsetsOfGroup[]> {
  try {
    const newest = await PointInTimeBackupView.open(store, { backup })
    const groups: OffsetsOfGroup[] = []
    for await (const group of newest?.committedOffsets() ?? []) groups.push(group)
    return groups
  } catch (error) {
    if (isDamagedBackupError(error)) return []
    throw error
  }
}

/** Returns a warning if continuing the copy with `sealer` drops its credentials or changes their key. Throws ObjectStoreError. */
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
