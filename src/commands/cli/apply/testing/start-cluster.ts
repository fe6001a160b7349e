// Test support: a simulated cluster, with assertions about what `chronik apply` does to it.

import assert from 'node:assert/strict'
import { runClusterFileCommand, startSecuredSimCluster } from './run-apply.ts'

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
