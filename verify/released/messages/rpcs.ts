// The RPCs between nodes. Most of them encode their bodies inline, so a sample plays both the caller and the callee.

import assert from 'node:assert/strict'
import { SkippedOffsets, type SkippedOffsetsOptions } from '../../../src/admin/metrics/skipped-offsets.ts'
import { NodeClusterProbe } from '../../../src/admin/scaling/cluster-probe.ts'
import { asLeaderEpoch, asLogId, asNodeId } from '../../../src/base/brand.ts'
import { Level, LEVEL_FEATURE } from '../../../src/base/format-level.ts'
import { CallMethod } from '../../../src/peers/methods.ts'
import type { CallHandler, Rpc } from '../../../src/peers/rpc.ts'
import { Simulation } from '../../../src/env/sim/simulation.ts'
import { FakeClock } from '../../../src/env/testing/fake-clock.ts'
import type { ReplicatedLog } from '../../../src/replicated-log/replicated-log.ts'
import * as today from '../formats/all.ts'
import { plain } from '../formats/format.ts'
import { talk } from '../talk.ts'
import type { Sample } from './sample.ts'

type MethodName = keyof typeof CallMethod

const [one, four] = [asNodeId(1), asNodeId(4)]
const leader = { nodeId: four, epoch: asLeaderEpoch(1) }

/** Calls go to the handler that was registered last. `sent` gets each request and its response. */
function loopback(expected: number) {
  let handler: CallHandler | undefined
  const sent: Uint8Array[] = []
  const calls: Pick<Rpc, 'call' | 'handle'> = {
    handle: (method, one) => {
      assert.equal(method, expected)
      handler = one
    },
    call: async (_, method, body) => {
      assert.equal(method, expected)
      const response = await handler!(one, body)
      sent.push(body, response)
      return response
    },
  }
  return { calls, sent }
}

/** The leader has partition 0, whose offsets 7 to 9 are markers, and lacks partition 1. */
const skippedOffsets: Sample = async () => {
  const { calls, sent } = loopback(18)
  const timers = new FakeClock()
  const position = { topic: 't', partition: 0, offset: 2, readCommitted: true }
  const asking = new SkippedOffsets({
    timers,
    calls,
    host: { leaderOf: () => leader },
    controller: { image: { features: new Map([[LEVEL_FEATURE, Level.LINK]]), topics: new Map([['t', { id: 'id' }]]) } },
    partitions: { getById: () => undefined },
    positions: () => [position, { ...position, partition: 1, readCommitted: false }],
  } as unknown as SkippedOffsetsOptions)
  const partition = {
    log: { logStart: 4, highWatermark: 10 },
    lastStableOffset: 10,
    producers: { state: { ledger: { isUnused: false, recordsEnd: 7 } } },
    countUndelivered: () => Promise.resolve(5),
  }
  const getById = (_: string, index: number): unknown => (index === 0 ? partition : undefined)
  void new SkippedOffsets({ timers, calls, partitions: { getById } } as unknown as SkippedOffsetsOptions)
  await asking.refresh()
  const counts = [asking.of(position), asking.withDeleted(position), asking.of({ ...position, offset: 8 })]
  assert.deepEqual(counts, [5, 7, 2])
  return sent
}

const diskUsage: Sample = async () => {
  const { calls, sent } = loopback(23)
  const logId = asLogId('t-0')
  const { disk, timers } = new Simulation(1).host('node').boot()
  Object.assign(disk, { freeBytes: async () => 30, sizeBytes: async () => 100 })
  const probe = new NodeClusterProbe({
    env: { disk, timers },
    dataDir: '/',
    knowsMethod: () => true,
    isTrusted: () => true,
    host: {
      nodeId: one,
      isUp: () => true,
      isLeaderEligible: () => true,
      get: (id) => (id === logId ? ({ bytes: 7 } as ReplicatedLog) : undefined),
      leaderOf: () => leader,
    },
    calls,
  })
  assert.deepEqual(await probe.diskOf(four), { freeBytes: 30, totalBytes: 100 })
  assert.deepEqual(await probe.sizesOf([logId, asLogId('t-1')]), new Map([[logId, 7]]))
  return sent
}

const CALL_METHOD_AT = 5

/** The frames of one method in a conversation of `formats/`: its calls, and the responses to them. */
function framesOf(which: number, name: MethodName): Sample {
  return async () => {
    const { heard, learned } = today.conversations[which]!
    const { said, ...understood } = await talk(today, today, which)
    assert.deepEqual(plain(understood), plain({ heard, learned }))
    const frames = said.map((frame) => Buffer.from(frame))
    const callIdOf = (frame: Buffer): number => frame.readUInt32BE(1)
    const isCall = (frame: Buffer): boolean =>
      frame[0] === today.FrameKind.CALL && frame.readUInt16BE(CALL_METHOD_AT) === CallMethod[name]
    const ids = new Set(frames.filter(isCall).map(callIdOf))
    return frames.filter((frame) => ids.has(callIdOf(frame)))
  }
}

export const rpcSamples: readonly (readonly [name: string, Sample])[] = [
  ...today.conversations.flatMap(({ methods }, which) =>
    methods.map((name) => [`rpc ${name}`, framesOf(which, name)] as const),
  ),
  ['rpc SKIPPED_OFFSETS', skippedOffsets],
  ['rpc DISK_USAGE', diskUsage],
]

/** The RPCs whose bytes are pinned beside their code: the test file, and the test's name. */
export const PINNED_ELSEWHERE: Readonly<Partial<Record<MethodName, readonly [file: string, test: string]>>> = {
  CONTROLLER: ['verify/released/messages.test.ts', 'every controller command has a fixture'],
  BUILD: ['src/peers/peer-levels.test.ts', 'a build says its levels and its version'],
  STOPPING: ['src/peers/stop-order.test.ts', 'what nodes tell each other keeps its bytes'],
  TRANSACTION_COORDINATOR: ['src/transactions/rpc/messages.test.ts', 'a join'],
  TRANSACTION_MARKERS: ['src/transactions/rpc/messages.test.ts', 'a marker'],
  SHARE_STATE: ['src/share/rpc-formats.test.ts', 'the RPCs of level 10'],
  SHARE_PARTITION: ['src/share/rpc-formats.test.ts', 'the RPCs of level 10'],
  SHARE_PAUSE: ['src/share/rpc-formats.test.ts', 'the RPC of level 15'],
  SCHEMA_REGISTRY: ['src/schema-registry/formats.test.ts', 'the records and RPCs of level 11'],
  CATCH_UPS: ['src/replication/catch-up/catch-up-calls.test.ts', 'CATCH_UPS'],
  CATCH_UP_CREDIT: ['src/replication/catch-up/catch-up-calls.test.ts', 'CATCH_UP_CREDIT'],
  VERIFY_REMOTE: ['src/replication/catch-up/catch-up-calls.test.ts', 'VERIFY_REMOTE'],
}
