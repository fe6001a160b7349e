// Opens a data directory: takes its lock, reads or creates its identity, runs recovery, and starts the store. A
// directory below the oldest running feature level is migrated on the way (decision 0247).

import { isDiskError } from './files.ts'
import { openOrFormatDataDirectory } from './directory/format.ts'
import { writeIdentity } from './directory/identity.ts'
import { LatestLevelSupportTimer } from './directory/level-age.ts'
import { STORE_DEFAULTS, type StoreEnv, type StoreOptions } from './options.ts'
import { recoverDataDirectory, type RecoveryResult } from './recovery/recovery.ts'
import { ReplacedDirectories } from './directory/replaced-directories.ts'
import { LocalStore } from './local-store.ts'
import { measureDiskSpace } from './directory/space.ts'
import { JournalDamageError, StoreError, type Store } from './store.ts'
import { declareStoreMetrics } from './storage-metrics.ts'
import { resetDamagedDirectory, hasDataLossMarker } from './recovery/data-loss-marker.ts'
import { DiskError } from '#foundation/env/disk.ts'

/** A store whose files can be scrubbed. */
export type DiskStore = Store & Pick<LocalStore, 'scrubTarget'>

export type OpenStoreOptions = Pick<StoreOptions, 'directory'> & Partial<StoreOptions>

/**
 * Resolves once everything that was durable has been recovered. Damaged segments don't prevent opening (see
 * `StoredLog.damage`). Throws:
 * - StoreError `corrupt` if the journal, checkpoint or identity is unusable (unless `onJournalDamage` allows a reset)
 *   or of a newer version.
 * - StoreError `storage-full` if not even a checkpoint can be written.
 * - DiskError `LOCKED` if another process has the directory.
 */
export async function openStore(env: StoreEnv, flags: OpenStoreOptions): Promise<DiskStore> {
  const options: StoreOptions = { ...STORE_DEFAULTS, ...flags }
  const { directory } = options
  // The directory is private because it holds client data and user credentials.
  await env.disk.makeDirectory(directory, { isPrivate: true })
  const lock = await takeLock(env, directory)
  try {
    const found = await openOrFormatDataDirectory(env, directory, options.levels)
    // A directory that the operator created keeps its mode, and earlier versions left its folders open.
    for (const folder of [`${directory}/journal`, `${directory}/logs`]) {
      if (await env.disk.closeToOthers(folder)) continue
      env.log.warn('every user of this machine can read this folder, and the node cannot change its mode', { folder })
    }
    const replacedDirectories = await ReplacedDirectories.open(env.disk, directory)
    const beganMs = env.clock.monotonicMs()
    const recovered = await recoverOrReset(env, options, found.level)
    const recoveryMs = env.clock.monotonicMs() - beganMs
    // Raise the level only after recovery, which removes what builds of the old level may have left wrong. After a
    // crash before this write, the next start repeats that.
    const identity = { ...found, level: Math.max(found.level, options.levels.min) }
    if (identity.level > found.level) {
      await writeIdentity(env.disk, directory, identity)
      env.log.info('the data directory was migrated', { event: 'node', from: found.level, level: identity.level })
    }
    const space = await measureDiskSpace(env.disk, options)
    const suspect = await hasDataLossMarker(env, directory)
    const levelAge = await LatestLevelSupportTimer.open({
      env,
      directory,
      level: options.levels.max,
      generation: recovered.generation,
      previous: recovered.previous,
    })
    const opened = { identity, replacedDirectories, recovered, levelAge, suspect, space, lock }
    const store = new LocalStore(env, options, opened)
    if (options.metrics !== undefined) declareStoreMetrics(options.metrics, store, recoveryMs)
    return store
  } catch (error) {
    await lock.release()
    if (isDiskError(error, 'ENOSPC')) throw new StoreError('storage-full', `not enough disk space to open ${directory}`)
    throw error
  }
}

/**
 * Runs recovery. If the journal is damaged and `onJournalDamage` allows it, starts over with an empty directory that is
 * marked as having possibly lost data (law R5 in docs/laws.md).
 */
async function recoverOrReset(env: StoreEnv, options: StoreOptions, level: number): Promise<RecoveryResult> {
  const { directory, onJournalDamage } = options
  await hasDataLossMarker(env, directory)
  try {
    return await recoverDataDirectory(env, options, level)
  } catch (error) {
    if (!(error instanceof JournalDamageError) || onJournalDamage === undefined) throw error
    const refusal = onJournalDamage(error)
    if (refusal !== undefined) throw new StoreError('corrupt', `${error.message}: ${refusal}`)
    await resetDamagedDirectory(env, directory, error.message)
    return recoverDataDirectory(env, options, level)
  }
}

async function takeLock(env: StoreEnv, directory: string): Promise<{ release(): Promise<void> }> {
  try {
    return await env.disk.lock(`${directory}/lock`)
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'LOCKED') throw error
    throw new DiskError(
      'LOCKED',
      error.operation,
      error.path,
      `${error.message}: the data directory ${directory} is in use by another process`,
    )
  }
}
