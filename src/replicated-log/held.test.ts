// Tests `ReplicatedLog` with three voters: waiting until all replicas have a batch (min.insync.replicas above a majority), even if
// the leader persists it last, reporting a leadership transfer in progress, and what a leader reports once its followers are gone.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '../base/brand.ts'
import { Simulation } from '../env/sim/simulation.ts'
import type { RaftGroup } from '../replication/group/group.ts'
import { GROUP, SimMember } from '../replication/testing/sim-members.ts'
import { RaftLog } from './raft-log.ts'
import type { CommitOutcome } from './replicated-log.ts'
import { opaqueBatch } from './testing/batches.ts'

const CONFIG = { segmentBytes: 1 << 20, segmentMs: 1e9, indexIntervalBytes: 4096 }

async function ledByOne() {
  const simulation = new Simulation(1)
  const members = [1, 2, 3].map((id) => new SimMember(simulation, id, [1, 2, 3]))
  for (const member of members) await member.start(undefined)
  const voters = members.map(({ nodeId, store }) => ({ nodeId: asNodeId(nodeId), directoryId: store!.directoryId }))
  const logs: RaftLog[] = []
  const groups: RaftGroup[] = []
  for (const { node } of members) {
    const spec = { id: GROUP, directory: 'group-0', config: CONFIG, descriptor: { voters } }
    const opening = node!.open(spec, (group) => {
      const log = new RaftLog(group, { fatal: () => assert.fail('fatal') })
      logs.push(log)
      groups.push(group)
      return log
    })
    await simulation.settle(opening)
  }
  const leads = ({ role }: RaftLog): boolean => role.kind === 'leader' && role.established
  const until = (until: () => boolean): Promise<unknown> =>
    simulation.run({ until, untilMs: simulation.nowMs + 30_000 })
  await until(() => logs.some(leads))
  const at = logs.findIndex(leads)
  const log = logs[at]!
  await until(() =>
    logs.every(({ highWatermark, role }) => highWatermark === log.highWatermark && role.epoch === log.role.epoch),
  )
  await simulation.run({ untilMs: simulation.nowMs + 1_000 })
  const [{ host }, next] = [members[at]!, members[(at + 1) % members.length]!]
  return { until, log, group: groups[at]!, host, successor: asNodeId(next.nodeId), followers: members.toSpliced(at, 1) }
}

test('whenHeld resolves for a batch that the followers persist before their leader', async () => {
  const { until, log, host } = await ledByOne()
  host.stallDisk(50)
  const result = log.append(opaqueBatch(1))
  assert.ok(result.kind === 'accepted')
  let outcome: string | undefined
  void log.whenHeld(result.end, 3).then(({ kind }) => (outcome = kind))
  await until(() => outcome !== undefined)
  assert.equal(outcome, 'committed')
})

test('a leader that is transferring leadership reports handsOver and rejects new appends', async () => {
  const { until, log, group, successor } = await ledByOne()
  assert.equal(log.handsOver, false)
  group.transfer(successor)
  assert.deepEqual([log.role.kind, log.handsOver], ['leader', true])
  assert.deepEqual(log.append(opaqueBatch(1)), { kind: 'rejected', reason: 'not-leader' })
  await until(() => log.role.kind === 'follower')
  assert.equal(log.handsOver, false)
})

test('a leader that loses its followers confirms no read, and leaves the outcome of its appends unknown', async () => {
  const { until, log, followers } = await ledByOne()
  const outcomes: Record<string, CommitOutcome> = {}
  void log.readBarrier().then((outcome) => (outcomes['earlier read'] = outcome))
  await until(() => 'earlier read' in outcomes)
  for (const follower of followers) follower.kill()
  const result = log.append(opaqueBatch(1))
  assert.ok(result.kind === 'accepted')
  void log.whenCommitted(result.end).then((outcome) => (outcomes['append'] = outcome))
  void log.readBarrier().then((outcome) => (outcomes['read'] = outcome))
  await until(() => 'append' in outcomes && 'read' in outcomes)
  assert.deepEqual(outcomes, {
    'earlier read': { kind: 'committed' },
    append: { kind: 'unknown', reason: 'quorum-lost' },
    read: { kind: 'unknown', reason: 'leadership-lost' },
  })
})
