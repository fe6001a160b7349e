// Measures how soon a node with a long log serves again after it is killed under load: the time from process start to the first
// response, and to the partition's latest offset, which needs the log to be recovered.

import { readdirSync, statSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import { buildLoadDriver } from '../../harness/install/compile.ts'
import { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { listOffsets } from '#foundation/protocol/messages/list-offsets.ts'
import { decodeResponse, encodeRequest } from '#foundation/protocol/requests.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import type { Server } from '#commands/testbed/processes/server.ts'

const topic = 'long-log'
const barMs = 1_000

export async function restartWithLongLog(
  server: Server,
  directory: string,
  bytes: number,
  cycles: number,
): Promise<boolean> {
  const driver = await buildLoadDriver()
  await withClusterAt(nodeEnv(), server.bootstrap, (cluster) => createTopic(cluster, { name: topic, partitions: 1 }))
  const servedMs: number[] = []
  let end = -1
  for (let cycle = 1; cycle <= cycles; cycle++) {
    const target = cycle === 1 ? bytes : 0
    const load = new Program(driver, [server.bootstrap, topic, 'seconds=3600', 'producer.message.timeout.ms=3600000'])
    await waitFor(`${bytes} bytes of log`, 600_000, () => logBytes(directory) >= target)
    await sleep(500)
    await server.kill()
    await load.kill()
    const startedMs = performance.now()
    const answeredMs = await server.start()
    const latest = await latestOffset(server.port)
    servedMs.push(performance.now() - startedMs)
    const size = (logBytes(directory) / 2 ** 30).toFixed(2)
    console.log(
      `${size} GiB, ${latest} records: answered after ${answeredMs.toFixed(0)} ms, latest offset after ${servedMs.at(-1)?.toFixed(0)} ms`,
    )
    if (latest < end) throw new Error(`the log end went back from ${end} to ${latest}`)
    end = latest
  }
  const worst = Math.max(...servedMs)
  console.log(`${cycles} restarts after SIGKILL: worst ${worst.toFixed(0)} ms (bar ${barMs} ms)`)
  return worst < barMs
}

/** Returns the total size of the topic's segment files. */
function logBytes(directory: string): number {
  let sum = 0
  for (const name of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (name.includes(`${topic}-0`) && name.endsWith('.log')) sum += statSync(path.join(directory, name)).size
  }
  return sum
}

/** Polls ListOffsets until it returns the partition's latest offset without an error. */
function latestOffset(port: number): Promise<number> {
  const version = 5
  const partition = { partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }
  const body = { replicaId: -1, isolationLevel: 0, topics: [{ name: topic, partitions: [partition] }] }
  const request = Buffer.concat(encodeRequest(listOffsets, version, { correlationId: 1, clientId: 'kill' }, body))
  return new Promise((resolve, reject) => {
    const splitter = new FrameSplitter({ frameBytesMax: 1 << 20 })
    const socket = connect({ port, host: '127.0.0.1', noDelay: true })
    socket.setTimeout(60_000, () => socket.destroy(new Error('no latest offset within 60 s')))
    socket.on('connect', () => socket.write(request))
    socket.on('error', reject)
    socket.on('data', (chunk: Buffer) => {
      for (const frame of splitter.push(chunk)) {
        const answer = decodeResponse(listOffsets, version, frame).body.topics[0]?.partitions[0]
        if (answer?.errorCode === 0) {
          socket.destroy()
          resolve(Number(answer.offset))
        } else {
          setTimeout(() => socket.write(request), 2)
        }
      }
    })
  })
}
