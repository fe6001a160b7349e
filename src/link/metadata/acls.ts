// Keeps the ACLs that a link created equal to the source's (decision 0053).

import type { LinkProblem, LinkProblemSeverity } from '../../base/link-report.ts'
import { toAclCreation, toAclRequestFilter, findAcls } from '../../client/admin/acls.ts'
import { describeConfig } from '../../client/admin/configs.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
import { createAcls } from '../../protocol/messages/create-acls.ts'
import { deleteAcls } from '../../protocol/messages/delete-acls.ts'
import {
  type AclBinding,
  ACL_FILTER_ANY,
  aclLengthProblem,
  PatternType,
  Permission,
  aclBindingProblem,
  formatAclBinding,
  aclFilterMatchesPattern,
  ACL_WILDCARD,
} from '../../security/acl-binding.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '../../security/acl-operations.ts'
import { normalizeAclHost } from '../../security/acl-host.ts'
import { LinkError } from '../link-types.ts'
import { changeInBatches, type ChangeBatchSender } from './batch-changes.ts'
import { LinkOwnershipLedger } from './ledger.ts'
import {
  type LinkScope,
  withAclHint,
  NOT_YET_COPIED_MESSAGE,
  type LinkMetadataSyncOptions,
  type LinkMetadataSyncResult,
} from './scope.ts'

const EVERY_ACL = {
  resourceType: ACL_FILTER_ANY,
  resourceName: null,
  patternType: ACL_FILTER_ANY,
  principal: null,
  host: null,
  operation: ACL_FILTER_ANY,
  permission: ACL_FILTER_ANY,
}

/** The ACL's key in the ledger, so its format must not change. */
const keyOf = (acl: AclBinding): string =>
  JSON.stringify([
    [acl.resourceType, acl.patternType, acl.resourceName],
    [acl.principal, normalizeAclHost(acl.host), acl.operation, acl.permission],
  ])

const isDeny = ({ permission }: AclBinding): boolean => permission === Permission.deny
const isAllow = (acl: AclBinding): boolean => !isDeny(acl)
const isOnTopics = ({ resourceType, resourceName }: AclBinding): boolean =>
  resourceType === AclResource.topic && !resourceName.startsWith(SUBJECT_RESOURCE_PREFIX)

/** The ACL with which an operator stops the source's producers before a promotion. */
const isWriteFence = (acl: AclBinding): boolean =>
  isDeny(acl) &&
  isOnTopics(acl) &&
  acl.operation === AclOperation.write &&
  acl.principal === 'User:*' &&
  acl.host === ACL_WILDCARD

const isOnOneTopic = (acl: AclBinding): boolean =>
  isOnTopics(acl) && acl.patternType === PatternType.literal && acl.resourceName !== ACL_WILDCARD

const covers = (acl: AclBinding, resourceName: string): boolean =>
  aclFilterMatchesPattern({ resourceName, patternType: PatternType.match }, acl.patternType, acl.resourceName)

/** Whether some resource matches both ACLs. */
const overlap = (a: AclBinding, b: AclBinding): boolean =>
  a.resourceType === b.resourceType && (covers(a, b.resourceName) || covers(b, a.resourceName))

function whyMatchesNobody({ host, principal }: AclBinding): string | undefined {
  if (host.includes('/')) return 'address ranges are not supported'
  return /^(User|Token):/.test(principal) ? undefined : 'no client has this type of principal'
}

/** Returns all ACLs, or undefined if the cluster has no authorizer. */
export async function readAcls(cluster: Cluster): Promise<AclBinding[] | undefined> {
  try {
    return await findAcls(cluster, EVERY_ACL)
  } catch (error) {
    if (error instanceof KafkaError && error.error === 'SECURITY_DISABLED') return undefined
    throw error
  }
}

const ONLY_HERE =
  'it is only in this cluster, and stays in effect; if the source has revoked it, remove it with "chronik acl remove"'
const HELD_BACK = "it would allow what an ACL that can't be copied restricts"

/** Collects the ways in which the destination's ACLs differ from the source's. */
class Differences {
  readonly problems: LinkProblem[] = []
  /** ACL changes that failed, leaving the destination more permissive than the source. */
  readonly unenforced: AclBinding[] = []
  refusal: string | undefined

  note(severity: LinkProblemSeverity, acl: AclBinding, message: string): void {
    this.problems.push({ kind: 'acl', severity, name: formatAclBinding(acl), message })
  }

  failedToRestrict(acl: AclBinding, reason: string): void {
    this.note('error', acl, reason)
    this.unenforced.push(acl)
    this.refusal ??= `ACL "${formatAclBinding(acl)}": ${reason}`
  }

  /** Returns the permissive ACL changes that are safe to apply, and reports those that overlap a restriction that could not be applied. */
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
    ? overlap(acl, other)
    : acl.resourceType === other.resourceType

/**
 * Copies the source's ACLs to the destination. If a restriction can't be copied, only the grants that overlap it are skipped. Throws
 * LinkError and client errors.
 */
export async function syncAcls(scope: LinkScope, options: LinkMetadataSyncOptions): Promise<LinkMetadataSyncResult> {
  const source = await withAclHint('Describe on the source cluster', readAcls(scope.source))
  // Change nothing if the source has no authorizer. Disabling it must not delete the copied ACLs.
  if (source === undefined) return { count: 0, problems: [] }
  const differences = new Differences()
  const { problems } = differences
  const wanted = wantedOf(source, scope, differences)
  const present = await withAclHint('Describe on this cluster', readAcls(scope.destination))
  if (present === undefined) {
    if (wanted.length === 0 && differences.refusal === undefined) return { count: 0, problems }
    throw new LinkError(
      'the source has ACLs and this cluster has no authorizer, so every client could read the copies; ' +
        'set authorizer.class.name here (docs/operations/acls.md)',
    )
  }
  const ledger = await LinkOwnershipLedger.read(scope, 'acl')
  const [there, here] = [new Set(source.map(keyOf)), new Set(present.map(keyOf))]
  const missing = wanted.filter((acl) => !here.has(keyOf(acl)))
  const extra = present.filter((acl) => !there.has(keyOf(acl)))
  const revoked = extra.filter((acl) => ledger.has(keyOf(acl)))
  // Warn about ACLs that exist only in the destination. After a failback, they may have been revoked in the source meanwhile.
  for (const acl of extra) {
    const isOfOtherTopic = isOnOneTopic(acl) && !scope.includesTopic(acl.resourceName)
    if (!ledger.has(keyOf(acl)) && !isOfOtherTopic) differences.note('warning', acl, ONLY_HERE)
  }
  const withheld = withheldOf({ missing, revoked }, options.promoted)
  for (const acl of withheld) {
    const difference = there.has(keyOf(acl)) ? 'is only in the source' : 'was removed in the source'
    differences.note('warning', acl, `it ${difference}; since topics are promoted, the link leaves that to you`)
  }
  const added = missing.filter((acl) => !withheld.has(acl))
  const removed = revoked.filter((acl) => !withheld.has(acl))
  let changed: readonly AclBinding[] = added
  if (!options.dryRun) {
    await options.beforeChange?.()
    await ledger.add(added.map(keyOf))
    changed = await apply(scope.destination, { added, removed }, differences)
    for (const acl of changed) if (!there.has(keyOf(acl))) here.delete(keyOf(acl))
    await ledger.keepOnly([...there, ...here])
  } else if (options.namesPending === true) {
    for (const acl of added) differences.note('warning', acl, NOT_YET_COPIED_MESSAGE)
  } else if (added.length > 0) {
    const max = await aclsMax(scope.destination)
    const message = `this cluster would have ${present.length + added.length} ACLs, and chronik.acls.max is ${max}`
    if (present.length + added.length > max) problems.push({ kind: 'acl', severity: 'error', name: null, message })
  }
  const count = wanted.length - missing.length + changed.filter((acl) => there.has(keyOf(acl))).length
  return { count, problems, refusal: differences.refusal }
}

async function aclsMax(cluster: Cluster): Promise<number> {
  const { controllerId, nodes } = await cluster.refresh([])
  const name = String(controllerId < 0 ? nodes[0]!.id : controllerId)
  const entries = await withAclHint(
    'DescribeConfigs on this cluster',
    describeConfig(cluster, { type: 'broker', name }),
  )
  return Number(entries.find((entry) => entry.name === 'chronik.acls.max')?.value ?? Infinity)
}

const add: ChangeBatchSender<AclBinding> = async (connection, acls) =>
  (await connection.request(createAcls, () => ({ creations: acls.map(toAclCreation) }))).results

const remove: ChangeBatchSender<AclBinding> = async (connection, acls) =>
  (await connection.request(deleteAcls, () => ({ filters: acls.map(toAclRequestFilter) }))).filterResults

/** Applies the changes. Returns the ACLs that were added or removed. */
async function apply(
  cluster: Cluster,
  { added, removed }: Record<'added' | 'removed', readonly AclBinding[]>,
  differences: Differences,
): Promise<AclBinding[]> {
  const change = async (send: ChangeBatchSender<AclBinding>, acls: readonly AclBinding[]): Promise<AclBinding[]> => {
    const refused = await withAclHint('Alter on this cluster', changeInBatches(cluster, acls, send))
    for (const [acl, reason] of refused) {
      if (isDeny(acl) === (send === add)) differences.failedToRestrict(acl, reason)
      else differences.note('error', acl, reason)
    }
    return acls.filter((acl) => !refused.has(acl))
  }
  // This order ensures that no intermediate state allows a request that both the old and the new ACLs deny.
  return [
    ...(await change(add, added.filter(isDeny))),
    ...(await change(add, differences.safe(added.filter(isAllow)))),
    ...(await change(remove, removed.filter(isAllow))),
    ...(await change(remove, differences.safe(removed.filter(isDeny)))),
  ]
}

/**
 * Returns the ACL changes to skip once topics are promoted: those that could affect clients now running in the destination, and
 * grants that overlap a skipped restriction.
 */
function withheldOf(
  { missing, revoked }: Record<'missing' | 'revoked', readonly AclBinding[]>,
  promoted: readonly string[],
): ReadonlySet<AclBinding> {
  const concernsPromoted = (acl: AclBinding): boolean =>
    promoted.some((topic) => !isOnTopics(acl) || covers(acl, topic))
  const restrictions = [...missing.filter(isDeny), ...revoked.filter(isAllow)].filter(concernsPromoted)
  const grants = [...missing.filter(isAllow), ...revoked.filter(isDeny)].filter(
    (acl) => concernsPromoted(acl) || restrictions.some((other) => overlap(acl, other)),
  )
  return new Set([...restrictions, ...grants])
}

function wantedOf(source: readonly AclBinding[], { includesTopic }: LinkScope, differences: Differences): AclBinding[] {
  const wideAllows = source.filter((acl) => isAllow(acl) && !isOnOneTopic(acl))
  const invalidAllows = new Map<AclBinding, string>()
  const wanted = source.filter((acl) => {
    const isException = (): boolean => isDeny(acl) && wideAllows.some((allow) => overlap(acl, allow))
    if (isOnOneTopic(acl) && !includesTopic(acl.resourceName) && !isException()) return false
    const unmatched = whyMatchesNobody(acl)
    const problem = aclBindingProblem(acl) ?? aclLengthProblem(acl) ?? (isDeny(acl) ? unmatched : undefined)
    if (problem !== undefined) {
      const reason = `it can't be enforced here: ${problem}`
      if (isDeny(acl)) differences.failedToRestrict(acl, reason)
      else invalidAllows.set(acl, reason)
      return false
    }
    // Warn but still copy the ACL, because with allow.everyone.if.no.acl.found a resource without ACLs is open to everyone.
    if (unmatched !== undefined) differences.note('warning', acl, `it allows nobody here: ${unmatched}`)
    if (isWriteFence(acl)) differences.note('warning', acl, 'not copied: it would stop the producers here too')
    return !isWriteFence(acl)
  })
  for (const [acl, reason] of invalidAllows) {
    const leavesTopicOpen =
      isOnTopics(acl) && !wanted.some((other) => isOnTopics(other) && covers(other, acl.resourceName))
    differences.note('error', acl, reason)
    if (leavesTopicOpen) differences.refusal ??= `ACL "${formatAclBinding(acl)}": ${reason}`
  }
  return wanted
}
