// Copies ACLs from a cluster link's source to its destination (decision 0053). The link records the ACLs that it
// creates in its state topic, to tell them from an operator's.
//
// A *restriction* adds a Deny or removes an Allow, and a *grant* does the opposite. If a restriction can't be applied,
// the grants that overlap it are held back. A promoted topic serves clients in the destination, so the link makes no
// change that could affect it.
//
// A *refusal* says why the copied topics would be unprotected. It blocks a promotion and the start of a link. With
// `endsOnRefusal`, the link then ends before it copies any topic. With `namesPending`, a dry run reports the missing
// ACLs as problems, because no real run will follow.

import type { LinkProblem, LinkProblemSeverity } from '#foundation/base/features/link-report.ts'
import { toAclCreation, toAclRequestFilter, readAcls } from '#clients/client/admin/acls.ts'
import { describeOneBroker } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { createAcls } from '#foundation/protocol/messages/create-acls.ts'
import { deleteAcls } from '#foundation/protocol/messages/delete-acls.ts'
import { aclSetItem as keyOf, type StoredSet } from '#side-processes/restore/stored-set.ts'
import {
  type AclBinding,
  aclLengthProblem,
  PatternType,
  Permission,
  aclBindingProblem,
  formatAclBinding,
  ACL_WILDCARD,
} from '#foundation/security/acls/acl-binding.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { INACTIVE_HOST_PREFIX, isSubnetAcl, subnetProblem } from '#foundation/security/acls/subnet-acls.ts'
import { isUserGroupAcl } from '#foundation/security/acls/user-group-acls.ts'
import { LinkError } from '../link-types.ts'
import { exposedBy } from './acl-exposure.ts'
import { aclConcernsTopics, aclCovers, aclsOverlap, isAclOnOneTopic, isAclOnTopics } from './acl-patterns.ts'
import { isPlaceholderAcl, mayAllowEveryone, planPlaceholderAcls } from './acl-placeholders.ts'
import { changeInBatches, type ChangeBatchSender } from './batch-changes.ts'
import { judgeLeftoverAllows } from './fail-back.ts'
import { allowsEveryone, findAllowsOnOwnTopics, findOpenTopics } from './open-topics.ts'
import { readLinkState } from './state-topic.ts'
import {
  type LinkScope,
  withAclHint,
  NOT_YET_COPIED_MESSAGE,
  type LinkMetadataSyncOptions,
  type LinkMetadataSyncResult,
} from './scope.ts'
import { aclReachProblem, resolveSourceAcls, type SourceAcls } from './source-acls.ts'

function without(acls: readonly AclBinding[], others: readonly AclBinding[]): AclBinding[] {
  const keys = new Set(others.map(keyOf))
  return acls.filter((acl) => !keys.has(keyOf(acl)))
}

const isDeny = ({ permission }: AclBinding): boolean => permission === Permission.deny
const isAllow = (acl: AclBinding): boolean => !isDeny(acl)

/** The ACL with which an operator stops the source's producers before a promotion. */
const isWriteFence = (acl: AclBinding): boolean =>
  isDeny(acl) &&
  isAclOnTopics(acl) &&
  acl.operation === AclOperation.write &&
  acl.principal === 'User:*' &&
  acl.host === ACL_WILDCARD

function whyMatchesNobody(acl: AclBinding, { userGroupProblem }: SourceAcls): string | undefined {
  if (isSubnetAcl(acl)) {
    const problem = subnetProblem(acl)
    if (problem !== undefined) return problem
  }
  if (isAllow(acl) && acl.host.startsWith(INACTIVE_HOST_PREFIX)) {
    return 'an Allow for a subnet or a user group is active only if both clusters enforce it (docs/operations/upgrade.md#inactive-acls)'
  }
  if (isUserGroupAcl(acl)) return userGroupProblem?.(acl.principal)
  return /^(User|Token):/.test(acl.principal) ? undefined : 'no client has this type of principal'
}

const ONLY_HERE =
  'it is only in this cluster, and stays in effect; if the source has revoked it, remove it with "chronik acl remove"'
const REVOKED_SINCE = 'the source has revoked it since it took over from this cluster, so the link removes it here'
const MAYBE_REVOKED =
  'it is only in this cluster, and the source may have revoked it since it took over; ' +
  'remove it with "chronik acl remove", or add it to the source'
const PLACEHOLDER = "it allows nobody, and keeps its resources closed in place of the source's ACLs that are not copied"
const NO_PLACEHOLDER =
  "neither this placeholder nor the source's ACLs could be added, so its resources may be open to everyone"
const HELD_BACK = "it would allow what an ACL that can't be copied restricts"

/** Collects the ways in which the destination's ACLs differ from the source's. */
class Differences {
  readonly problems: LinkProblem[] = []
  /** ACL changes that failed, leaving the destination more permissive than the source. */
  readonly unenforced: AclBinding[] = []
  refusal: string | undefined
  hasRemoved = false

  note(severity: LinkProblemSeverity, acl: AclBinding, message: string): void {
    this.problems.push({ kind: 'acl', severity, name: formatAclBinding(acl), message })
  }

  /**
   * Reports a change that is skipped for the sake of promoted topics. It is an error if it exposes topics that are not
   * promoted.
   */
  withheld(acl: AclBinding, isInSource: boolean, [first, ...others]: readonly string[]): void {
    const difference = isInSource ? 'is only in the source' : 'was removed in the source'
    const message = `it ${difference}; since topics are promoted, the link leaves that to you`
    if (first === undefined) return this.note('warning', acl, message)
    const more = others.length === 0 ? '' : ` and ${others.length} more`
    this.note(
      'error',
      acl,
      `${message}; until then, this cluster may allow more than the source on topic ${first}${more}`,
    )
  }

  opensOwnTopic(acl: AclBinding, topic: string, { isResuming }: LinkMetadataSyncOptions): void {
    const reason =
      `not copied, because it would also open this cluster's own topic ${topic}; ` +
      'narrow it in the source, or add it here with "chronik acl add"'
    this.note('error', acl, reason)
    // A link that already copies must be able to restart.
    if (isResuming !== true) this.refusal ??= `ACL "${formatAclBinding(acl)}": ${reason}`
  }

  failedToRestrict(acl: AclBinding, reason: string): void {
    this.note('error', acl, reason)
    this.unenforced.push(acl)
    this.refusal ??= `ACL "${formatAclBinding(acl)}": ${reason}`
  }

  /**
   * Returns the permissive ACL changes that are safe to apply, and reports those that overlap a restriction that could
   * not be applied.
   */
  safe(grants: readonly AclBinding[]): AclBinding[] {
    return grants.filter((acl) => {
      const isSafe = !this.unenforced.some((other) => mayOverlap(acl, other))
      if (!isSafe) this.note('error', acl, `not followed: ${HELD_BACK}`)
      return isSafe
    })
  }
}

/** An ACL with an unknown pattern type may cover any name. */
const mayOverlap = (acl: AclBinding, other: AclBinding): boolean =>
  other.patternType === PatternType.literal || other.patternType === PatternType.prefixed
    ? aclsOverlap(acl, other)
    : acl.resourceType === other.resourceType

/**
 * Copies the source's ACLs to the destination. If a restriction can't be copied, only the grants that overlap it are
 * skipped. Throws LinkError and client errors.
 */
export async function syncAcls(scope: LinkScope, options: LinkMetadataSyncOptions): Promise<LinkMetadataSyncResult> {
  const differences = new Differences()
  const result = await syncOnce(scope, options, differences)
  // Sync again after a removal. Another link, not yet known to this one, may have removed the resource's only other ACL
  // at the same time. At least one of the two links then sees both removals, and adds a placeholder.
  const mayHaveOpened = differences.hasRemoved && (await mayAllowEveryone(scope.destination))
  return mayHaveOpened ? syncOnce(scope, options, new Differences()) : result
}

async function syncOnce(
  scope: LinkScope,
  options: LinkMetadataSyncOptions,
  differences: Differences,
): Promise<LinkMetadataSyncResult> {
  const stored = await withAclHint('Describe on the source cluster', readAcls(scope.source))
  // Change nothing if the source has no authorizer. Disabling it must not delete the copied ACLs.
  if (stored === undefined) return { count: 0, problems: [] }
  const resolved = await withAclHint('Describe on the source cluster', resolveSourceAcls(scope, stored))
  const source = resolved.acls
  const { problems } = differences
  const present = await withAclHint('Describe on this cluster', readAcls(scope.destination))
  const inDestination = new Set(present?.map(keyOf))
  // A write fence that names topics, and is older than the link, freezes them for good.
  const isNewLink = options.linked?.length === 0 && options.promoted.length === 0
  const isFreeze = (acl: AclBinding): boolean =>
    inDestination.has(keyOf(acl)) || (isNewLink && acl.resourceName !== ACL_WILDCARD)
  const wanted = wantedOf(resolved, scope, differences, (acl) => isWriteFence(acl) && !isFreeze(acl))
  if (present === undefined) {
    const isUnrestricted = wanted.length === 0 && differences.refusal === undefined
    if (isUnrestricted && (await allowsEveryone(scope.source, 'the source cluster'))) return { count: 0, problems }
    throw new LinkError(
      'the source enforces ACLs and this cluster has no authorizer, so every client could read the copies; ' +
        'set authorizer.class.name here (docs/operations/acls.md)',
    )
  }
  // The reach (`chronik.acl.reach`) says what a Deny covers beyond what it names, such as a topic's dead letters.
  const reachProblem = wanted.length === 0 ? undefined : await aclReachProblem(scope)
  const open = await findOpenTopics(scope, options, [...wanted, ...present])
  for (const problem of [...(reachProblem === undefined ? [] : [reachProblem]), ...open]) {
    problems.push(problem)
    // A link that already copies must be able to restart.
    if (problem.severity !== 'error' || options.isResuming === true) continue
    differences.refusal ??= problem.name === null ? problem.message : `topic ${problem.name}: ${problem.message}`
  }
  const recorded = await readLinkState(scope, 'acl')
  const inSource = new Set(source.map(keyOf))
  const missing = wanted.filter((acl) => !inDestination.has(keyOf(acl)))
  const extra = present.filter((acl) => !inSource.has(keyOf(acl)))
  const placeholders = extra.filter(isPlaceholderAcl).filter((acl) => recorded.has(keyOf(acl)))
  const foreign = extra.filter(
    (acl) => !recorded.has(keyOf(acl)) && !(isAclOnOneTopic(acl) && !scope.includesTopic(acl.resourceName)),
  )
  const revoked = [
    ...extra.filter((acl) => recorded.has(keyOf(acl)) && !isPlaceholderAcl(acl)),
    ...(await revokedAmong(foreign, scope, options, differences)),
  ]
  const withheld = withheldOf({ missing, revoked }, options.promoted)
  const restricts = (acl: AclBinding): boolean => isDeny(acl) === inSource.has(keyOf(acl))
  for (const acl of withheld) {
    const exposed = restricts(acl) && isAclOnTopics(acl) ? (options.linked ?? []).filter(exposedBy(acl, present)) : []
    differences.withheld(acl, inSource.has(keyOf(acl)), exposed)
  }
  const due = missing.filter((acl) => !withheld.has(acl))
  const opening = await findAllowsOnOwnTopics(scope, { added: due, present })
  for (const [acl, topic] of opening) differences.opensOwnTopic(acl, topic, options)
  const added = due.filter((acl) => !opening.has(acl))
  const removed = revoked.filter((acl) => !withheld.has(acl))
  let copied: readonly AclBinding[] = added
  if (!options.dryRun) {
    await options.beforeChange?.()
    copied = await apply(scope, options, { source, present, added, removed, placeholders, recorded }, differences)
  } else if (options.namesPending === true) {
    for (const acl of added) differences.note('warning', acl, NOT_YET_COPIED_MESSAGE)
  } else if (added.length > 0) {
    const max = await aclsMax(scope.destination)
    const message = `this cluster would have ${present.length + added.length} ACLs, and chronik.acls.max is ${max}`
    if (present.length + added.length > max) problems.push({ kind: 'acl', severity: 'error', name: null, message })
  }
  const count = wanted.length - missing.length + copied.length
  const unfollowed = [...[...withheld].filter(restricts), ...differences.unenforced]
  const heldTopics = topicsToHold(options.newTopics ?? [], unfollowed, present)
  for (const { name, message } of open) if (options.newTopics?.includes(name!) === true) heldTopics.set(name!, message)
  return { count, problems, refusal: differences.refusal, ...(heldTopics.size > 0 ? { heldTopics } : {}) }
}

/**
 * Reports the ACLs that only the destination has and this link did not create. Returns those that the source has
 * provably revoked.
 */
async function revokedAmong(
  foreign: readonly AclBinding[],
  scope: LinkScope,
  { promoted, isResuming = false, dryRun }: LinkMetadataSyncOptions,
  differences: Differences,
): Promise<readonly AclBinding[]> {
  // From the first promotion on, operators grant ACLs here.
  const allows = promoted.length > 0 ? [] : foreign.filter((acl) => isAllow(acl) && !isPlaceholderAcl(acl))
  const { revoked, unexplained } = await withAclHint(
    'Describe on the source cluster',
    judgeLeftoverAllows(scope, allows),
  )
  for (const acl of without(foreign, [...revoked, ...unexplained])) differences.note('warning', acl, ONLY_HERE)
  for (const acl of dryRun ? revoked : []) differences.note('warning', acl, REVOKED_SINCE)
  for (const acl of unexplained) {
    differences.note('error', acl, MAYBE_REVOKED)
    // A link that already copies must be able to restart.
    if (!isResuming) differences.refusal ??= `ACL "${formatAclBinding(acl)}": ${MAYBE_REVOKED}`
  }
  return revoked
}

/** The new topics that must not be linked yet, with the reasons. `unfollowed` are the unapplied restrictions. */
function topicsToHold(
  topics: readonly string[],
  unfollowed: readonly AclBinding[],
  present: readonly AclBinding[],
): Map<string, string> {
  if (topics.length === 0) return new Map()
  return new Map(
    unfollowed.filter(isAclOnTopics).flatMap((acl) => {
      const change = `${isDeny(acl) ? 'lacks' : 'still has'} the ACL "${formatAclBinding(acl)}"`
      const reason = `this cluster ${change}, so it may allow more on the topic than the source`
      return topics.filter(exposedBy(acl, present)).map((topic) => [topic, reason] as const)
    }),
  )
}

async function aclsMax(cluster: Cluster): Promise<number> {
  const entries = await withAclHint('DescribeConfigs on this cluster', describeOneBroker(cluster))
  return Number(entries.find((entry) => entry.name === 'chronik.acls.max')?.value ?? Infinity)
}

const add: ChangeBatchSender<AclBinding> = async (connection, acls) =>
  (await connection.request(createAcls, () => ({ creations: acls.map(toAclCreation) }))).results

const remove: ChangeBatchSender<AclBinding> = async (connection, acls) =>
  (await connection.request(deleteAcls, () => ({ filters: acls.map(toAclRequestFilter) }))).filterResults

interface AclChanges extends Record<
  'source' | 'present' | 'added' | 'removed' | 'placeholders',
  readonly AclBinding[]
> {
  readonly recorded: StoredSet
}

/** Applies the changes, and updates the placeholders and the state topic. Returns the source's ACLs that were added. */
async function apply(
  scope: LinkScope,
  options: LinkMetadataSyncOptions,
  { source, present, added, removed, placeholders, recorded }: AclChanges,
  differences: Differences,
): Promise<AclBinding[]> {
  const cluster = scope.destination
  const change = async (send: ChangeBatchSender<AclBinding>, acls: readonly AclBinding[]): Promise<AclBinding[]> => {
    const refused = await withAclHint('Alter on this cluster', changeInBatches(cluster, acls, send))
    for (const [acl, reason] of refused) {
      if (isDeny(acl) === (send === add)) differences.failedToRestrict(acl, reason)
      else differences.note('error', acl, reason)
    }
    return acls.filter((acl) => !refused.has(acl))
  }
  await recorded.add(added.map(keyOf))
  // Additions precede removals, and a Deny is added first and removed last, so that no intermediate state allows a
  // request that both the old and the new ACLs deny.
  const copied = [
    ...(await change(add, added.filter(isDeny))),
    ...(await change(add, differences.safe(added.filter(isAllow)))),
  ]

  const remaining = without([...present, ...copied], [...removed, ...placeholders])
  const absent = without(source, remaining).filter((acl) => !isWriteFence(acl))
  const plan = planPlaceholderAcls({ absent, remaining, placeholders }, scope, options)
  const isEnding = options.endsOnRefusal === true && differences.refusal !== undefined
  const needed = plan.needed.length > 0 && (await mayAllowEveryone(cluster)) ? plan.needed : []
  const attempted = isEnding ? [] : needed
  await recorded.add(attempted.map(keyOf))
  const placed = await change(add, attempted)
  const unplaced = without(needed, placed)
  for (const acl of unplaced) differences.failedToRestrict(acl, NO_PLACEHOLDER)
  const removable = [...removed, ...plan.obsolete].filter((acl) => {
    const wouldOpen = unplaced.some((other) => aclsOverlap(acl, other))
    if (wouldOpen) differences.note('error', acl, 'not removed: its resources would be open to everyone')
    return !wouldOpen
  })

  const deleted = [
    ...(await change(remove, removable.filter(isAllow))),
    ...(await change(remove, differences.safe(removable.filter(isDeny)))),
  ]
  differences.hasRemoved = deleted.length > 0
  for (const acl of without([...placeholders, ...placed], deleted)) differences.note('warning', acl, PLACEHOLDER)
  await recorded.keepOnly([...source, ...placed, ...without(present, deleted)].map(keyOf))
  return copied
}

/**
 * Returns the ACL changes to skip once topics are promoted: those that could affect clients now running in the
 * destination, and grants that overlap a skipped restriction.
 */
function withheldOf(
  { missing, revoked }: Record<'missing' | 'revoked', readonly AclBinding[]>,
  promoted: readonly string[],
): ReadonlySet<AclBinding> {
  const concernsPromoted = (acl: AclBinding): boolean => aclConcernsTopics(acl, promoted)
  const restrictions = [...missing.filter(isDeny), ...revoked.filter(isAllow)].filter(concernsPromoted)
  const grants = [...missing.filter(isAllow), ...revoked.filter(isDeny)].filter(
    (acl) => concernsPromoted(acl) || restrictions.some((other) => aclsOverlap(acl, other)),
  )
  return new Set([...restrictions, ...grants])
}

function wantedOf(
  resolved: SourceAcls,
  { includesTopic }: LinkScope,
  differences: Differences,
  isLeftOut: (acl: AclBinding) => boolean,
): AclBinding[] {
  const source = resolved.acls
  const wideAllows = source.filter((acl) => isAllow(acl) && !isAclOnOneTopic(acl))
  const invalidAllows = new Map<AclBinding, string>()
  const wanted = source.filter((acl) => {
    const isException = (): boolean => isDeny(acl) && wideAllows.some((allow) => aclsOverlap(acl, allow))
    if (isAclOnOneTopic(acl) && !includesTopic(acl.resourceName) && !isException()) return false
    const unmatched = whyMatchesNobody(acl, resolved)
    const problem = aclBindingProblem(acl) ?? aclLengthProblem(acl) ?? (isDeny(acl) ? unmatched : undefined)
    if (problem !== undefined) {
      const reason = `it can't be enforced here: ${problem}`
      if (isDeny(acl)) differences.failedToRestrict(acl, reason)
      else invalidAllows.set(acl, reason)
      return false
    }
    // Warn but still copy the ACL, because with allow.everyone.if.no.acl.found a resource without ACLs is open to
    // everyone.
    if (unmatched !== undefined) differences.note('warning', acl, `it allows nobody here: ${unmatched}`)
    if (isLeftOut(acl)) differences.note('warning', acl, 'not copied: it would stop the producers here too')
    return !isLeftOut(acl)
  })
  for (const [acl, reason] of invalidAllows) {
    const leavesTopicOpen =
      isAclOnTopics(acl) && !wanted.some((other) => isAclOnTopics(other) && aclCovers(other, acl.resourceName))
    differences.note('error', acl, reason)
    if (leavesTopicOpen) differences.refusal ??= `ACL "${formatAclBinding(acl)}": ${reason}`
  }
  return wanted
}
