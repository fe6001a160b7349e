import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asOffset, type NodeId } from '../../base/brand.ts'
import { LONG_MAX } from '../../base/config/definition.ts'
import { METADATA_LOG_ID } from '../../controller/metadata/metadata-image.ts'
import { FakeClock } from '../../env/testing/fake-clock.ts'
import type { LearnerProgress } from '../../replication/catch-up/learner-progress.ts'
import { ReassignmentTracker, type ReassignmentTrackerOptions } from './reassignment-tracker.ts'

const votersOf = (...ids: number[]) => ids.map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` }))

test('a move keeps its progress while no leader reports it, until its step changes', async () => {
  const [voters, target] = [votersOf(1, 2, 3), votersOf(1, 2, 4)]
  const step = { voters: target, id: 1 }
  const reassignment = { original: voters, target, step, superseded: [], startedMs: 0 }
  const metadataGroup = { initial: voters, voters, startOffset: asOffset(0), reassignment }
  const learner = { log: METADATA_LOG_ID, leader: 1 as NodeId, nodeId: 4 as NodeId }
  let reported: LearnerProgress[] = [{ ...learner, bytesDone: 900, bytesTotal: 1000, bytesPerSecond: 50 }]
  const time = new FakeClock()
  const tracker = new ReassignmentTracker({
    env: time,
    metadata: {
      image: { metadataGroup, reassignments: new Map() },
      brokerConfigs: () => ({ 'chronik.reassignment.max.bytes.per.second': LONG_MAX }),
    },
    host: { describeCatchUps: () => Promise.resolve(reported) },
    probe: {
      isUp: () => true,
      takesReplicas: () => true,
      sizesOf: () => Promise.resolve(new Map([[METADATA_LOG_ID, 1000]])),
    },
  } as unknown as ReassignmentTrackerOptions)
  const measure = async () => {
    time.stall(1000)
    const { moves, progress } = await tracker.measure()
    return [moves[0]!.state, progress.bytesRemaining]
  }

  assert.deepEqual(await measure(), ['copying', 100])
  reported = []
  assert.deepEqual(await measure(), ['switching', 100])
  assert.deepEqual(await measure(), ['switching', 100])
  step.id = 2
  assert.equal((await measure())[1], 1000)
})
