// One process of the pool: runs the seeds that it is sent, one after the other.

import { setFlagsFromString } from 'node:v8'
import { BUGS } from '../profiles.ts'
import { runSeed } from './run.ts'
import { summarize, type SeedTask } from './summary.ts'

// Capturing stacks is slow, and most errors are expected ones. Running a failed seed alone reproduces its error with the stack.
Error.stackTraceLimit = 0

// Nearly all of the product runs here, but little of it is hot. V8 would spend a fifth of the first seeds' time in TurboFan, and gain
// less than that. Other V8 versions may not know the flag.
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
