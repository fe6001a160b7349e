// Damage of a replica's bytes, and its healing (law R5). The log end never moves for it: the replica votes by its recorded
// position. But it neither campaigns nor leads, and acknowledges nothing past the damage, until it has fetched the range again
// from the group's leader. A leader that finds its own bytes damaged hands over first.
//
// Law R10: a range that lacks the tombstones which the leader removed there would keep what they ended below it; and one from
// the leader may hold what tombstones above it ended that are gone here. Then the range alone can't be fetched: the replica
// forgets its log as a whole and is suspect, if the leader can spare it meanwhile.
//
// What the leader has let go of, since another place has it for readers, the replica lets go of too.

import { asOffset, type LogId, type NodeId, type Offset } from '../../base/brand.ts'
import type { Position } from '../../base/position.ts'
import type { Env, Logger } from '../../env/env.ts'
import { Limiter } from '../../env/limiter.ts'
import type { InstallRequest } from '../../raft/messages.ts'
import { summarizeBatches } from '../../records/batch-header.ts'
import { StoreError, type StoredLog } from '../../storage/store.ts'
import { Level } from '../../base/format-level.ts'
import { sleepFor } from '../../env/retry.ts'
import { defineRpc } from '../../peers/define-rpc.ts'
import { binaryBody, emptyBody } from '../../peers/rpc-bodies.ts'
import type { RpcTransport } from '../../peers/rpc.ts'
import type { Reader } from '../../protocol/reader.ts'
import type { Writer } from '../../protocol/writer.ts'
import type { RaftGroup } from '../group/group.ts'
import { type LogRange, readGroupId, readLogRange, writeLogRange } from '../group/group-id.ts'
import { canSpare } from './spare.ts'

/** Of one answer; at least one batch comes, whatever its size. Small, since it shares the lane of the heartbeats. */
const ANSWER_BYTES_MAX = 256 * 1024
const CALL_MS_MAX = 5_000
const RETRY_MS = 500
/** Replicas of a node that heal at once. */
const HEALING_MAX = 2

/** To the leader: the bytes of a damaged range. */
export const FETCH_RANGE_RPC = defineRpc({
  name: 'FETCH_RANGE',
  since: Level.FIRST,
  request: binaryBody(readRange, writeLogRange),
  response: binaryBody(readAnswer, writeAnswer),
})

/** To the leader: the caller's replica has lost its snapshot. The snapshot arrives as an install. */
export const SNAPSHOT_RPC = defineRpc({
  name: 'SNAPSHOT',
  since: Level.FIRST,
  request: binaryBody(readGroupId, (writer, id) => writer.string(id, false)),
  response: emptyBody,
})

export interface HealingOptions {
  readonly env: Pick<Env, 'timers'> & { readonly log?: Logger }
  readonly calls: RpcTransport
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** A leader whose bytes are damaged hands over to a follower that can take it, if there is one. */
  readonly handOver: (group: RaftGroup) => void
}

/** Up to where a damaged log may acknowledge: the last position before the damage. */
export function soundEnd({ damage, durable, epochs }: StoredLog): Position {
  if (damage === undefined || damage.from >= durable.offset) return durable
  return { epoch: epochs.epochAt(asOffset(damage.from - 1)), offset: damage.from }
}

/**
 * What is damaged below where the leader's bytes begin nobody sends, and nobody has to: another place has it for readers. So this
 * replica lets go of it, up to there, if that is the same log.
 */
export function healedByRelease(
  { damage, epochs, end }: Pick<StoredLog, 'damage' | 'epochs' | 'end'>,
  { logStart, begin, epochs: leaders }: Pick<InstallRequest, 'logStart' | 'begin' | 'epochs'>,
): Offset | undefined {
  const epoch = leaders.at(-1)?.epoch
  if (damage === undefined || epoch === undefined || begin === logStart) return undefined
  if (damage.from >= begin || !epochs.holds({ epoch, offset: begin }, end.offset)) return undefined
  return damage.to < begin ? damage.to : begin
}

/** Of one node. */
export class Healing {
  readonly #options: HealingOptions
  readonly #limiter = new Limiter(HEALING_MAX)
  /** Replicas that are healing or wait for it. */
  readonly #sick = new Set<RaftGroup>()
  readonly #closing = new AbortController()

  constructor(options: HealingOptions) {
    this.#options = options
    FETCH_RANGE_RPC.serve(options.calls, (range, from) => this.#serve(from, range))
    SNAPSHOT_RPC.serve(options.calls, (id, from) => {
      options.groupOf(id)?.sendSnapshot(from)
      return null
    })
  }

  /** The replica has damage: it is healed, however long that takes, where there are others. Idempotent. */
  heal(group: RaftGroup): void {
    if (this.#closing.signal.aborted || this.#sick.has(group)) return
    const { id, stored } = group
    const { log } = this.#options.env
    const range = { event: 'damage', log: id, from: stored.damage?.from, to: stored.damage?.to }
    if (group.isSoleVoter) {
      log?.error('the only replica of a partition has corrupt data', range)
      return
    }
    this.#sick.add(group)
    log?.error('a replica has corrupt data, which will be fetched again', range)
    void this.#healAll(group)
  }

  close(): void {
    this.#closing.abort()
    this.#sick.clear()
  }

  async #healAll(group: RaftGroup): Promise<void> {
    const { stored } = group
    while (this.#isSick(group) && (stored.damage !== undefined || group.needsSnapshot)) {
      this.#options.handOver(group)
      const leader = group.raft.leader
      const elsewhere = leader !== undefined && group.raft.role !== 'leader'
      const lacksSnapshot = group.needsSnapshot || isPassedBy(group)
      if (elsewhere && lacksSnapshot) await this.#askForSnapshot(group, leader)
      const further = elsewhere && (await this.#limited(() => this.#fetchRange(group, leader)))
      if (!further || group.needsSnapshot) await sleepFor(this.#options.env.timers, RETRY_MS, this.#closing.signal)
    }
    const isWhole = this.#isSick(group)
    this.#sick.delete(group)
    if (!isWhole) return
    this.#options.env.log?.info('a damaged replica was repaired', { event: 'damage', log: group.id })
    group.healed()
  }

  #isSick(group: RaftGroup): boolean {
    return this.#sick.has(group) && this.#options.groupOf(group.id) === group
  }

  #limited<T>(run: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#limiter.run(() => {
        void run()
          .then(resolve, reject)
          .finally(() => this.#limiter.release())
      })
    })
  }

  /** True when it got further. */
  async #fetchRange(group: RaftGroup, leader: NodeId): Promise<boolean> {
    const { stored } = group
    const { damage } = stored
    if (damage === undefined) return true
    try {
      // The leader may have nothing below the log start; what is damaged there goes with the segment.
      let from = asOffset(Math.max(damage.from, stored.localStart))
      while (from < damage.to) {
        const range = { log: group.id, from, to: damage.to }
        const answer = await FETCH_RANGE_RPC.call(this.#options.calls, leader, range, CALL_MS_MAX)
        const { tombstonesRemovedBelow, spared, elsewhere, bytes } = answer
        if (!this.#isSick(group)) return false
        if (elsewhere) {
          // Its install says where the leader's bytes begin (`healedByRelease`).
          await this.#askForSnapshot(group, leader)
          return false
        }
        if (tombstonesRemovedBelow > from || stored.tombstonesRemovedBelow > damage.to) {
          return this.#distrust(group, spared)
        }
        if (bytes.length === 0) return false
        const next = await stored.repair(bytes, summarizeBatches(bytes))
        if (next <= from) return false
        from = next
      }
      return true
    } catch (error) {
      this.#options.env.log?.warn('a damaged replica could not be repaired yet', {
        log: group.id,
        error: String(error),
      })
      return false
    }
  }

  async #askForSnapshot({ id }: RaftGroup, leader: NodeId): Promise<void> {
    await SNAPSHOT_RPC.tryCall(this.#options.calls, leader, id, CALL_MS_MAX)
  }

  /** True when it was done. */
  #distrust(group: RaftGroup, spared: boolean): boolean {
    const what =
      'a corrupt offset range cannot be repaired in place, because compaction has removed tombstones from it: the replica ' +
      'will replicate its whole log again once the other replicas can form a majority without it'
    this.#options.env.log?.warn(what, { log: group.id, spared, voters: group.voters.length })
    if (spared) group.distrust()
    return spared
  }

  /** As leader: what the other asked for, if this replica is sure of it; no bytes otherwise. */
  async #serve(from: NodeId, range: LogRange): Promise<Answer> {
    const bytes = await this.#read(range)
    const group = this.#options.groupOf(range.log)
    // As of after the read: what is gone may be missing from it.
    const tombstonesRemovedBelow = group?.stored.tombstonesRemovedBelow ?? asOffset(0)
    const spared = group !== undefined && canSpare(group, from)
    const elsewhere = group !== undefined && group.raft.role === 'leader' && isElsewhere(group, range.from)
    return { tombstonesRemovedBelow, spared, elsewhere, bytes }
  }

  async #read({ log, from, to }: LogRange): Promise<Uint8Array> {
    const group = this.#options.groupOf(log)
    if (group === undefined || group.raft.role !== 'leader') return NOTHING
    const { stored } = group
    if (to > stored.end.offset) return NOTHING
    try {
      const { chunks } = await stored.read({ from, below: to, maxBytes: ANSWER_BYTES_MAX })
      return Buffer.concat(chunks)
    } catch (error) {
      if (error instanceof StoreError) return NOTHING
      throw error
    }
  }
}

/**
 * Law R10: the log start is past some of the damage, so that the leader has nothing to heal that with, and can't move here: a
 * snapshot must be there before, and can't be taken from bytes that are damaged. The leader's will do.
 */
function isPassedBy({ raft, stored }: RaftGroup): boolean {
  const { damage, logStart } = stored
  return damage !== undefined && raft.logStart > logStart && raft.logStart > damage.from
}

const isElsewhere = ({ stored: { logStart, localStart } }: RaftGroup, from: Offset): boolean =>
  localStart > logStart && from < localStart

interface Answer {
  readonly tombstonesRemovedBelow: Offset
  /** The replica that asks may forget its log: all others are whole. */
  readonly spared: boolean
  /** The leader has no bytes there itself, and readers get them from another place. */
  readonly elsewhere: boolean
  /** Whole batches; none: not now. */
  readonly bytes: Uint8Array
}

/** The second is said since level 6 of formats, before which no replica lets go of anything. */
const SPARED = 1
const ELSEWHERE = 2

function writeAnswer(writer: Writer, { tombstonesRemovedBelow, spared, elsewhere, bytes }: Answer): void {
  writer.int64(tombstonesRemovedBelow)
  writer.int8((spared ? SPARED : 0) | (elsewhere ? ELSEWHERE : 0))
  writer.bytes(bytes)
}

function readAnswer(reader: Reader): Answer {
  const tombstonesRemovedBelow = asOffset(reader.int64())
  const said = reader.uint8()
  const [spared, elsewhere] = [(said & SPARED) > 0, (said & ELSEWHERE) > 0]
  return { tombstonesRemovedBelow, spared, elsewhere, bytes: reader.rest() }
}

function readRange(reader: Reader): LogRange {
  const { log, from, to } = readLogRange(reader)
  if (from < 0 || to <= from || reader.remaining > 0) reader.fail(`a range from ${from} to ${to}`)
  return { log, from, to }
}

const NOTHING = new Uint8Array(0)
