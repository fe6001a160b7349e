// The users as whom the members of each group send their heartbeats. Kafka's group records have no principal, so these
// exist only in the coordinator's memory.

import type { Group } from './group.ts'
import { shortenClientText } from './rebalance-log.ts'

const USERS_PER_GROUP_MAX = 8

export class MemberUsers {
  /** Oldest first. */
  readonly #users = new WeakMap<Group, readonly string[]>()

  note(group: Group | undefined, user: string | undefined): void {
    if (group === undefined || user === undefined) return
    const [known, name] = [this.of(group), shortenClientText(user)]
    if (!known.includes(name)) this.#users.set(group, [...known.slice(1 - USERS_PER_GROUP_MAX), name])
  }

  of(group: Group): readonly string[] {
    return this.#users.get(group) ?? []
  }
}
