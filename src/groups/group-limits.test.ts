// The limits on what groups may take: memory, series in `/metrics`, and the log bytes of one deletion.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '../protocol/error-codes.ts'
import { ReportedGroups } from './reported-groups.ts'
import { GroupRig } from './testing/group-rig.ts'

test('new groups are refused once offsets fill their memory, while existing groups commit and still load', async () => {
  const measured = new GroupRig()
  await measured.commitOne(1, { groupId: 'a' })
  const rig = new GroupRig({ offsetsBytesMax: measured.coordinator.offsetsBytes + 1 })
  for (const groupId of ['a', 'a', 'b']) assert.equal(await rig.commitOne(1, { groupId }), ErrorCode.NONE)
  assert.equal(await rig.commitOne(1, { groupId: 'c' }), ErrorCode.POLICY_VIOLATION)
  assert.equal((await rig.join({ groupId: 'c' })).errorCode, ErrorCode.POLICY_VIOLATION)
  assert.equal(rig.coordinator.refusedGroups, 2)
  rig.coordinator.close()

  const smaller = new GroupRig({ logs: rig.logs, offsetsBytesMax: 1 })
  await smaller.time.settle()
  assert.equal(await smaller.commitOne(2, { groupId: 'b' }), ErrorCode.NONE)
  assert.deepEqual(await smaller.delete('a', 'b'), [ErrorCode.NONE, ErrorCode.NONE])
  assert.equal(smaller.coordinator.offsetsBytes, 0)
  assert.equal(await smaller.commitOne(1, { groupId: 'c' }), ErrorCode.NONE)
})

test('the metrics keep groups with members first, and then those that committed last', async () => {
  const rig = new GroupRig()
  await rig.form(rig.joinWithNewId())
  for (const groupId of ['old', 'middle', 'new']) {
    await rig.commitOne(1, { groupId })
    await rig.time.advance(1)
  }
  const reportedWithin = (seriesMax: number) => {
    const reported = new ReportedGroups(
      () => rig.coordinator.coordinatedGroups(),
      () => seriesMax,
    )
    reported.refresh()
    return [Array.from(reported.all(), ({ group }) => group.groupId).sort(), reported.omittedCount]
  }
  assert.deepEqual(reportedWithin(15), [['g', 'middle', 'new', 'old'], 0])
  assert.deepEqual(reportedWithin(14), [['g', 'middle', 'new'], 1])
  assert.deepEqual(reportedWithin(4), [['g'], 3])
})

test('a large group is deleted one committed part at a time, and serves no request meanwhile', async () => {
  const rig = new GroupRig({ topics: new Map([['t', 300]]) })
  const groupId = 'g'.repeat(32_000)
  for (let first = 0; first < 300; first += 30) {
    const partitions = Array.from({ length: 30 }, (_, i) => ({
      partitionIndex: first + i,
      committedOffset: 1,
      committedMetadata: null,
    }))
    await rig.commit({ groupId, topics: [{ name: 't', partitions }] })
  }
  rig.log.autoCommit = false
  const deleted = rig.delete(groupId)
  await rig.time.settle()
  assert.equal(rig.log.logEnd.offset, 300 + 261)
  assert.equal((await rig.join({ groupId })).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  rig.log.autoCommit = true
  rig.log.commit()
  assert.deepEqual(await deleted, [ErrorCode.NONE])
  assert.equal(rig.coordinator.offsetsBytes, 0)
})

test('a group issues at most 5,000 member ids that nobody has joined with', async () => {
  const rig = new GroupRig()
  for (let i = 0; i < 5_000; i++) {
    // The rig's random bytes repeat, so the client id makes each member id unique.
    rig.clientId = `client-${i}`
    assert.equal((await rig.join({})).errorCode, ErrorCode.MEMBER_ID_REQUIRED)
  }
  assert.equal((await rig.join({})).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
})
