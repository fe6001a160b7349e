// Raises the feature level automatically once all nodes have supported a higher one for a delay, during which any node
// can still be downgraded. Each node tracks that time itself, across restarts (`storage/directory/level-age.ts`). The
// controller raises the level.

import type { NodeId } from '#foundation/base/brand.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Clock, Host, Logger, Timer, Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { isDiskError } from '#log/storage/files.ts'
import type { Store } from '#log/storage/store.ts'
import { extendsDenyAcls } from './acl-reach.ts'
import type { MetadataView } from './metadata/metadata-view.ts'
import { highestReachableFeatureLevel, UpgradeType } from './levels.ts'
import { activeFeatureLevelOf } from './metadata/metadata-image.ts'

interface Build {
  readonly levels: FeatureLevelRange
  readonly version: string | null
  /** Since when, on this node's monotonic clock, that node has supported `levels.max` or a higher level. */
  readonly knownSinceMs: number
}

export interface FeatureLevelUpgraderOptions {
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

const CHECK_INTERVAL_MS = 1_000
const WAITS_FOR_OPERATOR =
  'the feature level is not raised automatically, because Deny ACLs would then deny more; ' +
  'see docs/operations/acls.md#the-reach-of-acls, and run "chronik cluster upgrade"'

export class FeatureLevelUpgrader {
  readonly #options: FeatureLevelUpgraderOptions
  #timer: Timer | undefined
  #raising = false
  #hasWarnedOfDenies = false
  #closed = false

  /** Polls until `close`. */
  constructor(options: FeatureLevelUpgraderOptions) {
    this.#options = options
    this.#checkUpgrade()
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  #checkUpgrade(): void {
    const { env, controller, nodeId, buildOf } = this.#options
    this.#timer = env.timers.after(CHECK_INTERVAL_MS, () => this.#checkUpgrade())
    // The reach is stored, so that replacing the nodes does not change who has access.
    controller.storeAclReach()
    const { image, knownLevels } = controller
    if (activeFeatureLevelOf(image) >= knownLevels.max) return
    void this.#keepAge()
    const next = highestReachableFeatureLevel(image, knownLevels, buildOf)
    if (next === activeFeatureLevelOf(image) || controller.controllerId !== nodeId) return
    const delayMs = controller.brokerConfigs()['chronik.upgrade.delay.ms']
    const nowMs = env.clock.monotonicMs()
    const isDue = [...image.members.keys()].every(
      (member) => nowMs - (buildOf(member)?.knownSinceMs ?? nowMs) >= delayMs,
    )
    if (delayMs < 0 || !isDue) return
    // Only an operator may take access away. The level below still comes, because it lets the operator set the reach.
    const level = extendsDenyAcls(image, controller.aclReach, next) ? FeatureLevel.SAFE_DEFAULTS - 1 : next
    if (level > activeFeatureLevelOf(image)) return void this.#raise(level)
    if (!this.#hasWarnedOfDenies) env.log.warn(WAITS_FOR_OPERATOR, { level: next })
    this.#hasWarnedOfDenies = true
  }

  async #keepAge(): Promise<void> {
    try {
      await this.#options.store.levelAge.persistIfDue()
    } catch (error) {
      // If the disk is full, the next check retries. Other errors are fatal, because a write is not retried after a
      // failed fsync (law R4 in docs/laws.md).
      if (this.#closed || isDiskError(error, 'ENOSPC')) return
      this.#options.env.host.fatal('the age of the feature level could not be persisted', error)
    }
  }

  async #raise(level: number): Promise<void> {
    if (this.#raising) return
    this.#raising = true
    const { env, controller } = this.#options
    const upgrade = { feature: CHRONIK_FEATURE_NAME, maxVersionLevel: level }
    const { errorCode, errorMessage } = await controller.updateFeatures([
      { ...upgrade, upgradeType: UpgradeType.upgrade },
    ])
    this.#raising = false
    // Only log the failure. The next periodic check retries.
    if (errorCode !== ErrorCode.NONE) {
      env.log.warn('the feature level could not be raised', { level, reason: errorMessage })
    }
  }
}
