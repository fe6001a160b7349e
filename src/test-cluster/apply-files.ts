// Applies a test's cluster files by running `chronik apply`, which this module may not import.

import { run } from '../chaos/processes/process.ts'
import { TEST_NODE_PROGRAM } from './programs.ts'
import type { TestClusterPlan } from './protocol.ts'

/** Resolves with the command's warnings, and rejects with its error message. */
export async function applyTestClusterFiles(
  { paths, env }: TestClusterPlan['apply'],
  bootstrap: string,
): Promise<string[]> {
  // The cluster has no data to keep, and a client that still runs may have created a topic with the default retention.
  const command = ['apply', '--execute', '--dev', '--allow=shorter-retention', `--bootstrap=${bootstrap}`, ...paths]
  const { code, stderr } = await run(process.execPath, ['--no-warnings', TEST_NODE_PROGRAM, '[]', ...command], { env })
  if (code === 0) return stderr.match(/(?<=^warning: ).*/gm) ?? []
  const isDenied = /AUTHORIZATION_FAILED|--allow lockout/.test(stderr)
  const advice = isDenied ? "\nWith an authorizer, add 'super.users': 'User:ANONYMOUS' to config" : ''
  throw new Error(
    stderr
      .replace(/^chronik: /m, '')
      .replace(/^To consent.*/m, '')
      .trim() + advice,
  )
}
