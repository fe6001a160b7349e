// The reach of a cluster's ACLs: what they deny beyond the resources and principals that they name. Versions differ in
// it, and all nodes must enforce the same one, so the metadata records it (decision 0190).
//
// It is stored as a feature, because every released version keeps an unknown feature in its snapshots and backups.
//
// It concerns the copies of a topic, such as its dead letters or its scheduled records, and groups of users.

import { CHRONIK_FEATURE_NAME, FeatureLevel } from '../format-level.ts'

/** The config that changes the reach, and the feature that stores it. */
export const ACL_REACH = 'chronik.acl.reach'

/**
 * From the narrowest to the widest:
 * - `direct`: an ACL covers only what it names, as in Kafka and up to version 0.5.0.
 * - `copies`: a denial also covers the copies of a topic or subject (`security/copied-topics.ts`).
 * - `strict`: a group's Deny also covers credentials that leave the group out (`security/hidden-groups.ts`).
 */
export const ACL_REACHES = ['direct', 'copies', 'strict'] as const
export type AclReach = (typeof ACL_REACHES)[number]

/**
 * The stored values. `byLevel` is what version 0.6.0 does: `copies` below `STRICT_REACH_LEVEL`, and `strict` from it
 * on. Only metadata that has not been migrated, as in a backup, still depends on it.
 */
export const ACL_REACH_CODES = { direct: 1, copies: 2, strict: 3, byLevel: 4 } as const

/** From this feature level on, a cluster without a stored reach is strict. */
export const STRICT_REACH_LEVEL = FeatureLevel.REVOCATIONS

type Features = ReadonlyMap<string, number>

/** Undefined if the reach depends on the feature level. */
export const storedAclReachOf = (features: Features): AclReach | undefined =>
  ACL_REACHES.find((reach) => ACL_REACH_CODES[reach] === features.get(ACL_REACH))

export function aclReachOf(features: Features): AclReach {
  const stored = storedAclReachOf(features)
  if (stored !== undefined) return stored
  if ((features.get(CHRONIK_FEATURE_NAME) ?? FeatureLevel.FIRST) >= STRICT_REACH_LEVEL) return 'strict'
  return features.has(ACL_REACH) ? 'copies' : 'direct'
}

/** Whether a request for broker configs sets the reach. That needs Alter on the cluster, like any change of ACLs. */
export const setsAclReach = (configs: readonly { readonly name: string; readonly value: string | null }[]): boolean =>
  configs.some(({ name, value }) => name === ACL_REACH && value !== null)

const commandFor = (reach: AclReach): string => `"chronik cluster config set ${ACL_REACH}=${reach}"`
const MANUAL = 'docs/operations/acls.md#the-reach-of-acls'

/** The reach with a warning. Undefined if it is strict. */
export function aclReachStatus(
  reach: AclReach,
  level: number,
): { readonly reach: Exclude<AclReach, 'strict'>; readonly warning: string } | undefined {
  return reach === 'strict' ? undefined : { reach, warning: aclReachWarning(reach, level) }
}

function aclReachWarning(reach: Exclude<AclReach, 'strict'>, level: number): string {
  const copies = reach === 'direct' ? "a topic's Deny does not cover its dead-letter and schedule topics, and " : ''
  const remedy =
    level < FeatureLevel.SAFE_DEFAULTS
      ? `Finalizing the upgrade makes it strict, unless ${ACL_REACH} is set; ` +
        'if that extends a Deny, only "chronik cluster upgrade" finalizes it'
      : `To change that, run ${commandFor('strict')}`
  return `The reach of the ACLs is ${reach}: ${copies}a group's Deny does not cover credentials without that group. ${remedy} (${MANUAL}).`
}

/** Says what happens to ACLs that are copied from a cluster with another reach. */
export function aclReachDifference({ source, target }: Readonly<Record<'source' | 'target', AclReach>>): string {
  const effect = ACL_REACHES.indexOf(target) < ACL_REACHES.indexOf(source) ? 'allow' : 'deny'
  return (
    `the reach of the ACLs is ${source} in the source and ${target} in this cluster, so they may ${effect} more here; ` +
    `for the same access, run ${commandFor(source)} (${MANUAL})`
  )
}
