// Decides which reach of the ACLs (`base/features/acl-reach.ts`) a node enforces, and when the metadata records one.
//
// With `direct`, a Deny ACL covers only what it names, as in Kafka. With `copies`, it also covers topics that hold
// copies of the records, such as dead letters. With `strict`, a user group's Deny also covers credentials that leave
// the group out. The config value `current` changes nothing, and the stored value `byLevel` lets the feature level
// choose between `copies` and `strict`.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import {
  ACL_REACH,
  ACL_REACH_CODES,
  type AclReach,
  aclReachOf,
  alwaysCoversCopies,
  storedAclReachOf,
  STRICT_REACH_LEVEL,
} from '#foundation/base/features/acl-reach.ts'
import { CHRONIK_FEATURE_NAME, FeatureLevel } from '#foundation/base/format-level.ts'
import { type RetryEnv, RetryLoop } from '#foundation/env/retry.ts'
import { Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { NodeBuildLookup } from './levels.ts'
import { activeFeatureLevelOf, type MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

type Image = Pick<MetadataImage, 'members' | 'features'>

export const aclReachRecord = (reach: keyof typeof ACL_REACH_CODES): MetadataRecord => ({
  type: 'feature',
  name: ACL_REACH,
  level: ACL_REACH_CODES[reach],
})

const configuredReachIn = (texts: RawConfigValues): BrokerConfigs[typeof ACL_REACH] =>
  texts.has(ACL_REACH) ? resolveBrokerConfigs({ staticBroker: texts })[ACL_REACH] : 'current'

/**
 * A node may know of a wider reach than the metadata does: from its own configs, or because version 0.6.0 ran in the
 * cluster.
 */
export class NodeAclReach {
  readonly #isStrict: boolean
  readonly #buildOf: NodeBuildLookup
  #hasCoveredCopies: boolean

  constructor(staticConfigs: RawConfigValues, hasCoveredCopies: boolean, buildOf: NodeBuildLookup) {
    this.#isStrict = configuredReachIn(staticConfigs) === 'strict'
    this.#hasCoveredCopies = hasCoveredCopies
    this.#buildOf = buildOf
  }

  enforcedIn(image: Image): AclReach {
    if (this.#isStrict) return 'strict'
    const reach = aclReachOf(image.features)
    if (reach !== 'direct' || image.features.has(ACL_REACH)) return reach
    // A node whose own disk lacks the evidence learns it from its peers. So does the controller before it finalizes
    // the upgrade, because that needs the build of every node.
    for (const member of image.members.keys()) {
      const build = this.#buildOf(member)
      if (build === undefined) continue
      this.#hasCoveredCopies ||= build.hasCoveredCopies === true || alwaysCoversCopies(build.levels.max)
    }
    return this.#hasCoveredCopies ? 'copies' : reach
  }

  /** The records that make every node enforce what this one does. */
  missingRecords(image: MetadataImage): MetadataRecord[] {
    const reach = this.enforcedIn(image)
    if (reach === aclReachOf(image.features)) return []
    // A controller of 0.6.0 may still finalize the upgrade, and its nodes are strict from then on.
    if (reach === 'copies') return [aclReachRecord('byLevel')]
    // An outdated config would narrow the reach again when a tool writes it back.
    const isConfigured = image.brokerConfigs.get('')?.has(ACL_REACH) === true
    const deletion: MetadataRecord = { type: 'brokerConfig', broker: '', name: ACL_REACH, value: null }
    return [aclReachRecord(reach), ...(isConfigured ? [deletion] : [])]
  }
}

const BUILDS_WAIT_MS_MAX = 10_000
const BUILDS_POLL_MS = 20

/**
 * Before a node serves clients with the `direct` reach, it waits for the builds of its connected peers, which may show
 * a wider one. The wait is limited, because a sick peer must not keep the node from starting.
 */
export async function waitForAclReachEvidence(
  env: RetryEnv,
  metadata: { readonly image: Image; readonly aclReach: AclReach },
  peers: { isUp(node: NodeId): boolean; readonly buildOf: NodeBuildLookup },
): Promise<void> {
  const isUnheard = (node: NodeId): boolean => peers.isUp(node) && peers.buildOf(node) === undefined
  const loop = new RetryLoop(env, { delay: BUILDS_POLL_MS, attemptsMax: BUILDS_WAIT_MS_MAX / BUILDS_POLL_MS })
  do {
    const { features, members } = metadata.image
    if (metadata.aclReach !== 'direct' || features.has(ACL_REACH) || ![...members.keys()].some(isUnheard)) return
  } while (await loop.again())
}

/** Whether raising the feature level to `level` makes the ACLs strict, unless their reach is stored first. */
export const wouldWidenAclReach = (image: Image, reach: AclReach, level: number): boolean =>
  reach !== 'strict' && activeFeatureLevelOf(image) < STRICT_REACH_LEVEL && level >= STRICT_REACH_LEVEL

/**
 * Whether raising the feature level to `level` replaces a reach that the cluster has only kept from an earlier version.
 * A reach that somebody chose is in the cluster's configs too.
 */
export function endsInheritedAclReach(image: Image & Pick<MetadataImage, 'brokerConfigs'>, level: number): boolean {
  if (level < FeatureLevel.SAFE_DEFAULTS || activeFeatureLevelOf(image) >= FeatureLevel.SAFE_DEFAULTS) return false
  return !narrows(image.brokerConfigs.get('') ?? new Map<string, string>())
}

/** Whether raising the feature level to `level` extends an existing Deny, so that a user may lose access. */
export function extendsDenyAcls(image: MetadataImage, reach: AclReach, level: number): boolean {
  if (reach === 'strict' || !endsInheritedAclReach(image, level)) return false
  const { accessRules } = image
  if (accessRules.groupsWithDeny.size > 0) return true
  const topicDenies = { ...MATCH_ALL_ACL_FILTER, resourceType: AclResource.topic, permission: Permission.deny }
  return reach === 'direct' && Iterator.from(accessRules.matching(topicDenies)).some(() => true)
}

/** The records that make a cluster strict at a feature level of at least `STRICT_REACH_LEVEL`. */
export const strictAclReachRecords = ({ features }: Image): MetadataRecord[] =>
  (storedAclReachOf(features) ?? 'strict') === 'strict' ? [] : [aclReachRecord('strict')]

/** The records for a validated change of the cluster-wide configs. Deleting the config leaves the reach as it is. */
export function configuredAclReachRecords(wanted: ReadonlyMap<string, string | null>): MetadataRecord[] {
  const reach = configuredReachIn(new Map([[ACL_REACH, wanted.get(ACL_REACH) ?? 'current']]))
  return reach === 'current' ? [] : [aclReachRecord(reach)]
}

/** `texts` are dynamic broker configs with valid values. */
export function dynamicAclReachProblem(
  image: Image,
  texts: readonly (readonly [string, string])[],
  { isForOneBroker, staticBroker }: { readonly isForOneBroker: boolean; readonly staticBroker: RawConfigValues },
): string | undefined {
  const wanted = new Map(texts)
  if (!wanted.has(ACL_REACH)) return undefined
  if (isForOneBroker) return `${ACL_REACH} can only be set for the whole cluster`
  if (activeFeatureLevelOf(image) < FeatureLevel.ACL_REACH) {
    return `${ACL_REACH} needs ${CHRONIK_FEATURE_NAME} ${FeatureLevel.ACL_REACH}: run "chronik cluster upgrade"`
  }
  if (!narrows(wanted) || configuredReachIn(staticBroker) !== 'strict') return undefined
  return `${ACL_REACH} is strict in the controller's own configuration; remove it from every node first`
}

/**
 * A file that is copied to a node of another cluster must not open that cluster's topics. `texts` have valid values.
 */
export function staticAclReachProblem(texts: RawConfigValues): string | undefined {
  if (!narrows(texts)) return undefined
  return `config ${ACL_REACH}: a node's configuration can only make it strict; narrow it with "chronik cluster config set"`
}

const narrows = (texts: RawConfigValues): boolean => !['current', 'strict'].includes(configuredReachIn(texts))
