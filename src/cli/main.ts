#!/usr/bin/env node
// The CLI's entry point. It checks the Node.js version before importing anything that an older one cannot load, and enables the
// compile cache before importing anything large.

import { olderNode, useCompileCache } from '../env/node/runtime.ts'
import { prepareLookUps } from '../env/node/look-ups.ts'
import { endAsOthers, outliveTerminal } from '../env/node/signals.ts'
import { prepareThreads } from '../env/node/threads.ts'

const args = process.argv.slice(2)
const older = olderNode()
if (older !== undefined) {
  const { handOver } = await import('../env/node/hand-over.ts')
  handOver(older, new URL('../../bin/chronik', import.meta.url), args)
} else {
  prepareThreads()
  prepareLookUps()
  useCompileCache()
  endAsOthers()
  outliveTerminal()
  // EPIPE is not a failure: the user may be piping the help into `head`.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code !== 'EPIPE') throw error
  })
  const { runProgram } = await import('./program.ts')
  process.exitCode = await runProgram(args, undefined, async () => {
    if (!('CHRONIK_PROFILE' in process.env) && !args.some((arg) => arg.startsWith('--profile'))) return
    const { applyProfile } = await import('./connect/real-profile.ts')
    await applyProfile(args)
  })
}
