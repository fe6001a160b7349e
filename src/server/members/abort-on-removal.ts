// Aborts the waits during startup if the node learns that it was removed from the cluster, because no peer would respond.

import type { MemberTable } from '../../peers/membership/member-table.ts'

/** Thrown when the node has just joined or been removed from a cluster. Startup closes everything and begins again. */
export class IdentityChanged extends Error {
  override readonly name = 'IdentityChanged'
}

/** Settles as `work` does, or fails with IdentityChanged once the member file says that the node was removed. */
export type AbortOnRemoval = <T>(work: Promise<T>) => Promise<T>

export function createAbortOnRemoval(membership: MemberTable, onUnrecorded: () => Error): AbortOnRemoval {
  const fail = async (): Promise<never> => {
    await membership.removed
    throw (await membership.flush()) ? new IdentityChanged() : onUnrecorded()
  }
  return async (work) => {
    const settled = work.then(
      () => {},
      () => {},
    )
    await Promise.race([settled, membership.removed])
    return membership.isRemoved ? fail() : work
  }
}
