// Raises the feature level to the highest that all nodes support, without waiting for the automatic upgrade.

import type { AdminErrorCode, AdminResult, FeatureUpgradeResult } from './cluster-admin.ts'
import { CHRONIK_FEATURE_NAME } from '#foundation/base/format-level.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import {
  type NodeBuildLookup,
  whyLevelUpgradeBlocked,
  highestReachableFeatureLevel,
  UpgradeType,
} from '#kafka/controller/levels.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'

export async function upgradeCluster(
  controller: MetadataView,
  buildOf: NodeBuildLookup,
  { dryRun }: { readonly dryRun: boolean },
): Promise<AdminResult<FeatureUpgradeResult>> {
  const { image, knownLevels } = controller
  const before = activeFeatureLevelOf(image)
  const level = highestReachableFeatureLevel(image, knownLevels, buildOf)
  if (level === before) {
    // Report what blocks the upgrade if any node supports a higher level. The blocking node may be this one.
    const known = [...image.brokers.values()].map(({ nodeId }) => buildOf(nodeId)?.levels.max ?? 0)
    const latest = Math.max(knownLevels.max, ...known)
    const obstacle = before < latest && whyLevelUpgradeBlocked(image, before + 1, buildOf)
    return typeof obstacle === 'string'
      ? { ok: false, error: { code: 'UPGRADE_BLOCKED', message: obstacle } }
      : { ok: true, value: { before, level } }
  }
  const update = { feature: CHRONIK_FEATURE_NAME, maxVersionLevel: level, upgradeType: UpgradeType.upgrade }
  const { errorCode, errorMessage } = await controller.updateFeatures([update], { validateOnly: dryRun })
  if (errorCode === ErrorCode.NONE) return { ok: true, value: { before, level } }
  const message = errorMessage ?? `error ${errorCode}`
  return { ok: false, error: { code: codeOf(errorCode), message } }
}

function codeOf(errorCode: ErrorCode): AdminErrorCode {
  switch (errorCode) {
    case ErrorCode.INVALID_UPDATE_VERSION:
    case ErrorCode.UNSUPPORTED_VERSION:
      return 'UPGRADE_BLOCKED'
    case ErrorCode.NOT_CONTROLLER:
      return 'NO_LEADER'
    default:
      return 'TIMED_OUT'
  }
}
