#!/usr/bin/env node
// The CLI's entry point. It checks the Node.js version before importing anything that an older one cannot load, and
// enables the compile cache before importing anything large.

import { olderNodeMessage } from '#foundation/env/node/host/node-version.ts'
import { useCompileCache } from '#foundation/env/node/host/runtime.ts'
import { prepareLookUps } from '#foundation/env/node/network/look-ups.ts'
import { endAsOthers, outliveTerminal } from '#foundation/env/node/processes/signals.ts'
import { prepareThreads } from '#foundation/env/node/host/threads.ts'

if (process.platform === 'win32') {
  process.stderr.write('warning: chronik supports only Linux and macOS; on Windows, run it in WSL (`wsl --install`)\n')
}

const args = process.argv.slice(2)
const refusal = olderNodeMessage()
if (refusal !== undefined) {
  process.stderr.write(`${refusal}\n`)
  process.exit(1)
}
// Size libuv's thread pool, and set the timeouts of DNS lookups.
prepareThreads()
prepareLookUps()
useCompileCache()
// Exit on stop signals even as PID 1 of a container, and ignore SIGHUP under `nohup`.
endAsOthers()
outliveTerminal()
reportOutputErrors()
const { runProgram } = await import('./program.ts')
process.exitCode = await runProgram(args, undefined, async () => {
  // A profile is a named cluster in the user's own file. It expands to environment variables that the commands read.
  if (!('CHRONIK_PROFILE' in process.env) && !args.some((arg) => arg.startsWith('--profile'))) return
  const { applyProfile } = await import('./connect/real-profile.ts')
  await applyProfile(args)
})

/**
 * Lets the command end as it does after a closed pipe, so that it cleans up, but with a message and the exit code 1.
 */
function reportOutputErrors(): void {
  let hasFailed = false
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    // EPIPE is not a failure: the user may be piping the output into `head`.
    if (error.code === 'EPIPE' || hasFailed) return
    hasFailed = true
    process.stderr.write(`chronik: cannot write to standard output, so the output is incomplete: ${error.message}\n`)
    process.once('exit', (code) => {
      if (code === 0) process.exitCode = 1
    })
  })
}
