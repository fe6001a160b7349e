// Decides which reach of the ACLs (`base/features/acl-reach.ts`) a node enforces, and when the metadata records one.
//
// With `direct`, a Deny ACL covers only what it names, as in Kafka. With `copies`, it also covers topics that hold
// copies of the records, such as dead letters. With `strict`, a user group's Deny also covers credentials that leave
// the group out. The config value `current` changes nothing.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { type RawConfigValues, resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import {
  ACL_REACH,
  ACL_REACH_CODES,
  type AclReach,
  aclReachOf,
  storedAclReachOf,
} from '#foundation/base/features/acl-reach.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { Permission } from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { activeFeatureLevelOf, type MetadataImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

type Image = Pick<MetadataImage, 'features'>

export const aclReachRecord = (reach: AclReach): MetadataRecord => ({
  type: 'feature',
  name: ACL_REACH,
  level: ACL_REACH_CODES[reach],
})

const configuredReachIn = (texts: RawConfigValues): BrokerConfigs[typeof ACL_REACH] =>
  texts.has(ACL_REACH) ? resolveBrokerConfigs({ staticBroker: texts })[ACL_REACH] : 'current'

/** A node's own configs may make its reach wider than that of the metadata. */
export class NodeAclReach {
  readonly #isStrict: boolean

  constructor(staticConfigs: RawConfigValues) {
    this.#isStrict = configuredReachIn(staticConfigs) === 'strict'
  }

  enforcedIn(image: Image): AclReach {
    return this.#isStrict ? 'strict' : aclReachOf(image.features)
  }

  /** The records that make every node enforce what this one does. */
  missingRecords(image: MetadataImage): MetadataRecord[] {
    const reach = this.enforcedIn(image)
    if (reach === aclReachOf(image.features)) return []
    // An outdated config would narrow the reach again when a tool writes it back.
    const isConfigured = image.brokerConfigs.get('')?.has(ACL_REACH) === true
    const deletion: MetadataRecord = { type: 'brokerConfig', broker: '', name: ACL_REACH, value: null }
    return [aclReachRecord(reach), ...(isConfigured ? [deletion] : [])]
  }
}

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

/** The records that make a cluster strict. */
export const strictAclReachRecords = ({ features }: Image): MetadataRecord[] =>
  (storedAclReachOf(features) ?? 'strict') === 'strict' ? [] : [aclReachRecord('strict')]

/** The records for a validated change of the cluster-wide configs. Deleting the config leaves the reach as it is. */
export function configuredAclReachRecords(wanted: ReadonlyMap<string, string | null>): MetadataRecord[] {
  const reach = configuredReachIn(new Map([[ACL_REACH, wanted.get(ACL_REACH) ?? 'current']]))
  return reach === 'current' ? [] : [aclReachRecord(reach)]
}

/** `texts` are dynamic broker configs with valid values. */
export function dynamicAclReachProblem(
  texts: readonly (readonly [string, string])[],
  { isForOneBroker, staticBroker }: { readonly isForOneBroker: boolean; readonly staticBroker: RawConfigValues },
): string | undefined {
  const wanted = new Map(texts)
  if (!wanted.has(ACL_REACH)) return undefined
  if (isForOneBroker) return `${ACL_REACH} can only be set for the whole cluster`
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
