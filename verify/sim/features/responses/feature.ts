// Law R15 under faults. For each node, an observer pipelines writes, long polls and reads on one connection, and checks that the
// responses never go back in time. At the end, a node that is not the leader is cut off from it, and must still name the leader.

import { batchOf, fetchRequest, produceRequest } from '#kafka/broker/testing/requests.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import { type Client, ignoreTransientError } from '../../client/client.ts'
import { NODE_PORT, nodeHost } from '../../cluster/node.ts'
import type { Feature } from '../../world/feature.ts'
import type { World } from '../../world/world.ts'
import { RESPONSE_BUGS } from './bugs.ts'
import { moveLeaders, validateLikeLibrdkafka } from './false-truncation.ts'
import { exhaustResponseMemory, readWithoutSkipping } from './withheld-records.ts'

const TOPIC = 'observed'
const METADATA_REQUEST = { topics: [{ name: TOPIC }], allowAutoTopicCreation: false }
/** The timeout is longer than any pause, so that a connection outlives it. */
const REQUEST_OPTIONS = { versionMax: 11, timeoutMs: 5_000 }
/** Long enough for a node to time its peers out. */
const CUT_OFF_MS = 2_500

export const responses: Feature = {
  name: 'responses',
  bugs: RESPONSE_BUGS,
  moments: ['pipeline'],
  counters: [
    'ordered log ends',
    'leaderless responses',
    'cut-off followers',
    'withheld fetches',
    'validations of past epochs',
  ],
  configs: () => ({ 'auto.leader.rebalance.enable': 'false' }),
  create: (world) => ({
    topics: [{ name: TOPIC, partitions: 1, configs: { 'retention.ms': '-1' } }],
    start() {
      for (const { id } of world.cluster.nodes) void world.spawn('observer', (client) => observe(client, id))
      void world.spawn('reader', (client) => readWithoutSkipping(client, TOPIC))
      void world.spawn('validator', (client) => validateLikeLibrdkafka(client, TOPIC))
    },
    disturb() {
      void exhaustResponseMemory(world)
      void moveLeaders(world, TOPIC)
    },
    check: () => world.stage(world.spawn('auditor', cutOffFollower), 'a follower that is cut off'),
  }),
}

async function observe(client: Client, nodeId: number): Promise<void> {
  const { world } = client
  const untilDisconnected = async (): Promise<void> => {
    const connection = await client.cluster.connectionTo({ host: nodeHost(nodeId), port: NODE_PORT })
    const history = new ConnectionHistory(world, nodeId, connection)
    while (world.phase !== 'ending') {
      world.reach('pipeline', nodeId)
      const requests = Array.from({ length: 5 }, () => history[client.chance.pick(REQUESTS)]())
      for (const check of await Promise.all(requests)) check()
      world.operations += requests.length
      await client.backOff()
    }
  }
  while (world.phase !== 'ending') {
    await ignoreTransientError(untilDisconnected())
    await client.backOff()
  }
}

const REQUESTS = ['produce', 'fetch', 'listOffsets', 'endOfEpoch', 'metadata'] as const

/** Each method sends a request, and resolves with the check of its response. The checks must run in the order of the requests. */
class ConnectionHistory {
  readonly #world: World
  readonly #where: string
  readonly #connection: BrokerConnection
  readonly #highest = { 'log end': 0, 'leader epoch': 0 }

  constructor(world: World, nodeId: number, connection: BrokerConnection) {
    this.#world = world
    this.#where = `node ${nodeId}`
    this.#connection = connection
  }

  async produce(): Promise<() => void> {
    const response = await this.#connection.request(
      APIS.Produce,
      () => produceRequest(TOPIC, batchOf(['x'])),
      REQUEST_OPTIONS,
    )
    const { errorCode, baseOffset } = response.responses[0]!.partitionResponses[0]!
    if (errorCode === 0) this.#world.acknowledged++
    return () => this.#sawEnd('Produce', errorCode, baseOffset + 1)
  }

  async fetch(): Promise<() => void> {
    const request = fetchRequest(TOPIC, this.#highest['log end'], { maxWaitMs: 50 })
    const response = await this.#connection.request(APIS.Fetch, () => request, REQUEST_OPTIONS)
    const partition = response.responses[0]?.partitions[0]
    return () => partition && this.#sawEnd('Fetch', partition.errorCode, partition.highWatermark)
  }

  async listOffsets(): Promise<() => void> {
    const request = { replicaId: -1, topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, timestamp: -1 }] }] }
    const response = await this.#connection.request(APIS.ListOffsets, () => request, REQUEST_OPTIONS)
    const { errorCode, offset } = response.topics[0]!.partitions[0]!
    return () => this.#sawEnd('ListOffsets', errorCode, offset)
  }

  async endOfEpoch(): Promise<() => void> {
    const leaderEpoch = this.#highest['leader epoch']
    const request = {
      topics: [{ topic: TOPIC, partitions: [{ partition: 0, leaderEpoch, currentLeaderEpoch: leaderEpoch }] }],
    }
    const response = await this.#connection.request(APIS.OffsetForLeaderEpoch, () => request, REQUEST_OPTIONS)
    const { errorCode, endOffset } = response.topics[0]!.partitions[0]!
    // The end of an epoch may include uncommitted records, so later responses may lie below it.
    return () => this.#sawEnd('OffsetForLeaderEpoch', errorCode, Math.min(endOffset, this.#highest['log end']))
  }

  async metadata(): Promise<() => void> {
    const response = await this.#connection.request(APIS.Metadata, () => METADATA_REQUEST, REQUEST_OPTIONS)
    return () => this.#sawMetadata(response)
  }

  #sawMetadata({ topics, brokers }: ResponseOf<typeof APIS.Metadata>): void {
    for (const { leaderId, leaderEpoch } of topics[0]!.partitions) {
      this.#saw('Metadata', 'leader epoch', leaderEpoch)
      if (leaderId < 0) this.#world.count('leaderless responses')
      else if (!brokers.some(({ nodeId }) => nodeId === leaderId)) {
        this.#world.report({ name: 'leader-hidden', where: this.#where, text: `leader ${leaderId} is no broker` })
      }
    }
  }

  #sawEnd(api: string, errorCode: number, offset: number): void {
    if (errorCode !== 0) return
    this.#world.count('ordered log ends')
    this.#saw(api, 'log end', offset)
  }

  #saw(api: string, what: 'log end' | 'leader epoch', value: number): void {
    const before = this.#highest[what]
    if (value >= before) this.#highest[what] = value
    else
      this.#world.report({
        name: 'response-back',
        where: this.#where,
        text: `${api}: ${what} ${value} after ${before}`,
      })
  }
}

async function cutOffFollower(client: Client): Promise<void> {
  const { world } = client
  const ids = world.cluster.nodes.map(({ id }) => id)
  if (ids.length < 3) return
  const leaderAt = async (to: number): Promise<number> => {
    const call = { to, version: 11, body: METADATA_REQUEST }
    const { topics } = await client.insist(APIS.Metadata, {
      ...call,
      errorOf: (response) => response.topics[0]!.errorCode,
    })
    return topics[0]!.partitions[0]!.leaderId
  }
  let leaders: number[]
  do {
    await client.sleep(1_000)
    leaders = await Promise.all(ids.map(leaderAt))
  } while (leaders.includes(-1) || new Set(leaders).size > 1)
  const leader = leaders[0]!
  const follower = client.chance.pick(ids.filter((id) => id !== leader))
  const { network } = world.simulation
  const lost = client.chance.chance(0.5) ? [leader] : ids.filter((id) => id !== follower)
  for (const id of lost) network.block(nodeHost(id), nodeHost(follower))
  await client.sleep(CUT_OFF_MS)
  world.count('cut-off followers')
  if ((await leaderAt(follower)) !== leader && (await leaderAt(leader)) === leader) {
    world.report({ name: 'leader-hidden', where: `node ${follower}`, text: `node ${leader} still leads` })
  }
  network.heal()
}
