#!/usr/bin/env node
// The CLI's entry point. It checks the Node.js version before importing anything that an older one cannot load, and
// enables the compile cache before importing anything large.

import { loadLazyBundle } from '#foundation/env/node/host/lazy-bundle.ts'
import { olderNodeMessage } from '#foundation/env/node/host/node-version.ts'
import { useCompileCache } from '#foundation/env/node/host/runtime.ts'
import { prepareLookUps } from '#foundation/env/node/network/look-ups.ts'
import { endAsOthers, outliveTerminal } from '#foundation/env/node/processes/signals.ts'
import { prepareThreads } from '#foundation/env/node/host/threads.ts'
import { clientCommandOf } from './client-commands.ts'
import type * as program from './program.ts'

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
process.exitCode = await runCommand()

/** A built program runs a client command from the lazy bundle, unless stack traces are wanted with source maps, which that lacks. */
async function runCommand(): Promise<number> {
  const clientCommand = clientCommandOf(args)
  if (clientCommand === undefined || import.meta.filename.endsWith('.ts') || process.sourceMapsEnabled) {
    return (await import('./program.ts')).runCommandLine(args)
  }
  const bundle = loadLazyBundle<typeof program>(`${import.meta.dirname}/lazy-bundle.js`, clientCommand)
  const exitCode = await bundle.entry.runCommandLine(args)
  if (exitCode === 0) bundle.saveCodeCache()
  return exitCode
}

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
