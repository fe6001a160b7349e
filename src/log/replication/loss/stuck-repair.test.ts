// Tests a repair that the leader's records cannot complete: other sources, working despite the damage, and discarding the log (law R5).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asLeaderEpoch, asNodeId } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { CallError } from '#log/peers/rpc.ts'
import { at, buildSingleRecordBatch } from '../testing/fake-log.ts'
import { APPEND, RaftGroupHarness } from '../testing/group-harness.ts'
import { records, sick, thriceSick, Ward } from '../testing/repair-ward.ts'
import type { DiscardAnswer } from './discard-permits.ts'

/** The retry in which all voters are asked for the first time. */
const WIDER_SEARCH = 4

const isAsking = (ward: Ward, node: number): boolean => ward.asked.at(-1)!.endsWith(`of ${node}`)
const permitsAsked = (ward: Ward): number => ward.asked.filter((what) => what.startsWith('permit')).length
const answers = (answer: DiscardAnswer) => () => Promise.resolve(answer)
const reelectLeader = ({ group }: Ward): void => group.append({ term: asLeaderEpoch(3), starts: [] })

/** The offset that the replica acknowledges when its leader probes it. */
function acknowledged({ group }: Ward): number {
  group.sync()
  group.append()
  const { message } = group.takeSent().at(-1)!
  assert.ok(message.kind === 'ack')
  return message.durable.offset
}

// Other sources

/** The range from 2 to 4, whose second batch is from another history. */
const diverged = async (): Promise<Uint8Array> => Buffer.concat([await records(2), buildSingleRecordBatch(2, 3)])

test("R5: a follower's batches repair a range only if all have the damaged log's epochs", async () => {
  for (const isSameLog of [true, false]) {
    const ward = sick()
    ward.answer = () => (isAsking(ward, 2) ? records() : isSameLog ? records(2, 3) : diverged())
    await ward.heal()
    await ward.retry(WIDER_SEARCH)
    assert.deepEqual(ward.asked.slice(WIDER_SEARCH), ['2 to 4 of 2', '2 to 4 of 3'])
    assert.equal(ward.group.trace.includes('repair 2 to 4'), isSameLog)
  }
})

test("R5: storage judges the epochs of the leader's batches, unless they are from before its term", async () => {
  for (const isReelected of [false, true]) {
    const ward = sick()
    ward.answer = () => {
      if (isReelected) reelectLeader(ward)
      return diverged()
    }
    await ward.heal()
    assert.equal(ward.group.trace.includes('repair 2 to 4'), !isReelected)
  }
})

test("a failed request is logged only if it was the leader's", async () => {
  for (const silent of [2, 3]) {
    const ward = sick()
    ward.answer = () => (isAsking(ward, silent) ? Promise.reject(new CallError('gone')) : records())
    await ward.heal()
    await ward.retry(WIDER_SEARCH)
    assert.equal(ward.log.messages.includes('a damaged replica could not be repaired yet'), silent === 2)
  }
})

test('a replica that is removed during a search is left alone', async () => {
  const { ward, run } = thriceSick()
  ward.answer = () => {
    if (isAsking(ward, 3)) ward.present = undefined
    return records()
  }
  await run(WIDER_SEARCH)
  assert.deepEqual([ward.asked.slice(WIDER_SEARCH), ward.group.takeTrace()], [['1 to 2 of 2', '1 to 2 of 3'], []])
})

// Working despite the damage

test('R5: a damaged replica may lead only if every voter is corrupt, and prefers an intact successor', async () => {
  for (const corrupt of [[], [2], [2, 3]]) {
    const ward = sick()
    for (const node of corrupt) ward.corrupt.add(node)
    await ward.heal()
    assert.equal(acknowledged(ward), 2)
    await ward.retry(WIDER_SEARCH + 1)
    const isStranded = corrupt.length === 2
    assert.equal(ward.healing.toleratesDamage(ward.group.group, 'leading'), isStranded)
    assert.equal(acknowledged(ward), isStranded ? 6 : 2)
    assert.deepEqual(ward.successors, [2, 3].slice(corrupt.length))
  }
})

// Discarding the log

/** The leader has compacted the damaged range, so the range is committed and cannot be repaired in place. */
function compacted(permit: Ward['permit'], ward = sick()): Ward {
  ward.tombstonesRemovedBelow = 6
  ward.permit = permit
  return ward
}

test('R5: a log is discarded only with a permit, whatever the range response says, and each new answer is logged', async () => {
  const ward = compacted(answers('refused'))
  ward.reservedFlag = 1
  const outcomes: [boolean, number][] = []
  for (const permit of [() => Promise.reject(new CallError('gone')), answers('refused'), answers('verifying')]) {
    ward.permit = permit
    await (outcomes.length === 0 ? ward.heal() : ward.retry())
    outcomes.push([ward.group.raft.suspect, ward.log.messages.filter((line) => line.includes('in place')).length])
  }
  assert.deepEqual(outcomes.flat(), [false, 1, false, 1, false, 2])
  ward.permit = answers('granted')
  await ward.retry()
  assert.deepEqual([ward.group.raft.suspect, ward.group.log.end.offset], [true, 0])
})

const VOIDS: Readonly<Record<string, (ward: Ward) => void>> = {
  'the term has ended': reelectLeader,
  'the replica was removed': (ward) => (ward.present = undefined),
  'the leader has turned out to have diverged': (ward) => (ward.mayHaveDiverged = true),
  'the intact prefix has grown': (ward) => ward.group.log.damaged(5, 6),
}
for (const [what, happens] of Object.entries(VOIDS)) {
  test(`R5: a permit discards nothing if ${what} before it arrives`, async () => {
    const ward = compacted(async () => {
      happens(ward)
      return 'granted'
    })
    await ward.heal()
    assert.deepEqual([permitsAsked(ward), ward.group.raft.suspect, ward.group.log.end.offset], [1, false, 6])
  })
}

test("R5: a follower's response never makes a replica discard its log", async () => {
  const ward = sick()
  ward.permit = answers('granted')
  ward.answer = () => {
    ward.tombstonesRemovedBelow = isAsking(ward, 3) ? 6 : 0
    return records()
  }
  await ward.heal()
  await ward.retry(WIDER_SEARCH)
  assert.deepEqual([isAsking(ward, 3), ward.group.raft.suspect], [true, false])
})

test('a search asks for one permit, however many ranges need it', async () => {
  const { ward, run } = thriceSick()
  compacted(answers('refused'), ward)
  await run(WIDER_SEARCH)
  assert.deepEqual([ward.asked.at(-1), permitsAsked(ward)], ['5 to 6 of 3', WIDER_SEARCH + 1])
})

/** A replica that acknowledges beyond its damage, because no voter could help and the leader has refused a permit. */
async function acknowledging(): Promise<Ward> {
  const ward = compacted(answers('refused'))
  await ward.heal()
  await ward.retry(WIDER_SEARCH)
  assert.equal(acknowledged(ward), 6)
  return ward
}

test('R5: acknowledgements stop at the first permit, and resume if the second is refused', async () => {
  const ward = await acknowledging()
  ward.permit = answers('granted')
  await ward.retry()
  assert.equal(acknowledged(ward), 2)
  ward.permit = answers('refused')
  await ward.retry()
  assert.equal(acknowledged(ward), 6)
})

test('R5: a permit that was requested while the replica acknowledged is never the last one', async () => {
  const ward = await acknowledging()
  ward.permit = async () => {
    // New damage ends the acknowledgements, but the leader has not counted those sent since the request.
    ward.group.append({ prev: at(2, 6), starts: [] }, [buildSingleRecordBatch(2, 6), buildSingleRecordBatch(2, 7)])
    ward.group.sync()
    ward.group.log.damaged(2, 7)
    return 'granted'
  }
  await ward.retry()
  assert.deepEqual([ward.group.raft.suspect, ward.group.log.end.offset], [false, 8])
  ward.permit = answers('granted')
  await ward.retry()
  assert.ok(ward.group.raft.suspect)
})

test('R5: a permit is not the last one if the replica began to acknowledge during the request', async () => {
  const ward = sick()
  await ward.heal()
  await ward.retry(WIDER_SEARCH)
  ward.tombstonesRemovedBelow = 3
  ward.permit = async () => {
    ward.group.append({ commit: at(2, 6) })
    return 'granted'
  }
  await ward.retry()
  assert.deepEqual([permitsAsked(ward), ward.group.raft.suspect], [1, false])
})

test('R5: a permit is not the last one if acknowledgements began and ended during the request', async () => {
  const ward = sick()
  await ward.heal()
  await ward.retry(WIDER_SEARCH)
  ward.tombstonesRemovedBelow = 3
  let highest = 0
  ward.permit = async () => {
    const batches = [buildSingleRecordBatch(2, 6), buildSingleRecordBatch(2, 7)]
    ward.group.append({ prev: at(2, 6), starts: [], commit: at(2, 6) }, batches)
    ward.group.sync()
    const { message } = ward.group.takeSent().at(-1)!
    if (message.kind === 'ack') highest = message.durable.offset
    ward.group.log.damaged(2, 7)
    return 'granted'
  }
  await ward.retry()
  assert.deepEqual([highest, ward.group.raft.suspect], [8, false])
  ward.permit = answers('granted')
  await ward.retry()
  assert.ok(ward.group.raft.suspect)
})

test('R5: a permit is not the last one if the damage vanished and returned during the request', async () => {
  const ward = compacted(async () => {
    const { group } = ward
    group.log.damage = undefined
    group.append({ prev: at(2, 6), starts: [] }, [buildSingleRecordBatch(2, 6)])
    group.sync()
    const { message } = group.takeSent().at(-1)!
    assert.ok(message.kind === 'ack' && message.durable.offset === 7)
    group.log.damaged(1, 2)
    assert.ok(group.takeTrace().includes('heal'))
    ward.healing.heal(group.group)
    return 'granted'
  })
  await ward.heal()
  assert.deepEqual([permitsAsked(ward), ward.group.raft.suspect], [1, false])
  ward.permit = answers('granted')
  await ward.retry()
  assert.ok(ward.group.raft.suspect)
})

test('R5: one permit is enough for a replica that may lead, but has acknowledged nothing beyond its damage', async () => {
  const ward = sick()
  ward.corrupt.add(2).add(3)
  await ward.heal()
  await ward.retry(WIDER_SEARCH + 1)
  ward.group.append({ prev: at(2, 6), starts: [] }, [buildSingleRecordBatch(2, 6)])
  ward.group.log.damaged(2, 7)
  ward.tombstonesRemovedBelow = 3
  let mayLead = false
  ward.permit = async () => {
    mayLead = ward.healing.toleratesDamage(ward.group.group, 'leading')
    return 'granted'
  }
  await ward.retry()
  assert.deepEqual([mayLead, permitsAsked(ward), ward.group.raft.suspect], [true, 1, true])
})

test('R5: the second request for a permit waits for the last acknowledgements, even after progress', async () => {
  const { ward, askedFrom, run } = thriceSick()
  ward.group.append({ commit: at(2, 6) })
  ward.answer = () => records()
  ward.permit = answers('granted')
  await run(3 * WIDER_SEARCH - 1)
  assert.equal(acknowledged(ward), 6)
  ward.answer = () => {
    ward.tombstonesRemovedBelow = askedFrom() === 1 ? 0 : 6
    return records(askedFrom())
  }
  await ward.retry()
  assert.deepEqual([ward.group.log.damage?.from, permitsAsked(ward), ward.group.raft.suspect], [3, 1, false])
  await ward.retry()
  assert.ok(ward.group.raft.suspect)
})

// Read errors

test('R5: unreadable bytes are read once more just before they would be fetched', async () => {
  const ward = sick()
  const { log } = ward.group
  log.isUnreadable = true
  await ward.heal()
  await ward.retry(59)
  log.reread = async () => {
    log.isUnreadable = false
    log.damage = undefined
  }
  await ward.retry()
  assert.deepEqual([ward.asked, ward.log.messages.at(-1)], [[], 'a damaged replica was repaired'])
})

test('a sole voter stops reading again when its bytes turn out to be corrupt, and is then unrepairable', async () => {
  const ward = new Ward(new RaftGroupHarness({ voters: 1, up: [], damage: [2, 4] }))
  const { log } = ward.group
  const states = () => [...ward.healing.damaged()].map(({ state }) => state)
  log.isUnreadable = true
  assert.equal(ward.healing.stateOf(log.id), 'waiting')
  await ward.heal()
  assert.deepEqual(states(), ['repairing'])
  log.isUnreadable = false
  await ward.retry()
  assert.deepEqual([states(), ward.time.timerCount], [['unrepairable'], 0])
  assert.equal(ward.log.messages.at(-1), 'the only replica of a partition has corrupt data')
  ward.present = undefined
  assert.deepEqual(states(), [])
})

test('a replica that lacks its snapshot keeps asking for it after it has become the sole voter', async () => {
  const ward = new Ward(new RaftGroupHarness())
  ward.group.group.needSnapshot()
  const voters = new VoterSet([{ nodeId: asNodeId(1), directoryId: 'd1' }])
  ward.group.append({ starts: [{ ...APPEND.starts[0]!, voters }] })
  await ward.heal()
  assert.deepEqual([ward.group.group.isSoleVoter, ward.asked], [true, ['snapshot of 2']])
})

test('a defect in a read or a repair ends the process, and an I/O error does not', async () => {
  for (const method of ['reread', 'repair'] as const) {
    for (const error of [new TypeError('a defect'), new Error('EIO')]) {
      const ward = sick()
      const failures: string[] = []
      ward.failed = (what) => failures.push(what)
      ward.answer = () => records(2, 3)
      ward.group.log.isUnreadable = method === 'reread'
      ward.group.log[method] = (): Promise<never> => Promise.reject(error)
      await ward.heal()
      assert.deepEqual(failures, error instanceof TypeError ? ['the repair of fake'] : [])
    }
  }
})
