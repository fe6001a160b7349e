// Aborts the waits during startup if the node learns that it was removed from the cluster, or that it was rolled back.
// No peer would respond in either case.

import type { MemberTable } from '#log/peers/membership/member-table.ts'

/**
 * Thrown when the node has just joined or left a cluster, or learned of its rollback. Startup closes everything and
 * begins again.
 */
export class IdentityChanged extends Error {
  override readonly name = 'IdentityChanged'
}

/**
 * Settles as `work` does, or fails with IdentityChanged once the member file says that the node was removed, or after
 * `rolledBack`.
 */
export type AbortOnRemoval = <T>(work: Promise<T>) => Promise<T>

export function createAbortOnRemoval(
  membership: MemberTable,
  rolledBack: Promise<void>,
  onUnrecorded: () => Error,
): AbortOnRemoval {
  const fail = async (): Promise<never> => {
    await membership.removed
    throw (await membership.flush()) ? new IdentityChanged() : onUnrecorded()
  }
  return async (work) => {
    const settled = work.then(
      () => {},
      () => {},
    )
    const isRolledBack = await Promise.race([settled, membership.removed, rolledBack.then(() => true)])
    if (isRolledBack === true) throw new IdentityChanged()
    return membership.isRemoved ? fail() : work
  }
}
