// Decides feature level upgrades (`base/format-level.ts`). The level rises only while every member is connected and
// supports the new level, because a disconnected node may return with its old build.

import type { NodeId } from '#foundation/base/brand.ts'
import {
  isLevelInRange,
  FeatureLevel,
  CHRONIK_FEATURE_NAME,
  type FeatureLevelRange,
  formatLevelRange,
} from '#foundation/base/format-level.ts'
import { KAFKA_FEATURES } from '#foundation/base/kafka-features.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { endsInheritedAclReach, strictAclReachRecords } from './acl-reach.ts'
import {
  type CommandContext,
  type CommandResult,
  commandResult,
  defineCommand,
  COMMAND_OK,
  commandError,
  validateOnlyOption,
} from './commands.ts'
import { activeFeatureLevelOf, type MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import { signatureRequiredRecord } from './webhook-commands.ts'

/** Returns what a node reports about its process, or undefined if it is not connected or has not reported yet. */
export type NodeBuildLookup = (
  node: NodeId,
) => { readonly levels: FeatureLevelRange; readonly version: string | null; readonly replicasMax?: number } | undefined

type Nodes = Pick<MetadataImage, 'members' | 'features'>

/**
 * Returns why this level cannot be activated yet and what to do, or undefined if every node is connected and supports
 * it.
 */
export function whyLevelUpgradeBlocked(
  { members }: Nodes,
  level: number,
  buildOf: NodeBuildLookup,
): string | undefined {
  const nodes = [...members.keys()].map((nodeId) => ({ nodeId, build: buildOf(nodeId) }))
  const away = nodes.filter(({ build }) => build === undefined).map(({ nodeId }) => nodeId)
  if (away.length > 0) {
    return (
      'every node must be connected, since a disconnected one may come ' +
      `back with an older version; missing: node ${away.join(', ')}`
    )
  }
  const without = nodes.flatMap(({ nodeId, build }) =>
    build === undefined || isLevelInRange(build.levels, level)
      ? []
      : [`node ${nodeId} runs ${build.version ?? 'a version'} that supports ${formatLevelRange(build.levels)}`],
  )
  return without.length === 0 ? undefined : `${without.join('; ')}: install this version there first`
}

/** Returns the highest level that could be activated now, or the current level if there is none. */
export function highestReachableFeatureLevel(image: Nodes, own: FeatureLevelRange, buildOf: NodeBuildLookup): number {
  const present = activeFeatureLevelOf(image)
  for (let level = own.max; level > present; level--) {
    if (whyLevelUpgradeBlocked(image, level, buildOf) === undefined) return level
  }
  return present
}

/** The upgrade types of Kafka's UpdateFeatures. */
export const UpgradeType = { upgrade: 1, safeDowngrade: 2, unsafeDowngrade: 3 } as const

/** An `upgradeType` that is none of `UpgradeType` is refused. */
const featureUpdate = json.object({ feature: json.string, maxVersionLevel: json.integer, upgradeType: json.integer })
type FeatureUpdate = json.Infer<typeof featureUpdate>

export const featureCommands = {
  /** Applies all updates or none. With INVALID_UPDATE_VERSION, the message names the obstacle. */
  updateFeatures: defineCommand({
    args: json.tuple(json.array(featureUpdate), validateOnlyOption),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [updates, { validateOnly } = {}], context) => {
      const { changes, response } = decideUpdateFeatures(state, updates, context)
      return { changes: validateOnly ? [] : changes, response }
    },
  }),
}

function decideUpdateFeatures(
  state: MetadataImage,
  updates: readonly FeatureUpdate[],
  { buildOf }: CommandContext,
): CommandDecision<MetadataRecord, CommandResult> {
  const present = activeFeatureLevelOf(state)
  let level = present
  for (const update of updates) {
    const refusal = refusalOf(state, update, buildOf)
    if (refusal !== undefined) {
      const { feature, maxVersionLevel } = update
      const text = `${feature} can't be set to ${maxVersionLevel}: ${refusal}.`
      return { changes: [], response: commandError('INVALID_UPDATE_VERSION', text) }
    }
    if (update.feature === CHRONIK_FEATURE_NAME) level = Math.max(level, update.maxVersionLevel)
  }
  if (level === present) return { changes: [], response: COMMAND_OK }
  const marksWebhooks = present < FeatureLevel.SAFE_DEFAULTS && level >= FeatureLevel.SAFE_DEFAULTS
  const marks = marksWebhooks ? [...state.webhooks.keys()].map(signatureRequiredRecord) : []
  const reach = endsInheritedAclReach(state, level) ? strictAclReachRecords(state) : []
  return { changes: [...reach, { type: 'level', level }, ...marks], response: COMMAND_OK }
}

function refusalOf(
  state: Nodes,
  { feature, maxVersionLevel: level, upgradeType }: FeatureUpdate,
  buildOf: NodeBuildLookup,
): string | undefined {
  const isUpgrade = upgradeType === UpgradeType.upgrade
  const fixed = KAFKA_FEATURES.find(({ name }) => name === feature)
  if (fixed !== undefined) return level === fixed.version ? undefined : `it is always ${fixed.version}`
  if (feature !== CHRONIK_FEATURE_NAME) {
    if (state.features.get(feature) === level) return undefined
    return `the only feature that can be set is ${CHRONIK_FEATURE_NAME}, and the controller does not support this feature`
  }
  const present = activeFeatureLevelOf(state)
  if (level === present) return undefined
  if (level < present) {
    return `the cluster is at feature level ${present}, which cannot be lowered because earlier versions cannot read its data`
  }
  if (!isUpgrade) return `the cluster is at feature level ${present}, which is lower`
  return whyLevelUpgradeBlocked(state, level, buildOf)
}
