// Notices if the share group that a `Queue` names has no workers, as when it is misspelled (decision 0171). Its jobs then
// wait for ever. A job can also hold a unique id until that group has finished it, so the broker would drop every later
// job with the id. If the program has named no group and another one reads the queue, such jobs are refused. The
// other checks run in the background, and only warn.

import { messageOfError } from '#foundation/base/error-text.ts'
import { fetchAllGroupOffsets } from '#clients/client/admin/all-offsets.ts'
import { describeGroupsAtCoordinator } from '#clients/client/admin/group-descriptions.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { backoffMs, raceTimeout } from '#foundation/env/retry.ts'
import { isMissingAcl, QueueError } from './errors.ts'
import { groupProgressOf, type QueueOfGroup } from './job-counts.ts'

/** A group without a worker counts as abandoned once a job has waited this long. */
export const ABANDONED_AFTER_MS = 10 * 60_000
const BETWEEN_CHECKS = { firstMs: 1000, maxMs: 60_000 }
const CLOSE_WAIT_MS_MAX = 2000
const ADMISSION = { validMs: 1000, waitMsMax: 2000 }
const CONSEQUENCE = 'its jobs stay waiting, and their unique ids drop later jobs'

const isOfCluster = (error: unknown): boolean =>
  [QueueError, KafkaError, RequestError, ClientError].some((kind) => error instanceof kind)

/** A share group that reads the queue while its own group does not. It finds none without Describe on the cluster. */
export async function findOtherReader(of: QueueOfGroup): Promise<string | undefined> {
  return (await otherReadersOf(of))[0]
}

/**
 * Says that the queue has no such group, in which all its jobs would look waiting. Undefined if the group reads the queue,
 * or if no other does that this client may describe, because the first worker may be yet to come.
 */
export async function missingGroupProblem(
  of: QueueOfGroup,
  mayName: (group: string) => boolean = () => true,
): Promise<string | undefined> {
  if ((await groupProgressOf(of)).length > 0) return undefined
  const { topic, group } = of
  const readers = await otherReadersOf(of, {
    hidden: { readersOf: topic, exceptGroup: group, onFound: () => undefined },
  })
  if (readers.length === 0) return undefined
  return `queue ${topic} has no group ${group}; it is read by ${readers.filter(mayName).join(', ') || 'others'}`
}

async function otherReadersOf(
  { cluster, topic, group }: QueueOfGroup,
  options?: Parameters<typeof fetchAllGroupOffsets>[1],
): Promise<string[]> {
  const readers = (await fetchAllGroupOffsets(cluster, { ...options, onFailure: () => undefined }))
    .filter(({ isShareGroup, topics }) => isShareGroup && topics.some(({ name }) => name === topic))
    .map((offsets) => offsets.group)
  // The group may have started meanwhile.
  return readers.includes(group) ? [] : readers
}

export class GroupWatch {
  readonly #of: QueueOfGroup
  readonly #warn: (message: string) => void
  #holdsIds = false
  #checks = 0
  /** On the monotonic clock. Infinity during a check, and after the warning. */
  #nextMs = -Infinity
  #checking: Promise<void> | undefined
  #hasGroupStarted = false
  #admission: { readonly verdict: Promise<void>; readonly untilMs: number } | undefined

  constructor(of: QueueOfGroup, warn: (message: string) => void) {
    this.#of = of
    this.#warn = warn
  }

  /** Call it for each call that depends on the group. `holdsId` is true for a job whose id only this group frees. */
  onUse({ holdsId }: { readonly holdsId: boolean }): void {
    this.#holdsIds ||= holdsId
    if (this.#of.cluster.env.clock.monotonicMs() >= this.#nextMs) this.#checking = this.#check()
  }

  /**
   * Rejects with QueueError if only other groups read the queue, so that nothing would free a job's unique id. Undefined
   * once the group is known to read it.
   */
  admitUniqueId(): Promise<void> | undefined {
    if (this.#hasGroupStarted) return undefined
    const nowMs = this.#of.cluster.env.clock.monotonicMs()
    if (this.#admission === undefined || nowMs >= this.#admission.untilMs) {
      this.#admission = { verdict: this.#refuseIfOthersRead(), untilMs: nowMs + ADMISSION.validMs }
      // A call may fail before it awaits the verdict.
      void Promise.allSettled([this.#admission.verdict])
    }
    return this.#admission.verdict
  }

  async #refuseIfOthersRead(): Promise<void> {
    const { cluster, topic, group } = this.#of
    const findOther = async (): Promise<string | undefined> => {
      this.#hasGroupStarted = (await groupProgressOf(this.#of)).length > 0
      return this.#hasGroupStarted ? undefined : findOtherReader(this.#of)
    }
    const finding = findOther().catch((error: unknown) => {
      // The call itself reports an outage, and the background check reports a missing ACL.
      if (isOfCluster(error)) return undefined
      throw error
    })
    const other = await raceTimeout(cluster.env.timers, finding, ADMISSION.waitMsMax)
    if (other === undefined) return
    const problem = `group ${other} reads queue ${topic}, but this Queue's default group ${group} does not`
    const advice = `give the Queue its workers' group, as in group: '${other}'`
    throw new QueueError('refused', `${problem}, so nothing would free the job's unique id; ${advice}`)
  }

  /** Lets a program that closes its queue at once get the warning too. */
  async finish(): Promise<void> {
    if (this.#checking !== undefined) await raceTimeout(this.#of.cluster.env.timers, this.#checking, CLOSE_WAIT_MS_MAX)
  }

  async #check(): Promise<void> {
    const { cluster, topic, group } = this.#of
    this.#nextMs = Infinity
    const problem = await this.#findProblem().catch((error: unknown) => {
      if (isMissingAcl(error) && this.#holdsIds)
        return `can't check that group ${group}, which frees unique ids, has workers; this needs the ACL Describe on the group`
      // The program's own calls report an outage, and a later one starts the next check.
      if (isOfCluster(error)) return undefined
      return `can't check group ${group}: ${messageOfError(error)}`
    })
    this.#checking = undefined
    if (problem !== undefined) this.#warn(`queue ${topic}: ${problem}`)
    else this.#nextMs = cluster.env.clock.monotonicMs() + backoffMs(BETWEEN_CHECKS, ++this.#checks)
  }

  async #findProblem(): Promise<string | undefined> {
    const { group } = this.#of
    const progress = await groupProgressOf(this.#of)
    const other = progress.length === 0 ? await findOtherReader(this.#of) : undefined
    const advice = "Start a worker in that group, or give the Queue the workers' group"
    if (other !== undefined)
      return `group ${other} reads it, but the Queue's group ${group} does not, so ${CONSEQUENCE}. ${advice}`
    if (!this.#holdsIds || !(await this.#hasOldJob(progress)) || (await this.#hasMembers())) return undefined
    const minutes = ABANDONED_AFTER_MS / 60_000
    return `the Queue's group ${group} has had a job for ${minutes} minutes and has no worker, so ${CONSEQUENCE}. ${advice}`
  }

  async #hasOldJob(progress: Awaited<ReturnType<typeof groupProgressOf>>): Promise<boolean> {
    const { cluster, topic } = this.#of
    if (progress.some(({ inFlight }) => inFlight > 0)) return false
    const partitions = cluster.topic(topic)?.partitions ?? []
    const offsetsAt = (at: 'beginning' | 'end' | { readonly timestampMs: number }) =>
      findOffsets(
        cluster,
        partitions.map(({ partition }) => ({ topic, partition, at })),
      )
    // The end comes first, so that a job that arrives meanwhile is not taken for an old one.
    const ends = await offsetsAt('end')
    const timestampMs = Math.max(0, Math.floor(cluster.env.clock.nowMs()) - ABANDONED_AFTER_MS)
    const [starts, recent] = await Promise.all([offsetsAt('beginning'), offsetsAt({ timestampMs })])
    return recent.some(({ partition, offset }, i) => {
      const own = progress.find(({ partitionIndex }) => partitionIndex === partition)
      return Math.max(starts[i]!.offset, own?.startOffset ?? 0) < (offset < 0 ? ends[i]!.offset : offset)
    })
  }

  async #hasMembers(): Promise<boolean> {
    const { cluster, group } = this.#of
    const found = await new Coordinator(cluster, group).call({ timeoutMs: cluster.requestTimeoutMs }, (connection) =>
      describeGroupsAtCoordinator(connection, [group]),
    )
    const described = found.get(group)
    if (!(described instanceof KafkaError)) return (described?.members.length ?? 0) > 0
    if (described.error === 'GROUP_ID_NOT_FOUND') return false
    throw described
  }
}
