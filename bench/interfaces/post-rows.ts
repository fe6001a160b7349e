// The rows of posts to the HTTP API.

import path from 'node:path'
import { Program } from '../../harness/program.ts'
import { waitFor } from '../../harness/wait.ts'
import { produceWithKcat } from './command-rows.ts'
import { benchEventOf, eventLines } from './events.ts'
import { postAll } from './post-load.ts'
import { contestOf, type InterfaceRow } from './row.ts'

const LINES_PER_POST = 1000
const NDJSON_CONNECTIONS = 4

const singlePosts = (name: string, resource: 'events' | 'records', connections: number): InterfaceRow => ({
  name,
  title: `\`POST …/${resource}\`, ${connections === 1 ? 'one connection' : `${connections} connections`}`,
  peer: 'a bare `node:http` server with a group commit',
  largeRecordsMax: connections === 1 ? 5000 : 50_000,
  hasOneSize: true,
  async prepare(rig, records) {
    const bodies = Array.from({ length: records }, (_, index) => {
      const value = JSON.stringify(benchEventOf(index))
      return Buffer.from(resource === 'events' ? value : JSON.stringify({ value }))
    })
    const post = (port: number, topic: string) => () =>
      postAll({ port, route: `/topics/${topic}/${resource}`, contentType: 'application/json', bodies, connections })
    const bare = new Program(process.execPath, [
      path.join(import.meta.dirname, 'bare-server.ts'),
      path.join(rig.directory, name),
    ])
    const barePort = Number(await waitFor('the bare server', 30_000, () => /port (\d+)\n/.exec(bare.stdout)?.[1]))
    return contestOf(
      {
        chronik: () => rig.intoScratchTopic(records, (topic) => rig.measureClient(post(rig.httpPort, topic))),
        peer: () => rig.measureClient(post(barePort, 'bare'), bare.pid),
      },
      () => bare.stop(),
    )
  },
})

const ndjson: InterfaceRow = {
  name: 'ndjson',
  title: 'NDJSON posts of up to 1,000 lines',
  peer: 'kcat',
  prepare(rig, records) {
    const bodies = Array.from({ length: Math.ceil(records / LINES_PER_POST) }, (_, post) =>
      Buffer.from(eventLines(post * LINES_PER_POST, Math.min(records, (post + 1) * LINES_PER_POST))),
    )
    const load = { port: rig.httpPort, contentType: 'application/x-ndjson', bodies, connections: NDJSON_CONNECTIONS }
    const chronik = () =>
      rig.intoScratchTopic(records, (topic) =>
        rig.measureClient(() => postAll({ ...load, route: `/topics/${topic}/events` })),
      )
    return Promise.resolve(contestOf({ chronik, peer: () => produceWithKcat(rig, records) }))
  },
}

export const postRows: readonly InterfaceRow[] = [
  singlePosts('post', 'events', 64),
  singlePosts('post-alone', 'events', 1),
  singlePosts('post-record', 'records', 64),
  ndjson,
]
