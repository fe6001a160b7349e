// The rows of workers that receive and acknowledge jobs over HTTP.

import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Agent, type IncomingMessage, request } from 'node:http'
import path from 'node:path'
import { json } from 'node:stream/consumers'
import { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { contestOf, type InterfaceRow } from './row.ts'

const WAIT_MS = 1000

interface Work {
  readonly port: number
  readonly group: string
  readonly topic: string
  readonly jobs: number
  readonly workers: number
  readonly limit: number
}

interface Received {
  readonly records: readonly { readonly receipt: string; readonly value: { readonly text: string } }[]
}

/** Returns once every job is acknowledged. Throws if one was delivered twice. */
async function workOff({ port, group, topic, jobs, workers, limit }: Work): Promise<void> {
  const agent = new Agent({ keepAlive: true })
  const call = async (operation: string, body: object): Promise<unknown> => {
    const target = { host: '127.0.0.1', port, path: `/api/v1/groups/${group}/${operation}` }
    const sent = request({ ...target, agent, method: 'POST', headers: { 'content-type': 'application/json' } })
    const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage]
    const result = await json(response)
    if (response.statusCode !== 200) throw new Error(JSON.stringify(result))
    return result
  }
  const ids = new Set<number>()
  let acknowledged = 0
  const runWorker = async (): Promise<void> => {
    while (acknowledged < jobs) {
      const { records } = (await call('receive', { topic, limit, waitMs: WAIT_MS })) as Received
      if (records.length === 0) continue
      for (const { value } of records) ids.add((JSON.parse(value.text) as { id: number }).id)
      await call('acknowledge', { accept: records.map(({ receipt }) => receipt) })
      acknowledged += records.length
    }
  }
  // The first worker to return has seen the last acknowledgement, and the others still wait for jobs.
  await Promise.race(Array.from({ length: workers }, runWorker)).finally(() => agent.destroy())
  assert.deepEqual([ids.size, acknowledged], [jobs, jobs])
}

const working = (name: string, workers: number, limit: number, largeRecordsMax: number): InterfaceRow => ({
  name,
  title: `HTTP queue, ${workers} workers, ${limit === 1 ? 'one job' : `${limit} jobs`} a call`,
  peer: 'a bare `node:http` queue in memory, with a group commit',
  largeRecordsMax,
  async prepare(rig, jobs) {
    const [topic, file] = [`${name}-${jobs}`, rig.eventsFile(jobs)]
    await rig.api('POST', '/topics', { name: topic, partitions: 4, configs: { 'chronik.queue.enable': 'true' } })
    await rig.measureScript(`${rig.kcat} -P -t ${topic} -X batch.num.messages=100 -l '${file}'`)
    const bare = new Program(process.execPath, [
      path.join(import.meta.dirname, 'bare-queue.ts'),
      file,
      path.join(rig.directory, topic),
    ])
    const barePort = Number(await waitFor('the bare queue', 30_000, () => /port (\d+)\n/.exec(bare.stdout)?.[1]))
    let groups = 0
    const workAt = (port: number) => () => workOff({ port, group: `${topic}-${groups++}`, topic, jobs, workers, limit })
    return contestOf(
      {
        chronik: () => rig.measureClient(workAt(rig.httpPort)),
        peer: () => rig.measureClient(workAt(barePort), bare.pid),
      },
      () => bare.stop(),
    )
  },
})

export const queueRows: readonly InterfaceRow[] = [
  working('queue', 16, 1, 10_000),
  working('queue-batches', 4, 100, 200_000),
]
