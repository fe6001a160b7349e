// Aborts a node's startup waits once it learns that it was removed, because no peer would ever respond to it.

import type { MemberTable } from '../../peers/membership/member-table.ts'

/** The directory has a new identity, or has lost its old one: the node closes everything and starts again. */
export class IdentityChanged extends Error {
  override readonly name = 'IdentityChanged'
}

/** Settles as `work` does, or fails with IdentityChanged once the member file says that the node was removed. */
export type UnlessRemoved = <T>(work: Promise<T>) => Promise<T>

export function removalWatch(membership: MemberTable, onUnrecorded: () => Error): UnlessRemoved {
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
