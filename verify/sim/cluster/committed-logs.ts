// Records what the main cluster commits, as the reference for features that copy other features' topics. It observes the leaders'
// appends and the Raft invariants' commit positions, so it sends no requests and misses no record that is deleted early.

import assert from 'node:assert/strict'
import { asLogId, type LogId } from '#foundation/base/brand.ts'
import { RaftGroup } from '#log/replication/group/group.ts'
import type { SimTopicPartition } from '../client/client.ts'
import { replaceMethod } from '../world/replace.ts'
import type { World } from '../world/world.ts'
import { inEachBuild } from './builds.ts'
import { type CommitAdvance, CommittedLog } from './committed-log.ts'

interface Append {
  readonly epoch: number
  readonly baseOffset: number
  readonly batches: Uint8Array
}

interface LogHistory {
  /** Includes appends that were never committed. */
  readonly appends: Append[]
  readonly advances: CommitAdvance[]
  logStart: number
}

export class CommittedLogs {
  readonly #world: World
  readonly #histories = new Map<LogId, LogHistory>()

  constructor(world: World) {
    this.#world = world
    for (const { prototype } of inEachBuild(world.plan, RaftGroup, 'log/replication/group/group.ts')) {
      world.instrument(
        replaceMethod(prototype, 'append', (group, append, args) => {
          const result = append(...args)
          if (result.kind !== 'accepted') return result
          const { baseOffset, end } = result
          this.#historyOf(group.id).appends.push({ epoch: end.epoch, baseOffset, batches: new Uint8Array(args[0]) })
          return result
        }),
      )
    }
    world.invariants.watches.push({
      stepped: (_node, { id, raft, stored }) => {
        const history = this.#historyOf(id)
        const end = raft.commit.offset
        if (end > (history.advances.at(-1)?.end ?? 0)) history.advances.push({ atMs: world.nowMs, end })
        history.logStart = Math.max(history.logStart, stored.logStart)
      },
    })
  }

  /** What the partition has committed so far. */
  of({ topic, partition }: SimTopicPartition): CommittedLog {
    const { invariants } = this.#world
    const id = asLogId(`${invariants.image!.topics.get(topic)!.id}-${partition}`)
    const { appends, advances, logStart } = this.#historyOf(id)
    const end = invariants.committedOf(id)
    const committed = appends
      .filter(({ epoch, baseOffset }) => baseOffset < end && invariants.epochAt(id, baseOffset) === epoch)
      .toSorted((a, b) => a.baseOffset - b.baseOffset)
    const log = new CommittedLog(Buffer.concat(committed.map(({ batches }) => batches)), [...advances], logStart)
    assert.equal(log.records.length, end, `the recorded appends of ${topic}-${partition} do not add up to its log`)
    return log
  }

  #historyOf(id: LogId): LogHistory {
    return this.#histories.getOrInsertComputed(id, () => ({ appends: [], advances: [], logStart: 0 }))
  }
}
