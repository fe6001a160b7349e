// Tests which changes a check reports, and in which order. `log-history.test.ts` covers the comparison of eras.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { firstEpochOfEra } from '#foundation/base/era.ts'
import { NodeTimers } from '#foundation/env/node/node-clock.ts'
import type { Cluster } from '../cluster.ts'
import { LogHistory } from './log-history.ts'
import { type CurrentLog, LogReader, type PositionInLog } from './log-reader.ts'

const NODE = { host: 'leader', port: 1 }

/** `epochs` are those of the leader's log, oldest first, each with its end offset. */
async function changesOf(position: Partial<PositionInLog>, epochs: [number, number][], log: Partial<CurrentLog> = {}) {
  let requests = 0
  const request = (_api: unknown, body: () => { topics: { partitions: { leaderEpoch: number }[] }[] }) => {
    const asked = body().topics[0]!.partitions[0]!.leaderEpoch
    const [leaderEpoch, endOffset] =
      asked > epochs.at(-1)![0] ? [-1, -1] : epochs.findLast(([epoch]) => epoch <= asked)!
    requests++
    return { topics: [{ topic: 't', partitions: [{ partition: 0, errorCode: 0, leaderEpoch, endOffset }] }] }
  }
  const cluster = { env: { timers: new NodeTimers() }, connectionTo: () => ({ request }) } as unknown as Cluster
  const { changes } = await new LogReader(cluster).check(
    { topic: 't', partition: 0, topicId: 'a', offset: 50, history: LogHistory.INTACT, ...position },
    { topicId: 'a', leader: { node: NODE, epoch: epochs.at(-1)![0] }, replicasOf: () => [1], ...log },
  )
  return { changes: changes.map((change) => Object.values(change).join(' ')), requests }
}

test('a log in era 0 needs no request, whether it is intact, trimmed, shrunk or recreated', async () => {
  const cases: [Partial<CurrentLog>, string[]][] = [
    [{ logStart: 50, end: 50 }, []],
    [{ topicId: undefined }, []],
    [{ leader: { node: undefined, epoch: -1 } }, []],
    [{ logStart: 60 }, ['trimmed 50 60']],
    [{ end: 40 }, ['diverged 50 40 0']],
    [{ topicId: 'b', logStart: 5, end: 10 }, ['recreated 50 0', 'trimmed 0 5']],
  ]
  for (const [log, changes] of cases) assert.deepEqual(await changesOf({}, [[3, 90]], log), { changes, requests: 0 })
})

test('after a loss, a position goes back to the loss offset, and from there to the log start offset', async () => {
  const epochs: [number, number][] = [
    [3, 30],
    [firstEpochOfEra(1), 90],
  ]
  assert.deepEqual((await changesOf({}, epochs, { logStart: 35 })).changes, ['diverged 50 30', 'trimmed 30 35'])
  assert.deepEqual((await changesOf({ offset: 30 }, epochs)).changes, [])
  assert.deepEqual((await changesOf({ history: undefined }, epochs)).changes, [])
  await assert.rejects(
    changesOf({}, epochs, { leader: { node: undefined, epoch: epochs[1]![0] } }),
    /LEADER_NOT_AVAILABLE/,
  )
})

test("the epoch of the last batch reveals an unclean election, which begins no era in Kafka's log", async () => {
  const cases: [[number, number][], string[]][] = [
    [
      [
        [3, 50],
        [4, 90],
      ],
      [],
    ],
    [
      [
        [3, 45],
        [4, 90],
      ],
      ['diverged 50 45'],
    ],
    [
      [
        [2, 60],
        [4, 90],
      ],
      ['diverged 50 50 0'],
    ],
    [[[2, 90]], ['diverged 50 50 0']],
  ]
  for (const [epochs, changes] of cases) assert.deepEqual((await changesOf({ lastEpoch: 3 }, epochs)).changes, changes)
})
