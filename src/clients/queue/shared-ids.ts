// Keeps a delayed job and a scheduler from replacing each other, where they share their ids. A look-up for every delayed
// job would slow down bulk adds, so only the ids of this `Queue`'s own schedulers are checked in that direction.

import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { isMissingAcl, QueueError } from './errors.ts'
import type { JobRecord } from './job-record.ts'
import type { Revision } from './sending.ts'

const SCHEDULER_IDS_MAX = 10_000

export class SharedIds {
  readonly #cluster: Cluster
  readonly #topic: string
  /** The oldest first. */
  readonly #schedulerIds = new Set<string>()

  constructor(cluster: Cluster, queue: string) {
    this.#cluster = cluster
    this.#topic = scheduleTopicOf(queue)
  }

  /** Returns `revise`, preceded by the check if the record needs one. The check throws QueueError. */
  guard(record: JobRecord, revise: Revision | undefined): Revision | undefined {
    const { scheduleId: id, features } = record
    const repeats = features.includes('repeat')
    if (id === undefined || !(repeats || this.#schedulerIds.has(id))) return revise
    if (repeats) this.#schedulerIds.add(id)
    if (this.#schedulerIds.size > SCHEDULER_IDS_MAX) this.#schedulerIds.delete(this.#schedulerIds.keys().next().value!)
    return async () => {
      const list = await listSchedules(this.#cluster, this.#topic, { id: record.key! }).catch((error: unknown) => {
        if (!isMissingAcl(error)) throw error
      })
      const stored = list?.schedules[0]
      if (stored === undefined || (stored.repeat !== undefined) === repeats) return (await revise?.(id)) ?? record
      const [owner, removal] = repeats ? ['a delayed job', 'remove'] : ['a scheduler', 'removeJobScheduler']
      throw new QueueError('refused', `the id ${id} belongs to ${owner}; choose another id, or call ${removal} first`)
    }
  }
}
