// Repairs damaged ranges of a replica's log (law R5 in docs/laws.md). Damage never moves the log end, so the replica
// still votes by its recorded position. But it neither campaigns nor leads, and acknowledges nothing past the damage,
// until it has fetched the range again from the leader. A leader that finds its own log damaged transfers its
// leadership first. If that makes no progress, the replica asks the other voters too, and the group keeps working
// around the damage (`replica-repair.ts`).
//
// Compaction can make a partial repair unsafe (law R10). If the leader has removed tombstones from the range, the
// deleted keys would survive in earlier records. If this replica has removed tombstones above the range, the leader's
// records could bring deleted keys back. In both cases the replica discards its whole log and replicates it again, if
// the leader permits it (`discard-permits.ts`).
//
// Bytes that the disk fails to read may be intact. They are read again with back-off before anything is fetched or
// discarded, also on a sole voter.
//
// If the leader has the range only in tiered storage, the replica deletes its local copy too.

import { isDefect } from '#foundation/base/assert.ts'
import { asOffset, type LogId, type NodeId, type Offset } from '#foundation/base/brand.ts'
import type { RepairState } from '#foundation/base/features/scrub-terms.ts'
import type { Position } from '#foundation/base/position.ts'
import type { Env, Logger } from '#foundation/env/env.ts'
import { Limiter } from '#foundation/env/limiter.ts'
import type { InstallRequest } from '#log/raft/messages.ts'
import { batchBytesAt, lastOffsetAt, leaderEpochAt, summarizeBatches } from '#foundation/records/batch-header.ts'
import { type DamagedRange, type StoredLog, UnreadableError } from '#log/storage/store.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { binaryBody, emptyBody } from '#log/peers/rpc-bodies.ts'
import type { RpcTransport } from '#log/peers/rpc.ts'
import type { RaftGroup } from '../group/group.ts'
import { readGroupId } from '../group/group-id.ts'
import { DISCARD_PERMIT_RPC, DiscardPermits } from './discard-permits.ts'
import { FETCH_RANGE_RPC, serveRange } from './fetch-range.ts'
import { type DamagedActivity, ReplicaRepair } from './replica-repair.ts'

const CALL_MS_MAX = 5_000
const RETRY_MS = 500
/** The most replicas that one node repairs concurrently. */
const HEALING_MAX = 2
/** The most replicas that one node reads again concurrently. */
const REREADING_MAX = 4

/**
 * Asks the leader for its snapshot, because the caller's replica has lost its own. The snapshot arrives as an install.
 */
export const REQUEST_LEADER_SNAPSHOT_RPC = defineRpc({
  name: 'SNAPSHOT',
  request: binaryBody(readGroupId, (writer, id) => writer.string(id, false)),
  response: emptyBody,
})

export interface ReplicaRepairerOptions {
  readonly env: Pick<Env, 'timers'> & { readonly log?: Logger }
  readonly calls: RpcTransport
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** Whether a restored disk snapshot may have left the peer with other records at the same positions (law R16). */
  readonly mayHaveDiverged?: (peer: NodeId) => boolean
  /** Transfers the leadership to an eligible follower that is `allowed`, if there is one. */
  readonly handOver: (group: RaftGroup, allowed?: (node: NodeId) => boolean) => void
  /** Ends the process. */
  readonly failed: (what: string, error: unknown) => void
}

export interface DamagedReplica {
  readonly id: LogId
  readonly stored: Pick<StoredLog, 'damagedRanges'>
  readonly state: RepairState
}

/** One round of requests for a replica's damaged ranges. */
interface RepairAttempt {
  readonly group: RaftGroup
  readonly repair: ReplicaRepair
  /**
   * The replicas to ask, in order. One that fails to respond is removed, so that its timeout is not repeated for each
   * range.
   */
  readonly sources: Set<NodeId>
  hasAskedForPermit: boolean
}

/** The highest position that a log may acknowledge: its durable end, or the last position before any damage. */
export function lastIntactPosition({ damage, durable, epochs }: StoredLog): Position {
  if (damage === undefined || damage.from >= durable.offset) return durable
  return { epoch: epochs.epochAt(asOffset(damage.from - 1)), offset: damage.from }
}

/**
 * Returns the offset up to which a damaged replica can delete its local records instead of repairing them, or
 * undefined. This applies to damage below the leader's local start, where the records are in tiered storage, provided
 * that both logs agree up to there.
 */
export function tieredDamageEndOffset(
  { damage, epochs, end }: Pick<StoredLog, 'damage' | 'epochs' | 'end'>,
  { logStart, begin, epochs: leaders }: Pick<InstallRequest, 'logStart' | 'begin' | 'epochs'>,
): Offset | undefined {
  const epoch = leaders.at(-1)?.epoch
  if (damage === undefined || epoch === undefined || begin === logStart) return undefined
  if (damage.from >= begin || !epochs.holds({ epoch, offset: begin }, end.offset)) return undefined
  return damage.to < begin ? damage.to : begin
}

/** Repairs the damaged replicas of one node, and serves its peers' repair requests. */
export class ReplicaRepairer {
  readonly #options: ReplicaRepairerOptions
  readonly #fetches = new Limiter(HEALING_MAX)
  readonly #rereads = new Limiter(REREADING_MAX)
  /** The replicas that are being repaired or are waiting for repair. */
  readonly #damaged = new Map<RaftGroup, ReplicaRepair>()
  /** The corrupt replicas that had no other replica to repair from. */
  readonly #soleVoters = new Set<RaftGroup>()
  readonly #closing = new AbortController()

  constructor(options: ReplicaRepairerOptions) {
    this.#options = options
    const failed = (error: unknown): void => options.failed('the verification of a log', error)
    const permits = new DiscardPermits({
      ...options,
      timers: options.env.timers,
      closing: this.#closing.signal,
      failed,
    })
    DISCARD_PERMIT_RPC.serve(options.calls, ({ log, term }, from) => permits.answer(log, term, from))
    FETCH_RANGE_RPC.serve(options.calls, (range, from) => {
      const groupOf = (): RaftGroup | undefined => options.groupOf(range.log)
      groupOf()?.followers.askedForRepair(from)
      return serveRange(groupOf, range)
    })
    REQUEST_LEADER_SNAPSHOT_RPC.serve(options.calls, (id, from) => {
      options.groupOf(id)?.sendSnapshot(from)
      return null
    })
  }

  /**
   * Starts repairing a damaged replica, and retries until it succeeds. Only logs the corruption of a sole voter.
   * Idempotent.
   */
  heal(group: RaftGroup): void {
    // The earlier damage may have vanished before this one was found. In between, the replica acknowledged its whole
    // log.
    const running = this.#damaged.get(group)
    if (running !== undefined) running.hasAcknowledged = true
    if (this.#closing.signal.aborted || this.#damaged.has(group)) return
    const { id, stored } = group
    const { log } = this.#options.env
    const range = { event: 'damage', log: id, from: stored.damage?.from, to: stored.damage?.to }
    if (!canRecover(group)) {
      log?.error('the only replica of a partition has corrupt data', range)
      this.#soleVoters.add(group)
      return
    }
    this.#soleVoters.delete(group)
    const repair = new ReplicaRepair(group)
    this.#damaged.set(group, repair)
    if (stored.isUnreadable) log?.error('the disk failed to read a replica, and the read will be retried', range)
    else log?.error('a replica has corrupt data, which will be fetched again', range)
    void this.#healAll(group, repair)
  }

  /** Whether a damaged replica may acknowledge or lead despite its damage, because its repair is stuck (law R5). */
  toleratesDamage(group: RaftGroup, activity: DamagedActivity): boolean {
    const isAllowed = this.#damaged.get(group)?.allows(activity) === true
    if (isAllowed && activity === 'acknowledging') this.#damaged.get(group)!.hasAcknowledged = true
    return isAllowed
  }

  /** The state of a damaged replica's repair. */
  stateOf(id: LogId): RepairState {
    const group = this.#options.groupOf(id)
    if (group === undefined) return 'waiting'
    return this.#damaged.get(group)?.state ?? (canRecover(group) ? 'waiting' : 'unrepairable')
  }

  *damaged(): Iterable<DamagedReplica> {
    for (const group of [...this.#soleVoters, ...this.#damaged.keys()]) {
      const { id, stored } = group
      if (this.#options.groupOf(id) !== group || stored.damage === undefined) this.#soleVoters.delete(group)
      else yield { id, stored, state: this.stateOf(id) }
    }
  }

  close(): void {
    this.#closing.abort()
    this.#damaged.clear()
  }

  async #healAll(group: RaftGroup, repair: ReplicaRepair): Promise<void> {
    const { stored } = group
    const { pacing } = repair
    const isDamaged = (): boolean => stored.damage !== undefined || group.needsSnapshot
    while (this.#isUnderRepair(group) && isDamaged() && canRecover(group)) {
      this.#options.handOver(group, (node) => !repair.isCorrupt(node))
      pacing.observe(stored.isUnreadable)
      if (pacing.takeReread()) {
        await this.#rereads.within(() => this.#reread(group))
        continue
      }
      const leader = group.raft.role === 'leader' ? undefined : group.raft.leader
      const lacksSnapshot = group.needsSnapshot || hasLogStartPassedDamage(group)
      if (leader !== undefined && lacksSnapshot) await this.#askForSnapshot(group, leader)
      const { withholdsAcks } = repair
      const further = pacing.mayFetch && (await this.#fetchFromAny(group, repair, leader))
      if (withholdsAcks) this.#setWithholdsAcks(group, repair, false)
      if (further) pacing.progressed()
      if (further && !group.needsSnapshot) continue
      await sleepFor(this.#options.env.timers, RETRY_MS, this.#closing.signal)
      pacing.waited(RETRY_MS)
    }
    const isPresent = this.#isUnderRepair(group)
    this.#damaged.delete(group)
    if (!isPresent) return
    // A sole voter has turned out to be corrupt, which `heal` logs.
    if (isDamaged()) return this.heal(group)
    this.#options.env.log?.info('a damaged replica was repaired', { event: 'damage', log: group.id })
    group.repairChanged()
  }

  async #reread({ id, stored }: RaftGroup): Promise<void> {
    try {
      await stored.reread()
    } catch (error) {
      if (isDefect(error)) return this.#options.failed(`the repair of ${id}`, error)
      this.#options.env.log?.warn('an unreadable replica could not be read again', { log: id, error: String(error) })
    }
  }

  #isUnderRepair(group: RaftGroup): boolean {
    return this.#damaged.has(group) && this.#options.groupOf(group.id) === group
  }

  /**
   * Fetches the lowest damaged range from the leader or, when that is due, every range from any voter. Returns true if
   * it made progress.
   */
  async #fetchFromAny(group: RaftGroup, repair: ReplicaRepair, leader: NodeId | undefined): Promise<boolean> {
    const { raft, stored } = group
    const asksAll = stored.damage !== undefined && repair.pacing.takeWiderSearch()
    const others = asksAll ? raft.voters.nodes.filter((node) => node !== raft.self && node !== leader) : []
    const sources = new Set(leader === undefined ? others : [leader, ...others])
    if (sources.size === 0) return false
    const attempt = { group, repair, sources, hasAskedForPermit: false }
    if (await this.#fetches.within(() => this.#fetchRanges(attempt, asksAll))) return true
    if (!asksAll || !this.#isUnderRepair(group)) return false
    if (repair.stuck()) {
      const fields = { event: 'damage', log: group.id, from: stored.damage?.from, to: stored.damage?.to }
      this.#options.env.log?.error('every replica of a partition has corrupt data, so it keeps working with it', fields)
    }
    group.repairChanged()
    return false
  }

  async #fetchRanges(attempt: RepairAttempt, triesAll: boolean): Promise<boolean> {
    const { group, repair } = attempt
    const { stored } = group
    // The disk may have returned while this replica waited for its turn.
    if (stored.isUnreadable) await this.#reread(group)
    if (stored.damage === undefined) return true
    const { withholdsAcks } = repair
    let hasProgressed = false
    for (const range of triesAll ? repair.inTurn(stored.damagedRanges) : [stored.damage]) {
      try {
        if (await this.#fetchRange(attempt, range)) hasProgressed = true
      } catch (error) {
        this.#warnNotYet(group, error)
        if (error instanceof UnreadableError) {
          repair.pacing.readBackFailed()
          if (triesAll) repair.resumeAfter(range)
          break
        }
      }
      if (!this.#isUnderRepair(group)) return false
      if (stored.damage === undefined) return true
      // The second request for a permit must follow a wait (`#discard`).
      if (repair.withholdsAcks && !withholdsAcks) return false
    }
    return hasProgressed
  }

  async #fetchRange(attempt: RepairAttempt, range: DamagedRange): Promise<boolean> {
    const { stored } = attempt.group
    // Skip damage below the local start. The leader may no longer have those records, and the damage disappears when
    // its segment is deleted.
    let from = asOffset(Math.max(range.from, stored.localStart))
    while (from < range.to) {
      const bytes = await this.#fetchPiece(attempt, { from, to: range.to })
      if (bytes === undefined) return false
      const next = await stored.repair(bytes, summarizeBatches(bytes))
      if (next <= from) return false
      from = next
    }
    return true
  }

  /** Returns the first usable batches that a source has. It may discard the log instead. */
  async #fetchPiece(attempt: RepairAttempt, { from, to }: DamagedRange): Promise<Uint8Array | undefined> {
    const { group, repair, sources } = attempt
    const { id, raft, stored } = group
    for (const source of sources) {
      const { term } = raft
      const answer = await FETCH_RANGE_RPC.call(this.#options.calls, source, { log: id, from, to }, CALL_MS_MAX).catch(
        (error: unknown) => (source === raft.leader ? this.#warnNotYet(group, error) : undefined),
      )
      if (!this.#isUnderRepair(group) || stored.damage === undefined) return undefined
      if (answer === undefined || this.#options.mayHaveDiverged?.(source) === true) {
        sources.delete(source)
        continue
      }
      repair.heard(source, answer)
      const isLeader = source === raft.leader && term === raft.term
      if (answer.elsewhere) {
        // The range is only in tiered storage. Request an install, which tells this replica up to where it can delete
        // its lowest range instead (`tieredDamageEndOffset`).
        if (from < stored.damage.to) await this.#askForSnapshot(group, source)
      } else if (answer.tombstonesRemovedBelow > from || stored.tombstonesRemovedBelow > to) {
        if (!isLeader || !repair.pacing.mayDiscard || attempt.hasAskedForPermit) continue
        attempt.hasAskedForPermit = true
        if (await this.#discard(group, repair)) return undefined
      } else if (answer.bytes.length > 0 && (isLeader || hasOwnEpochs(stored, answer.bytes))) {
        return answer.bytes
      }
    }
    return undefined
  }

  #warnNotYet({ id }: RaftGroup, error: unknown): undefined {
    if (isDefect(error)) this.#options.failed(`the repair of ${id}`, error)
    else this.#options.env.log?.warn('a damaged replica could not be repaired yet', { log: id, error: String(error) })
  }

  async #askForSnapshot({ id }: RaftGroup, leader: NodeId): Promise<void> {
    await REQUEST_LEADER_SNAPSHOT_RPC.tryCall(this.#options.calls, leader, id, CALL_MS_MAX)
  }

  /** Discards the replica's log if the leader permits it. Returns whether the log was discarded. */
  async #discard(group: RaftGroup, repair: ReplicaRepair): Promise<boolean> {
    const { calls, env, mayHaveDiverged } = this.#options
    const { id, raft, stored } = group
    const { term, leader } = raft
    const intactTo = stored.damage!.from
    // New damage or a read error may end the acknowledgements during the request, too late for the leader's check.
    repair.hasAcknowledged = repair.allows('acknowledging')
    const permit = (await DISCARD_PERMIT_RPC.tryCall(calls, leader!, { log: id, term }, CALL_MS_MAX)) ?? 'refused'
    if (!this.#isUnderRepair(group) || raft.term !== term || stored.damage === undefined) return false
    // Keep the log if this replica has acknowledged more of it since the leader's check. Also keep it if the leader may
    // have diverged, because this may then be the last copy of its records (law R16).
    if (stored.damage.from > intactTo || mayHaveDiverged?.(leader!) === true) return false
    if (repair.asked(permit)) {
      const what =
        'a corrupt offset range cannot be repaired in place, because compaction has removed tombstones from it: the replica ' +
        'will replicate its whole log again once the other replicas can form a majority without it'
      env.log?.warn(what, { log: id, permit, voters: group.voters.length })
    }
    if (permit !== 'granted') return false
    // Records may have been committed with this replica's acknowledgement since the leader checked that the others hold
    // the commit position. So stop acknowledging, and have the leader check again in the next attempt.
    if (repair.hasAcknowledged || repair.allows('acknowledging')) {
      this.#setWithholdsAcks(group, repair, true)
      return false
    }
    group.distrust()
    return true
  }

  #setWithholdsAcks(group: RaftGroup, repair: ReplicaRepair, withholdsAcks: boolean): void {
    repair.withholdsAcks = withholdsAcks
    if (this.#isUnderRepair(group)) group.repairChanged()
  }
}

/** By log matching, batches with this log's epochs are this log's batches, whichever replica they come from. */
function hasOwnEpochs({ epochs }: StoredLog, batches: Uint8Array): boolean {
  for (let at = 0; at < batches.length; at += batchBytesAt(batches, at)) {
    if (leaderEpochAt(batches, at) !== epochs.epochAt(lastOffsetAt(batches, at))) return false
  }
  return true
}

/** A sole voter has no replica to fetch from, so it can only read again, or wait for voters that have a snapshot. */
const canRecover = ({ isSoleVoter, needsSnapshot, stored }: RaftGroup): boolean =>
  !isSoleVoter || stored.isUnreadable || needsSnapshot

/**
 * Whether the group's log start has advanced past some of the damage, so that the leader no longer has those records
 * (law R10). This replica then needs the leader's snapshot to advance its own log start, because it cannot build one
 * from damaged records.
 */
function hasLogStartPassedDamage({ raft, stored }: RaftGroup): boolean {
  const { damage, logStart } = stored
  return damage !== undefined && raft.logStart > logStart && raft.logStart > damage.from
}
