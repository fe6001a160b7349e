// Connects the Raft groups that this node leads with the controller (decision 0047). It passes each leader the
// reassignment step from the metadata, and reports the configurations that the leaders commit.
//
// Two rules keep a withdrawn step from running later: a new leader catches up on metadata before its first step, and a
// leader confirms its leadership before reporting. So once a step is reported, no leader starts an earlier one, and
// replicas named only by earlier steps may be deleted.

import type { LeaderEpoch, LogId } from '#foundation/base/brand.ts'
import { logIdOf, METADATA_LOG_ID, type MetadataChange } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { VoterSetReport } from '#kafka/controller/reassignment/commands.ts'
import { raftMembershipOf } from '#kafka/controller/reassignment/groups.ts'
import { areSameVoters } from '#kafka/controller/reassignment/membership.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import { throttleConfigOf } from './replication-throttles.ts'

/** The interval for retrying failed controller calls, and voter changes that were not ready. */
const TICK_MS = 100
const BATCH_MAX = 500

export interface VoterChangeDriverOptions {
  readonly env: Pick<Env, 'timers' | 'host'>
  readonly node: MultiRaft
  readonly controller: MetadataView
}

export class VoterChangeDriver {
  readonly #options: VoterChangeDriverOptions
  readonly #stopListening: () => void
  /** Groups that must be reconciled with the metadata. */
  readonly #due = new Set<LogId>()
  readonly #retries = new Set<LogId>()
  /** Leaders with a pending reassignment step. */
  readonly #moving = new Set<RaftGroup>()
  /** For each group, the leader epoch in which this node last caught up on metadata. */
  readonly #caughtUpIn = new WeakMap<RaftGroup, LeaderEpoch>()
  readonly #reports = new Map<LogId, VoterSetReport>()
  #isReconciling = false
  #isReporting = false
  #ticking: Timer | undefined
  #closed = false

  /** Runs until `close`. */
  constructor(options: VoterChangeDriverOptions) {
    const { node, controller } = options
    this.#options = options
    node.services.throttle.config = throttleConfigOf(controller, node.nodeId)
    node.services.onEstablished = (group) => this.#schedule(group)
    this.#stopListening = controller.onChange((change) => this.#onChange(change))
    this.#setMetadataLearners()
    for (const group of node.groups()) this.#schedule(group)
  }

  close(): void {
    this.#closed = true
    this.#options.node.services.onEstablished = undefined
    this.#stopListening()
    this.#ticking?.cancel()
  }

  #onChange({ before, image, topicsChanged }: MetadataChange): void {
    const { node } = this.#options
    if (before.members !== image.members) this.#later(() => this.#setMetadataLearners())
    if (before.metadataGroup !== image.metadataGroup) this.#schedule(node.get(METADATA_LOG_ID))
    for (const topic of topicsChanged) {
      const earlier = before.topicsById.get(topic.id)?.partitions
      for (const { index, membership } of topic.partitions) {
        if (membership === earlier?.[index]?.membership) continue
        this.#schedule(node.get(logIdOf(topic, index)))
      }
    }
  }

  /** Makes every cluster member that is not a metadata voter a permanent learner of the metadata log. */
  #setMetadataLearners(): void {
    const { node, controller } = this.#options
    const members = Array.from(controller.image.members.values(), ({ nodeId, directoryId }) => ({
      nodeId,
      directoryId,
    }))
    node.get(METADATA_LOG_ID)?.peers.setStandingLearners(members)
  }

  /** Defers the work to a later event loop turn, because callers may be inside a Raft step. */
  #schedule(group: RaftGroup | undefined): void {
    if (group === undefined || !this.#isDue(group)) return
    this.#due.add(group.id)
    if (this.#isReconciling) return
    this.#isReconciling = true
    this.#later(() => this.#reconcileAll())
  }

  #isDue(group: RaftGroup): boolean {
    if (!group.raft.established) return false
    const recorded = raftMembershipOf(this.#options.controller.image, group.id)
    if (recorded === undefined) return false
    if (this.#moving.has(group) || recorded.reassignment?.step !== undefined) return true
    // Voters that differ although no step is pending mean that the metadata lost a completed reassignment, so the
    // leader must report them.
    return !areSameVoters(recorded.voters, group.voters)
  }

  async #reconcileAll(): Promise<void> {
    const { node, controller } = this.#options
    while (this.#due.size > 0 && !this.#closed) {
      const leaders = take(this.#due).flatMap((id) => {
        const group = node.get(id)
        return group?.raft.established === true ? [{ group, epoch: group.raft.term }] : []
      })
      const needsBarrier = leaders.some(({ group, epoch }) => this.#caughtUpIn.get(group) !== epoch)
      const isFresh = !needsBarrier || (await controller.catchUp()).errorCode === ErrorCode.NONE
      for (const { group, epoch } of leaders) {
        if (this.#closed || !group.raft.established || group.raft.term !== epoch) continue
        if (isFresh) this.#reconcile(group)
        else this.#retry(group.id)
      }
    }
    this.#isReconciling = false
  }

  #reconcile(group: RaftGroup): void {
    const recorded = raftMembershipOf(this.#options.controller.image, group.id)
    const step = recorded?.reassignment?.step
    this.#caughtUpIn.set(group, group.raft.term)
    group.peers.setStep(step)
    if (step === undefined) this.#moving.delete(group)
    else this.#moving.add(group)
    this.#tickSoon()
    const { committed } = group.peers
    if (recorded === undefined || committed === undefined) return
    const isDone = step !== undefined && areSameVoters(step.voters, committed.voters)
    if (!isDone && areSameVoters(recorded.voters, committed.voters)) return
    const report = { ...committed, logId: group.id, stepId: step?.id ?? null }
    this.#watch(this.#report(group, report))
  }

  async #report(group: RaftGroup, report: VoterSetReport): Promise<void> {
    if (!(await group.confirm())) return this.#retry(group.id)
    this.#reports.set(group.id, report)
    if (this.#isReporting) return
    this.#isReporting = true
    this.#later(() => this.#sendReports())
  }

  async #sendReports(): Promise<void> {
    while (this.#reports.size > 0 && !this.#closed) {
      const reports = [...this.#reports.values()].slice(0, BATCH_MAX)
      for (const { logId } of reports) this.#reports.delete(logId)
      const results = await this.#options.controller.reportConfigurations(reports)
      for (const [i, { logId }] of reports.entries()) {
        if (results[i]?.errorCode !== ErrorCode.NONE) this.#retry(logId)
      }
    }
    this.#isReporting = false
  }

  #retry(id: LogId): void {
    this.#retries.add(id)
    this.#tickSoon()
  }

  #tickSoon(): void {
    if (this.#closed || this.#moving.size + this.#retries.size === 0) return
    const { env, node } = this.#options
    this.#ticking ??= env.timers.after(TICK_MS, () => {
      this.#ticking = undefined
      for (const id of take(this.#retries)) this.#schedule(node.get(id))
      for (const group of this.#moving) {
        if (group.raft.role !== 'leader' || node.get(group.id) !== group) this.#moving.delete(group)
        else group.peers.changeIfReady()
      }
      this.#tickSoon()
    })
  }

  #later(work: () => void | Promise<void>): void {
    this.#options.env.timers.soon(() => {
      if (!this.#closed) this.#watch(Promise.resolve(work()))
    })
  }

  #watch(work: Promise<void>): void {
    work.catch((error: unknown) => {
      if (!this.#closed) this.#options.env.host.fatal('a change of voters failed', error)
    })
  }
}

function take(ids: Set<LogId>): LogId[] {
  const taken: LogId[] = []
  for (const id of ids) {
    ids.delete(id)
    if (taken.push(id) === BATCH_MAX) break
  }
  return taken
}
