// Tests how a node learns that a log has lost committed records, and where (law R17 in docs/laws.md).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asLogId, asNodeId, type LogId } from '#foundation/base/brand.ts'
import { CallError, type RawRpcHandler } from '#log/peers/rpc.ts'
import { KnownEras, LogEraReader, type LogEras } from './log-eras.ts'

test("R17: a log's known era only rises, and each rise is announced once", () => {
  const eras = new KnownEras()
  const id = asLogId('t-0')
  const announced: unknown[] = []
  eras.onNewEra(() => announced.push(eras.of(id)))
  eras.notice(id, asLeaderEpoch(999_999))
  assert.deepEqual([eras.isEmpty, eras.of(id)], [true, undefined])
  for (const epoch of [1_000_001, 1_000_002, 3_100_001, 2_000_001, 5]) eras.notice(id, asLeaderEpoch(epoch))
  const latest = { era: 3, isTracked: true, epoch: 3_100_001 }
  assert.deepEqual(announced, [{ era: 1, isTracked: false, epoch: 1_000_001 }, latest])
  assert.deepEqual([eras.isEmpty, eras.of(id)], [false, latest])
})

const [SELF, PEER, SILENT] = [asNodeId(1), asNodeId(2), asNodeId(3)]
const LEADERS = new Map([
  [asLogId('own'), SELF],
  [asLogId('unconfirmed'), PEER],
  [asLogId('remote'), PEER],
  [asLogId('silent'), SILENT],
])

const lostFrom = (startOffset: number): LogEras => ({
  eraStarts: [{ era: 1, isTracked: true, startOffset }],
  logStart: 0,
  logEnd: 100,
})

test("R17: a log's eras come only from its confirmed leader, with one call to each peer", async () => {
  const handlers = new Map<number, RawRpcHandler>()
  const called: number[] = []
  const start = (nodeId: typeof SELF, logEras: Readonly<Record<LogId, LogEras>>): LogEraReader =>
    new LogEraReader({
      nodeId,
      calls: {
        handle: (_, handler) => void handlers.set(nodeId, handler),
        call: (to, _, body) => {
          called.push(to)
          return to === PEER ? handlers.get(to)!(nodeId, body) : Promise.reject(new CallError('no response'))
        },
      },
      leaderOf: (id) => LEADERS.get(id),
      readLocal: (id) => Promise.resolve(logEras[id] ?? null),
    })
  start(PEER, { [asLogId('remote')]: lostFrom(20) })
  const found = await start(SELF, { [asLogId('own')]: lostFrom(10) }).read([...LEADERS.keys(), asLogId('leaderless')])
  assert.deepEqual(Object.fromEntries(found), { own: lostFrom(10), remote: lostFrom(20) })
  assert.deepEqual(called, [PEER, SILENT])
})
