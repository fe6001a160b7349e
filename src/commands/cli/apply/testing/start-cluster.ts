// Test support: a simulated cluster, with assertions about what `chronik apply` does to it.

import assert from 'node:assert/strict'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { runClusterFileCommand, startSecuredSimCluster, TEST_PASSWORDS } from './run-apply.ts'

export async function startApplyCluster(config: Record<string, string> = {}, nodes = 1) {
  const { cluster, target } = await startSecuredSimCluster({ nodes, config })
  const run = (line: string, text = '', user = 'admin') =>
    cluster.settle(runClusterFileCommand(target, user, line, { 'a.yaml': text }), 120_000)
  const exported = async (): Promise<string> => (await run('export')).out
  return {
    cluster,
    target,
    run,
    exported,
    write: async (topic: string): Promise<void> => {
      const login = { mechanism: 'SCRAM-SHA-256', user: 'admin', password: TEST_PASSWORDS.FIRST } as const
      const client = new Cluster(target.env, { bootstrap: [{ host: 'node-1', port: 9093 }], login })
      const record = { topic, key: Buffer.from('key'), value: Buffer.from('value') }
      await cluster.settle(new Producer(client, { codec: 'none' }).send(record).finally(() => client.close()))
    },
    applies: async (text: string, options = '', user?: string): Promise<string> => {
      const { code, said } = await run(`apply a.yaml --execute ${options}`, text, user)
      assert.equal(code, 0, said)
      return said
    },
    refuses: async (text: string, expected: RegExp, options = '', user?: string): Promise<void> => {
      const before = await exported()
      const { code, said } = await run(`apply a.yaml --execute ${options}`, text, user)
      assert.match(said, expected)
      assert.deepEqual([code, await exported()], [2, before])
    },
  }
}
