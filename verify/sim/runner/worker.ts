// One process of the pool: runs the seeds that it is sent, one after the other.

import { setFlagsFromString } from 'node:v8'
import { BUGS } from '../profiles.ts'
import { runSeed } from './run.ts'
import { summarize, type SeedTask } from './summary.ts'

// Disable stack traces, which are slow to capture for the many expected errors. Rerun a failed seed alone to get its stack.
Error.stackTraceLimit = 0

// Raise V8's threshold for optimizing a function, because compiling rarely used code costs more than it saves. Other V8 versions may
// not know this flag.
if (process.versions.v8.startsWith('13.')) setFlagsFromString('--invocation-count-for-turbofan=15000')

process.on('message', (task: SeedTask) => {
  const bug = BUGS.find(({ name }) => name === task.bug)
  runSeed({ ...task, bug }).then(
    (result) => process.send?.(summarize(result)),
    (error: unknown) => {
      process.stderr.write(`seed ${task.seed}: ${String(error)}\n`)
      process.exit(1)
    },
  )
})
