// Writes and checks the fixture data that needs feature level 30: a streams group with a config and a committed offset,
// whose input topic limits the size of a decompressed record.

import assert from 'node:assert/strict'
import { alterConfig, describeConfig } from '#clients/client/admin/configs.ts'
import { listAllGroups } from '#clients/client/admin/groups.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { commitOffsets, fetchCommitted } from '#clients/client/consumer/group-offsets.ts'
import type { RequestInputOf } from '#foundation/protocol/message.ts'
import { streamsGroupHeartbeat } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import { SAMPLE_STREAMS_JOIN, sampleSubtopology } from '#kafka/groups/testing/streams-rig.ts'
import { produceValue } from './features.ts'
import { FEATURE_PREFIX } from './fixture.ts'

export const STREAMS_INPUT = `${FEATURE_PREFIX}streams-input`
const GROUP = { type: 'group', name: `${FEATURE_PREFIX}streams` } as const
const GROUP_CONFIGS = { 'streams.num.standby.replicas': '1' }
const TOPIC_CONFIGS = { 'max.decompressed.message.bytes': '65536' }
const COMMITTED = { topic: STREAMS_INPUT, partition: 0, offset: 1 }
const TIMEOUT_MS = 60_000
const LEAVE_EPOCH = -1

/** Runs before the nodes restart and the backup is taken. The group is left empty. */
export async function writeStreamsGroup(cluster: Cluster, replicationFactor: number): Promise<void> {
  await createTopic(cluster, { name: STREAMS_INPUT, partitions: 1, replicationFactor, configs: TOPIC_CONFIGS })
  await produceValue(cluster, STREAMS_INPUT, 'processed')
  await alterConfig(cluster, GROUP, GROUP_CONFIGS)
  const coordinator = new Coordinator(cluster, GROUP.name)
  const member = { groupId: GROUP.name, memberId: 'thread', processId: 'process' }
  const topology = { epoch: 0, subtopologies: [sampleSubtopology({ sourceTopics: [STREAMS_INPUT] })] }
  const generationId = await heartbeat(coordinator, { ...SAMPLE_STREAMS_JOIN, ...member, topology })
  const committer = { memberId: member.memberId, generationId, groupInstanceId: null }
  await commitOffsets(coordinator, GROUP.name, [COMMITTED], committer, TIMEOUT_MS)
  await heartbeat(coordinator, { ...member, memberEpoch: LEAVE_EPOCH })
}

/** Returns the member's epoch. */
function heartbeat(coordinator: Coordinator, request: RequestInputOf<typeof streamsGroupHeartbeat>): Promise<number> {
  return coordinator.call({ timeoutMs: TIMEOUT_MS }, async (connection) => {
    const response = await connection.request(streamsGroupHeartbeat, () => request)
    throwIfError(response.errorCode, `the heartbeat of group ${GROUP.name}`, response.errorMessage)
    return response.memberEpoch
  })
}

export async function checkStreamsGroup(cluster: Cluster, from: 'disk' | 'backup'): Promise<void> {
  for (const [resource, expected] of [
    [GROUP, GROUP_CONFIGS],
    [{ type: 'topic', name: STREAMS_INPUT }, TOPIC_CONFIGS],
  ] as const) {
    const configs = await describeConfig(cluster, resource)
    assert.partialDeepStrictEqual(Object.fromEntries(configs.map(({ name, value }) => [name, value])), expected)
  }
  const committed = await fetchCommitted(new Coordinator(cluster, GROUP.name), GROUP.name, null, TIMEOUT_MS)
  assert.partialDeepStrictEqual(committed, [COMMITTED])
  // A restore brings back a group's offsets, and the first member that joins gives it its type.
  if (from === 'disk')
    assert.partialDeepStrictEqual(await listAllGroups(cluster), [{ groupId: GROUP.name, type: 'streams' }])
}
