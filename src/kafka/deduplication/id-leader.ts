// What one leader of a queue's partition, or of its schedule topic, keeps for the checks of ids during its epoch.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { IdClaims } from './id-claims.ts'
import type { PartitionIds } from './partition-ids.ts'
import { type IdCluster, SCHEDULE_RANK } from './ports.ts'

export class IdLeader {
  readonly partition: Partition
  readonly rank: number
  readonly claims: IdClaims
  /** Undefined in a schedule topic. */
  readonly ids: PartitionIds | undefined
  /** Whether this node's metadata has been current since the epoch began, and so has every partition that held an id. */
  hasCaughtUp = false
  readonly #stopObserving: () => void
  #isClosed = false

  constructor(partition: Partition, openIds: ((claims: IdClaims) => PartitionIds) | undefined) {
    const { log } = partition
    const { epoch } = log.role
    this.partition = partition
    this.rank = openIds === undefined ? SCHEDULE_RANK : partition.index
    this.claims = new IdClaims(this.rank)
    this.ids = openIds?.(this.claims)
    this.#stopObserving = log.observe({
      onRoleChanged: (role) => void ((role.kind !== 'leader' || role.epoch !== epoch) && this.close()),
      onTruncated: () => this.close(),
      onClosed: () => this.close(),
    })
  }

  get isCurrent(): boolean {
    return !this.#isClosed && this.ids?.index.isClosed !== true
  }

  /** Passes a read barrier (law R9.7). */
  async confirm(): Promise<boolean> {
    return (await this.partition.confirmLeadership()) === ErrorCode.NONE && this.isCurrent
  }

  async catchUp(cluster: Pick<IdCluster, 'catchUp'>): Promise<void> {
    if (!this.hasCaughtUp && (await cluster.catchUp())) this.hasCaughtUp = true
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#stopObserving()
    this.ids?.close()
  }
}
