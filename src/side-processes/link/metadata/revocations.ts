// Copies the revocations of users from a cluster link's source to its destination. Without them, the copied ACLs would
// admit a revoked user's tokens and certificates again. The link records its copies in its state topic, and removes
// only those.
//
// From the first promotion on, it changes nothing, because operators revoke the users that have moved when they
// dismantle the source.

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { listRevocations, reinstateUser, revokeUser } from '#clients/client/admin/revocations.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { listRevocationsApi } from '#foundation/protocol/messages/revocations.ts'
import type { NamedRevocation } from '#foundation/security/identity/revocation.ts'
import { type LinkMetadataSyncOptions, type LinkMetadataSyncResult, type LinkScope, withAclHint } from './scope.ts'
import { readLinkState } from './state-topic.ts'

const REVOKE_HERE = 'run "chronik user revoke" here'
const NOT_FOLLOWED = `the source has revoked this user; since topics are promoted, the link leaves that to you: ${REVOKE_HERE}`
const HAS_PASSWORD = `the source has revoked this user, whose password here still works: ${REVOKE_HERE}`

/** An entry of the state topic, so its format must not change. */
const itemOf = ({ user, notBeforeMs }: NamedRevocation): string => JSON.stringify([user, notBeforeMs])

async function readRevocations(cluster: Cluster, which: string): Promise<ReadonlyMap<string, NamedRevocation>> {
  if ((await cluster.anyConnection()).versionOf(listRevocationsApi) === undefined) return new Map()
  const listed = await withAclHint(`Describe on ${which}`, listRevocations(cluster))
  return new Map(listed.map((revocation) => [revocation.user, revocation]))
}

/** A revocation that cannot be copied does not block the others. Throws LinkError and the client's errors. */
export async function syncRevocations(
  scope: LinkScope,
  options: LinkMetadataSyncOptions,
): Promise<LinkMetadataSyncResult> {
  const { destination } = scope
  const problems: LinkProblem[] = []
  if (!(await scope.source.anyConnection()).isChronik) return { count: 0, problems }
  const source = await readRevocations(scope.source, 'the source cluster')
  const present = await readRevocations(destination, 'this cluster')
  if (source.size + present.size === 0) return { count: 0, problems }
  const fail = (user: string, message: string): void =>
    void problems.push({ kind: 'acl', severity: 'error', name: `revocation of ${user}`, message })
  const attempt = (user: string, change: Promise<unknown>): Promise<unknown> =>
    withAclHint('Alter on this cluster', change).catch((error: unknown) => {
      if (!(error instanceof KafkaError) || error.retriable) throw error
      fail(user, error.explanation)
    })

  const missing = [...source.values()].filter(
    ({ user, notBeforeMs }) => (present.get(user)?.notBeforeMs ?? -1) < notBeforeMs,
  )
  if (options.promoted.length > 0) {
    for (const { user } of missing) fail(user, NOT_FOLLOWED)
  } else if (!options.dryRun) {
    const recorded = await readLinkState(scope, 'revocation')
    const reinstated = [...present.values()].filter((copy) => !source.has(copy.user) && recorded.has(itemOf(copy)))
    await options.beforeChange?.()
    // A revocation that the operator made here stays the operator's, even if the link moves its time.
    const own = missing.filter(({ user }) => !present.has(user) || recorded.has(itemOf(present.get(user)!)))
    await recorded.add(own.map(itemOf))
    for (const { user, notBeforeMs } of missing) await attempt(user, revokeUser(destination, user, notBeforeMs))
    for (const { user } of reinstated) await attempt(user, reinstateUser(destination, user))
    await recorded.keepOnly([...source.values(), ...present.values()].map(itemOf))
  }
  const count = source.size - problems.length
  for (const user of await findStalePasswords(scope, source, present)) fail(user, HAS_PASSWORD)
  const [first] = problems
  return { count, problems, refusal: first && `${first.name}: ${first.message}` }
}

/**
 * A revocation deletes the user's password, but its copy does not: nothing proves that the password here is the same
 * one. A later revocation here, or a new password in the source, shows that an operator has dealt with the user.
 */
async function findStalePasswords(
  { source, destination }: LinkScope,
  inSource: ReadonlyMap<string, NamedRevocation>,
  inDestination: ReadonlyMap<string, NamedRevocation>,
): Promise<string[]> {
  const revoked = [...inSource.values()]
    .filter(({ user, notBeforeMs }) => (inDestination.get(user)?.notBeforeMs ?? -1) <= notBeforeMs)
    .map(({ user }) => user)
  if (revoked.length === 0) return []
  const namesIn = async (cluster: Cluster) => new Set((await listUsers(cluster)).map(({ name }) => name))
  const [renewed, withPassword] = [await namesIn(source), await namesIn(destination)]
  return revoked.filter((user) => withPassword.has(user) && !renewed.has(user))
}
