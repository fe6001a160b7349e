// Gives a fixture its linked topic: a released node is the source, and the released `chronik link` copies from it until it is killed.

import { spawn } from 'node:child_process'
import path from 'node:path'
import { ended, waitFor } from '../../src/chaos/processes/process.ts'
import { ChronikServer } from '../../src/chaos/processes/server.ts'
import { createTopic } from '../../src/client/admin/topics.ts'
import { Cluster } from '../../src/client/cluster.ts'
import { freePorts } from '../../src/env/node/testing/free-ports.ts'
import { describeLinks } from '../../src/link/link-state.ts'
import { type FeatureNodes, LINKED, LINKED_VALUES, produceValue, untilValues } from './features.ts'

export async function linkTopic(program: string, root: string, to: FeatureNodes): Promise<void> {
  const port = await freePorts(2)
  const server = new ChronikServer({ directory: path.join(root, 'source'), program: [program], port })
  await server.start()
  const source = new Cluster(to.cluster.env, { bootstrap: [{ host: '127.0.0.1', port }] })
  const args = ['--from', server.bootstrap, '--bootstrap', to.bootstrap, '--skip', 'acls,quotas']
  const link = spawn(program, ['link', 'start', ...args], { stdio: ['ignore', 2, 2] })
  try {
    await createTopic(source, { name: LINKED, partitions: 1, replicationFactor: 1 })
    for (const value of LINKED_VALUES) await produceValue(source, LINKED, value)
    await waitFor('the link to report', 120_000, async () => {
      const [topic] = await describeLinks(to.cluster)
      return (topic?.caughtUpAtMs ?? -1) > 0 || undefined
    })
    await untilValues(to.cluster, LINKED, LINKED_VALUES)
  } finally {
    link.kill('SIGKILL')
    await ended(link)
    source.close()
    await server.kill()
  }
}
