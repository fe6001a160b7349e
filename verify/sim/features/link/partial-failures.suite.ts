// A link on a slow network, and with single items that can't be copied. `cases.suite.ts` imports this file.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { addAcls, removeAcls } from '#clients/client/admin/acls.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { LinkCheck } from '#side-processes/link/inspect/check.ts'
import { mapConcurrently } from '#side-processes/link/inspect/map-concurrently.ts'
import { verifyLink } from '#side-processes/link/inspect/verify.ts'
import { PromotionUnfinished } from '#side-processes/link/link-types.ts'
import { TopicPlanner } from '#side-processes/link/metadata/topic-planner.ts'
import { failover, promote } from '#side-processes/link/promotion.ts'
import { failedLinkedWrite, LinkedLog } from '#kafka/partition/linked-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { describeConfigs } from '#foundation/protocol/messages/describe-configs.ts'
import { fetch } from '#foundation/protocol/messages/fetch.ts'
import { commitLinkedOffsets } from '#foundation/protocol/messages/link.ts'
import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import {
  commitGroupOffset,
  fetchGroupOffset,
  LinkedClusters,
  rewriteResponses,
  writeBatch,
} from '#node/server/testing/linked.ts'
import { replaceMethod } from '../../world/replace.ts'

const A = { topic: 'a', partition: 0 }
const B = { topic: 'b', partition: 0 }
/** 250 ms each way and 5 Mbit/s for each connection. */
const SLOW = { latencyMs: 250, bytesPerMs: 625, isRateStrict: true }
const AUTHORIZER = {
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'allow.everyone.if.no.acl.found': 'true',
}

async function started(...options: Parameters<typeof LinkedClusters.start>) {
  const pair = await LinkedClusters.start(...options)
  const { source, from, to, settle } = pair
  for (const place of [A, B]) {
    await source.create(place.topic)
    await settle(writeBatch(from, place, ['first']))
  }
  return {
    pair,
    from,
    to,
    settle,
    pass: (ms: number) => source.pass(ms),
    endHere: async (place: typeof A) => (await settle(findOffsets(to, [{ ...place, at: 'end' }])))[0]!.offset,
    stopped: async (topic: string) => (await pair.stateOf(topic)).partitions.get(0)?.stopped,
    writeMegabytes: async (place: typeof A, count: number) => {
      for (let i = 0; i < count; i++) await settle(writeBatch(from, place, ['v'.padEnd(1_000_000)]))
    },
  }
}

for (const side of ['source', 'destination'] as const) {
  test(`check, link, verify and promote work with 2,000 groups and a distant ${side}`, async () => {
    const { pair, from, to, settle, pass, writeMegabytes } = await started()
    const groups = Array.from({ length: 2_000 }, (_, i) => `g${i}`)
    const commitAll = (offset: number) =>
      settle(mapConcurrently(groups, (group) => commitGroupOffset(from, group, A, offset), 100))
    const offsetsHere = async () =>
      new Set(await settle(mapConcurrently(groups, (group) => fetchGroupOffset(to, group, A), 100)))
    const patiently = <T>(work: Promise<T>): Promise<T> => pair.source.settle(work, 600_000)
    const sourceClusterId = (await settle(from.refresh([]))).clusterId!
    const distant = () => {
      const options = pair.process()
      const ends = [options.host.name, pair[side].host(1).name] as const
      pair.source.simulation.network.setLink(ends[0], ends[1], SLOW)
      pair.source.simulation.network.setLink(ends[1], ends[0], SLOW)
      return { ...options, sourceClusterId }
    }
    await commitAll(1)
    await writeMegabytes(B, 20)
    const check = new LinkCheck(distant())
    await patiently(check.topics())
    assert.deepEqual([await patiently(check.groups()), check.findings], [2_000, []])

    const options = distant()
    const { run } = pair.link(options)
    // Allow more time for a distant destination, where the latency of each pipelined write adds up to a minute per round.
    await pass(side === 'source' ? 45_000 : 150_000)
    if (side === 'source') assert.ok(run.progress.copiedBytes < 19_000_000, 'the first copy is still under way')
    assert.deepEqual(await offsetsHere(), new Set([1]))
    options.host.kill()
    await commitAll(0)
    assert.equal((await patiently(promote(distant()))).groups, 2_000)
    assert.deepEqual(await offsetsHere(), new Set([0]))
    const verified = await patiently(verifyLink(distant(), () => undefined))
    assert.deepEqual(
      verified.map(({ equalRecords, differences }) => [equalRecords, differences]),
      [
        [1, []],
        [21, []],
      ],
    )
  })
}

for (const error of ['KAFKA_STORAGE_ERROR', 'INVALID_RECORD'] as const) {
  test(`a partition whose writes fail with ${error} is reported, and blocks no other`, async (t) => {
    const { pair, from, settle, pass, endHere, stopped, writeMegabytes } = await started()
    pair.link()
    await pass(3_000)
    const restore = replaceMethod(LinkedLog.prototype, 'write', (_self, write, args) =>
      (args[0].records?.length ?? 0) > 1_000 ? Promise.resolve(failedLinkedWrite(ErrorCode[error])) : write(...args),
    )
    t.after(restore)
    await writeMegabytes(A, 40)
    await pass(15_000)
    await settle(writeBatch(from, B, ['second']))
    await pass(2_000)
    assert.equal(await endHere(B), 2)
    assert.match((await stopped('a'))!, new RegExp(`^waiting: this cluster.*${error}`))
    restore()
    await pass(15_000)
    assert.deepEqual([await endHere(A), await stopped('a')], [41, null])
  })
}

test('records that wait for an unwritable partition are discarded beyond their limit, and copied later', async (t) => {
  const { pair, from, settle, pass, endHere, stopped, writeMegabytes } = await started()
  pair.link({ parkedBytesMax: 500_000 })
  await pass(3_000)
  const restore = replaceMethod(LinkedLog.prototype, 'write', (_self, write, args) =>
    (args[0].records?.length ?? 0) > 1_000
      ? Promise.resolve(failedLinkedWrite(ErrorCode.KAFKA_STORAGE_ERROR))
      : write(...args),
  )
  t.after(restore)
  await writeMegabytes(A, 2)
  await pass(14_000)
  await settle(writeBatch(from, B, ['second']))
  await pass(2_000)
  assert.equal(await endHere(B), 2)
  assert.match((await stopped('a'))!, /KAFKA_STORAGE_ERROR/)
  restore()
  await pass(20_000)
  assert.deepEqual([await endHere(A), await stopped('a'), (await pair.stateOf('a')).generation], [3, null, 2])
})

test('a rejected partition, config and group are reported, and block no others', async () => {
  const { pair, from, to, settle, pass, endHere, stopped } = await started()
  await pair.source.create('c')
  for (const group of ['g', 'stuck']) await settle(commitGroupOffset(from, group, B, 1))
  const options = pair.process()
  const { topicId } = (await settle(from.refresh(['a']))).topics[0]!
  let isBroken = true
  rewriteResponses(options.source, fetch, (response) => ({
    ...response,
    responses: response.responses.map((one) => {
      const partitions = one.partitions.map((partition) => ({ ...partition, errorCode: ErrorCode.KAFKA_STORAGE_ERROR }))
      return isBroken && one.topicId === topicId ? { ...one, partitions } : one
    }),
  }))
  rewriteResponses(options.source, describeConfigs, (response) => ({
    ...response,
    results: response.results.map((one) =>
      isBroken && one.resourceName === 'c' ? { ...one, errorCode: ErrorCode.UNKNOWN_SERVER_ERROR } : one,
    ),
  }))
  rewriteResponses(options.destination, commitLinkedOffsets, (response, request) =>
    isBroken && request.groupId === 'stuck'
      ? { ...response, results: [{ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }] }
      : response,
  )
  const planner = new TopicPlanner(options)
  pair.link({ ...options, planTopics: (topics) => planner.plan(topics) })
  await pass(20_000)
  assert.deepEqual([await endHere(B), await settle(fetchGroupOffset(to, 'g', B))], [1, 1])
  assert.match((await stopped('a'))!, /^waiting: the source refuses/)
  assert.deepEqual(await pair.problems(), ['error topic c', 'error group stuck'])
  isBroken = false
  await pass(15_000)
  assert.deepEqual([await endHere(A), await stopped('a'), await pair.problems()], [1, null, []])
})

test('a topic that the user may not write fails the check, and holds back neither the link nor the failover', async () => {
  const { pair, from, to, settle, pass, endHere } = await started({}, { config: AUTHORIZER })
  const { run } = pair.link()
  await pass(3_000)
  const anyone = {
    resourceType: AclResource.topic,
    resourceName: 'a',
    patternType: PatternType.literal,
    principal: 'User:*',
    host: '*',
  }
  const acls: AclBinding[] = [
    { ...anyone, operation: AclOperation.describe, permission: Permission.allow },
    { ...anyone, operation: AclOperation.write, permission: Permission.deny },
  ]
  await settle(addAcls(to, acls))
  await pass(20_000)
  await settle(writeBatch(from, B, ['second']))
  await pass(2_000)
  assert.deepEqual([await endHere(B), await pair.problems()], [2, ['error topic a']])
  const check = new LinkCheck({ ...pair.process(), sourceClusterId: run.progress.topics[0]!.sourceClusterId })
  await settle(check.topics())
  assert.match(JSON.stringify(check.findings), /"problem","topic":"a".*Write ACL/)

  const error = await settle(failover(pair.process()).catch((thrown: unknown) => thrown))
  assert.ok(error instanceof PromotionUnfinished)
  assert.deepEqual([error.result.promoted.map(({ name }) => name), [...error.result.unfinished.keys()]], [['b'], ['a']])
  await settle(removeAcls(to, acls))
  assert.equal((await settle(failover(pair.process()))).promoted.length, 1)
})

test('verify reports a partition whose leader is unreachable, and compares the others', async () => {
  const pair = await LinkedClusters.start({ nodes: 3 })
  const { source, from, settle } = pair
  const { clusterId, controllerId } = await settle(from.refresh([]))
  const unreachable = controllerId === 3 ? 2 : 3
  await source.create('a', { assignments: [[unreachable]] })
  await source.create('b', { assignments: [[1]] })
  for (const place of [A, B]) await settle(writeBatch(from, place, ['first']))
  await pair.linkFor(3_000)
  const options = pair.process()
  source.simulation.network.block(options.host.name, source.host(unreachable).name)
  const [a, b] = await source.settle(
    verifyLink({ ...options, sourceClusterId: clusterId! }, () => undefined),
    600_000,
  )
  assert.match(a!.differences[0]!.message, /^it could not be compared: /)
  assert.deepEqual([a!.equalRecords, b!.equalRecords, b!.differences], [0, 1, []])
})
