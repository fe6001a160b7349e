import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '../../env/sim/simulation.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import { RequestError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import { ServerAssignedMember } from './server-assigned-member.ts'

for (const kind of ['consumer', 'share'] as const) {
  test(`a ${kind} group's member joins again if its session expires while it looks up its first topics`, async () => {
    const simulation = new Simulation(1)
    let isMember = false
    let joins = 0
    let lookups = 0
    const heartbeat = async (_api: unknown, body: () => { memberEpoch: number }) => {
      if (body().memberEpoch === 0) {
        isMember = true
        joins++
      }
      if (!isMember) return { errorCode: ErrorCode.UNKNOWN_MEMBER_ID }
      const assignment = { topicPartitions: [{ topicId: 'id', partitions: [joins] }] }
      return { errorCode: 0, memberEpoch: joins, heartbeatIntervalMs: 5000, assignment }
    }
    const cluster = {
      env: simulation.host('client').boot(),
      openLane: () => undefined,
      anyConnection: async () => ({ request: async () => ({ coordinators: [{ errorCode: 0 }] }) }),
      connectionTo: async () => ({ request: heartbeat }),
      refresh: async () => {
        if (lookups++ > 0) return { topics: [{ topicId: 'id', name: 'jobs' }] }
        isMember = false
        throw new RequestError('lost', 'gone')
      },
    } as unknown as Cluster
    const options = { kind, groupId: 'g', topics: ['jobs'], rebalanceTimeoutMs: 1000 }
    const member = new ServerAssignedMember(cluster, options, () => undefined)
    const [owned] = await Promise.all([member.join(), simulation.run({ untilMs: 1000 })])
    assert.deepEqual(owned, [{ topic: 'jobs', topicId: 'id', partition: 2 }])
    assert.equal(member.committer.generationId, 2)
  })
}
