// Law R15.8 under faults. A reader that identifies as librdkafka follows a topic that loses nothing, and asks every node
// about the epochs that it has read. Like librdkafka, it compares the answer with its latest position, whatever its epoch.

import { fetchRequest } from '#kafka/broker/testing/requests.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { batchPositionsIn, nextOffsetAt, leaderEpochAt } from '#foundation/records/batch-header.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { NODE_PORT, nodeHost } from '../../cluster/node.ts'
import type { World } from '../../world/world.ts'

const SOFTWARE = { clientSoftwareName: 'librdkafka', clientSoftwareVersion: '2.16.0' }
const REQUEST_OPTIONS = { versionMax: 11, timeoutMs: 1_000 }

/** The faults alone leave most seeds with a single epoch that has records. */
export async function moveLeaders(world: World, topic: string): Promise<void> {
  const chance = world.simulation.chance.split('leader moves')
  while (world.isFaulty) {
    void chance.pick(world.cluster.nodes).admin?.transferLeader({ topic, partition: 0 })
    await world.sleep(chance.between(300, 1_000))
  }
}

export async function validateLikeLibrdkafka(client: Client, topic: string): Promise<void> {
  const { world, chance } = client
  const epochsRead: number[] = []
  let position = 0
  const read = async (): Promise<void> => {
    const { response } = await client.call(APIS.Fetch, {
      to: { topic, partition: 0 },
      version: 11,
      body: fetchRequest(topic, position, { maxWaitMs: 0, isolationLevel: chance.below(2) }),
      errorOf: ({ errorCode, responses }) => errorCode || (responses[0]?.partitions[0]?.errorCode ?? 0),
    })
    const records = response?.responses[0]?.partitions[0]?.records ?? new Uint8Array(0)
    for (const at of batchPositionsIn(records)) {
      position = nextOffsetAt(records, at)
      const epoch = leaderEpochAt(records, at)
      if (epoch !== epochsRead.at(-1)) epochsRead.push(epoch)
    }
  }
  const validate = async (nodeId: number): Promise<void> => {
    const connection = await client.cluster.connectionTo({ host: nodeHost(nodeId), port: NODE_PORT })
    await connection.request(APIS.ApiVersions, () => SOFTWARE, REQUEST_OPTIONS)
    const metadata = { topics: [{ name: topic }], allowAutoTopicCreation: false }
    const { topics } = await connection.request(APIS.Metadata, () => metadata, REQUEST_OPTIONS)
    const currentLeaderEpoch = Math.max(epochsRead.at(-1)!, topics[0]!.partitions[0]?.leaderEpoch ?? -1)
    const leaderEpoch = chance.pick(epochsRead)
    const request = { topics: [{ topic, partitions: [{ partition: 0, leaderEpoch, currentLeaderEpoch }] }] }
    const response = await connection.request(APIS.OffsetForLeaderEpoch, () => request, REQUEST_OPTIONS)
    const { errorCode, endOffset } = response.topics[0]!.partitions[0]!
    if (errorCode !== 0) return
    if (leaderEpoch < currentLeaderEpoch) world.count('validations of past epochs')
    if (endOffset >= position) return
    const text = `epoch ${leaderEpoch} ends at ${endOffset} for a librdkafka consumer at ${position}`
    world.report({ name: 'false-truncation', where: `node ${nodeId}`, text })
  }
  while (world.phase !== 'ending') {
    await read()
    if (position > 0) await Promise.all(world.cluster.nodes.map(({ id }) => ignoreTransientError(validate(id))))
    await client.backOff()
  }
}
