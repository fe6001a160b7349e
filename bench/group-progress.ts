// What it costs one node to follow 2,000 groups on 10,000 partitions, with 1,000 clients. Each client writes to the ten
// partitions of one topic every 10 s, and heartbeats and commits in two groups, which always have lag. Two nodes get the
// same load at the same time, one with the monitor switched off, and their processes' CPU time and memory are compared.
//   node bench/group-progress.ts [SECONDS]

import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { fetchProgressOfGroups } from '#clients/client/admin/group-progress.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { commitOffsets } from '#clients/client/consumer/group-offsets.ts'
import { Coordinator } from '#clients/client/coordinator.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { throwIfError } from '#clients/client/client-error.ts'
import { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import type { NodeUsage } from './group-progress-node.ts'

const TOPICS = Array.from({ length: 1_000 }, (_, index) => `topic-${index}`)
const PARTITIONS = Array.from({ length: 10 }, (_, index) => index)
const STEP_MS = 10_000
const WARM_UP_MS = 40_000
const timeoutMs = 60_000
const seconds = Number(process.argv[2] ?? 90)
const env = nodeEnv({ log: { level: 'error' } })
const directory = await mkdtemp(path.join(tmpdir(), 'chronik-progress-'))
const stopped = new AbortController()

const groupsOf = (topic: string): string[] => [`${topic}-a`, `${topic}-b`]
const connect = (port: number): Cluster =>
  new Cluster(env, { bootstrap: [{ host: '127.0.0.1', port }], requestTimeoutMs: timeoutMs })

async function startNode(monitor: 'on' | 'off') {
  const port = await freePorts(2)
  const args = [String(port), path.join(directory, monitor), monitor]
  const child = fork(path.join(import.meta.dirname, 'group-progress-node.ts'), args, {
    execArgv: ['--max-semi-space-size=8', '--expose-gc'],
  })
  await once(child, 'message')
  const admin = connect(port)
  for (let first = 0; first < TOPICS.length; first += 50) {
    await Promise.all(
      TOPICS.slice(first, first + 50).map((name) => createTopic(admin, { name, partitions: PARTITIONS.length })),
    )
  }
  const usage = async (shouldCollect: boolean): Promise<NodeUsage> => {
    child.send(shouldCollect)
    return (await once(child, 'message'))[0] as NodeUsage
  }
  return { monitor, port, child, admin, usage }
}

/** Returns a function that sends a heartbeat, and commits an offset in every partition. */
function memberOf(cluster: Cluster, groupId: string, topic: string): (offset: number) => Promise<void> {
  const coordinator = new Coordinator(cluster, groupId)
  let memberEpoch = 0
  return async (offset) => {
    await coordinator.call({ timeoutMs }, async (connection) => {
      const join = memberEpoch === 0 && {
        rebalanceTimeoutMs: timeoutMs,
        subscribedTopicNames: [topic],
        topicPartitions: [],
      }
      const response = await connection.request(consumerGroupHeartbeat, () => ({
        groupId,
        memberId: 'member',
        memberEpoch,
        ...join,
      }))
      throwIfError(response.errorCode, groupId)
      memberEpoch = response.memberEpoch
    })
    const offsets = PARTITIONS.map((partition) => ({ topic, partition, offset }))
    await commitOffsets(
      coordinator,
      groupId,
      offsets,
      { memberId: 'member', generationId: memberEpoch, groupInstanceId: null },
      timeoutMs,
    )
  }
}

async function runClient(port: number, topic: string, startMs: number): Promise<void> {
  const cluster = connect(port)
  const producer = new Producer(cluster)
  const members = groupsOf(topic).map((groupId) => memberOf(cluster, groupId, topic))
  for (let step = 0; !stopped.signal.aborted; step++) {
    await sleep(Math.max(0, startMs + step * STEP_MS - Date.now()))
    await Promise.all(
      PARTITIONS.map((partition) => producer.send({ topic, partition, key: null, value: Uint8Array.of(1) })),
    )
    await Promise.all(members.map((commit) => commit(step)))
  }
  await producer.close()
  cluster.close()
}

/** Both nodes go on serving the clients, which is no cost of the timed request. */
async function cpuMsOverLoad(): Promise<number> {
  const [on, off] = await Promise.all([nodes[0].usage(false), nodes[1].usage(false)])
  return on.cpuMs - off.cpuMs
}

async function time(what: string, action: () => Promise<unknown>): Promise<void> {
  const durations: number[] = []
  const cpuTimes: number[] = []
  while (durations.length < 5) {
    const before = await cpuMsOverLoad()
    const startMs = performance.now()
    await action()
    durations.push(Math.round(performance.now() - startMs))
    cpuTimes.push(Math.round((await cpuMsOverLoad()) - before))
  }
  console.log(`${what}: ${durations.join(', ')} ms; CPU time beyond the other node's: ${cpuTimes.join(', ')} ms`)
}

const nodes = await Promise.all([startNode('on'), startNode('off')])
try {
  const clients = nodes.flatMap(({ port }) =>
    TOPICS.map((topic, index) => runClient(port, topic, Date.now() + (index * STEP_MS) / TOPICS.length)),
  )
  await sleep(WARM_UP_MS)
  const measured = nodes.map(async ({ monitor, usage }) => {
    const before = await usage(false)
    await sleep(seconds * 1000)
    const { cpuMs, heapBytes, residentBytes, reservedBytes } = await usage(true)
    const [heap, resident, reserved] = [heapBytes, residentBytes, reservedBytes].map((bytes) =>
      (bytes / 1e6).toFixed(1),
    )
    const percent = ((cpuMs - before.cpuMs) / seconds / 10).toFixed(2)
    console.log(`${monitor}: ${percent}% of a core; MB: ${heap} heap, ${resident} resident, ${reserved} reserved`)
  })
  await Promise.all(measured)
  const [{ admin, port }] = nodes
  await time('the progress of all groups', async () => {
    const found = await fetchProgressOfGroups(admin, TOPICS.flatMap(groupsOf), timeoutMs)
    assert.equal(
      [...found.values()].filter(({ partitions }) => partitions[0]?.status === 'ok').length,
      2 * TOPICS.length,
    )
  })
  for (const route of ['api/v1/groups/topic-0-a', 'api/v1/groups', 'api/v1/groups?limit=1000', 'metrics']) {
    await time(route, async () => {
      const response = await fetch(`http://127.0.0.1:${port + 1}/${route}`)
      assert.ok(response.ok, await response.text())
    })
  }
  stopped.abort()
  await Promise.all(clients)
} finally {
  for (const { admin, child } of nodes) {
    admin.close()
    child.kill('SIGKILL')
    await once(child, 'exit')
  }
  await rm(directory, { recursive: true })
}
