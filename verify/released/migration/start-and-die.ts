// Starts a fixture's nodes in this process, which kills itself as soon as one of them logs a message.
//
//   node start-and-die.ts FIXTURE ROOT RAFT_PORT MESSAGE

import { flushCompileCache } from 'node:module'
import { readFixture } from '../fixture.ts'
import { FixtureCluster } from '../reopened.ts'
import { storeConfigs } from '../stores.ts'

// A killed process would not write the cache, and the next one would compile the whole server again.
flushCompileCache()

const [directory = '', root = '', raftPort, lastMessage] = process.argv.slice(2)
const { state } = readFixture(directory)
const onInfo = (message: string): void => {
  if (message === lastMessage) process.kill(process.pid, 'SIGKILL')
}
const config = state.stores === undefined ? {} : storeConfigs(root)
const nodes = await FixtureCluster.start({ root, raftPort: Number(raftPort) }, state, config, { onInfo })
await nodes.stop()
