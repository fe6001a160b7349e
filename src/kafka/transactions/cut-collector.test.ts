import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { isInCut } from '#foundation/records/cut.ts'
import type { CutResult } from './cut-collector.ts'
import { coordinatorRig, STATE_TOPIC_ID } from './testing/coordinator-rig.ts'

const { NONE, NOT_LEADER_OR_FOLLOWER, TRANSACTION_COORDINATOR_FENCED } = ErrorCode

async function cutRig() {
  const rig = await coordinatorRig()
  /** Takes a cut, and runs `meanwhile` once it has begun. */
  const take = async (meanwhile?: () => unknown): Promise<CutResult> => {
    const result = rig.coordinator.takeCut()
    await rig.time.advance(0)
    await meanwhile?.()
    await rig.time.advance(2_500)
    return rig.now(result)
  }
  return { ...rig, take }
}

test('all commit markers of a transaction have one stamp, also after a failover', async () => {
  const { a, b, offsets, log, begin, commit, now, time } = await cutRig()
  const producer = await begin(['a', 'b', 'offsets'])
  b.markerError = NOT_LEADER_OR_FOLLOWER
  await now(commit(producer))
  log.loseLeadership()
  log.lead()
  b.markerError = NONE
  await time.advance(50)
  const stamp = { clusterId: 'east', stateTopicId: STATE_TOPIC_ID, partition: 0, epoch: 1, offset: 2 }
  const stamps = [a, b, offsets].flatMap(({ markers }) => markers.map((marker) => marker.stamp))
  assert.deepEqual(stamps, [stamp, stamp, stamp, stamp])
})

test('a cut waits for a decision that is not committed yet, and for its markers', async () => {
  const { a, log, begin, commit, time, take } = await cutRig()
  const producer = await begin(['offsets', 'a'])
  log.autoCommit = false
  a.markerError = NOT_LEADER_OR_FOLLOWER
  void commit(producer)
  await time.advance(0)
  const blocked = await take(() => log.commit())
  assert.deepEqual(blocked, { kind: 'unmarked', waitsFor: { topic: 'a', partition: 0 } })
  const result = await take(() => (a.markerError = NONE))
  assert.ok(result.kind === 'closed' && isInCut(a.markers[0]!.stamp!, result.cut))
})

test('a cut fails if its coordinator is deposed, or skips a marker', async () => {
  const { a, log, begin, commit, now, take } = await cutRig()
  log.barrier = { kind: 'unknown', reason: 'quorum-lost' }
  assert.equal((await take()).kind, 'failed')
  log.barrier = { kind: 'committed' }
  a.markerError = NOT_LEADER_OR_FOLLOWER
  await now(commit(await begin(['a'])))
  const failOver = (): void => {
    log.loseLeadership()
    log.lead()
  }
  assert.equal((await take(failOver)).kind, 'failed')
  assert.match(JSON.stringify(await take(() => (a.markerError = TRANSACTION_COORDINATOR_FENCED))), /has lost data/)
  assert.equal((await take()).kind, 'closed')
})

test('a node begins at most four cuts per second', async () => {
  const { coordinator, time } = await cutRig()
  let cuts = 0
  void (async () => {
    while ((await coordinator.takeCut()).kind === 'closed' && ++cuts < 9);
  })()
  await time.advance(1_999)
  assert.equal(cuts, 8)
})
