// The level of formats rises by itself: once all nodes have known a later one for a while, in which each of them could still go back to
// the build before. Each node counts for itself, restarts apart (`storage/directory/level-age.ts`); the controller raises.

import type { NodeId } from '../base/brand.ts'
import { LEVEL_FEATURE, type LevelRange } from '../base/format-level.ts'
import type { Clock, Host, Logger, Timer, Timers } from '../env/env.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import { isDiskError } from '../storage/files.ts'
import type { Store } from '../storage/store.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import { nextLevel, UpgradeType } from './levels.ts'
import { levelOf } from './metadata/metadata-image.ts'

interface Build {
  readonly levels: LevelRange
  readonly version: string | null
  /** By the monotonic clock of this node: since when the builds there have known the latest of these levels, or later. */
  readonly knownSinceMs: number
}

export interface LevelRiseOptions {
  readonly env: {
    readonly clock: Clock
    readonly timers: Timers
    readonly log: Logger
    readonly host: Pick<Host, 'fatal'>
  }
  readonly nodeId: NodeId
  readonly store: Pick<Store, 'levelAge'>
  readonly controller: MetadataView
  readonly buildOf: (node: NodeId) => Build | undefined
}

const LOOK_MS = 1_000

export class LevelRise {
  readonly #options: LevelRiseOptions
  #timer: Timer | undefined
  #raising = false
  #closed = false

  /** Looks until `close`. */
  constructor(options: LevelRiseOptions) {
    this.#options = options
    this.#look()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #look(): void {
    const { env, controller, nodeId, buildOf } = this.#options
    this.#timer = env.timers.after(LOOK_MS, () => this.#look())
    const { image, knownLevels } = controller
    if (levelOf(image) >= knownLevels.max) return
    void this.#keepAge()
    const next = nextLevel(image, knownLevels, buildOf)
    if (next === levelOf(image) || controller.controllerId !== nodeId) return
    const delayMs = controller.brokerConfigs()['chronik.upgrade.delay.ms']
    const nowMs = env.clock.monotonicMs()
    const isDue = [...image.members.keys()].every(
      (member) => nowMs - (buildOf(member)?.knownSinceMs ?? nowMs) >= delayMs,
    )
    if (delayMs >= 0 && isDue) void this.#raise(next)
  }

  async #keepAge(): Promise<void> {
    try {
      await this.#options.store.levelAge.keep()
    } catch (error) {
      // The next look tries again where the disk is full. Law R4: what a failed sync has covered is not written again.
      if (this.#closed || isDiskError(error, 'ENOSPC')) return
      this.#options.env.host.fatal('the age of the feature level could not be persisted', error)
    }
  }

  async #raise(level: number): Promise<void> {
    if (this.#raising) return
    this.#raising = true
    const { env, controller } = this.#options
    const upgrade = { feature: LEVEL_FEATURE, maxVersionLevel: level }
    const { errorCode, errorMessage } = await controller.updateFeatures([
      { ...upgrade, upgradeType: UpgradeType.upgrade },
    ])
    this.#raising = false
    // It is tried again with the next look.
    if (errorCode !== ErrorCode.NONE) {
      env.log.warn('the feature level could not be raised', { level, reason: errorMessage })
    }
  }
}
