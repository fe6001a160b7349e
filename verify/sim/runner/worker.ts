// One process of the pool: runs the seeds that it is sent, one after the other.

import { setFlagsFromString } from 'node:v8'
import { BUGS } from '../profiles.ts'
import { runSeed } from './run.ts'
import { summarize, type Task } from './summary.ts'

// Stacks take time, and nobody reads those of errors that the product expects; one that is a finding comes again, with its stack, when
// the seed is run by itself.
Error.stackTraceLimit = 0

// Nearly all of the product runs here, and little of it often: V8 would spend a fifth of the time on its second optimizing compiler in
// the first seeds, for functions that gain less than that. Other versions of it may not know the flag.
if (process.versions.v8.startsWith('13.')) setFlagsFromString('--invocation-count-for-turbofan=15000')

process.on('message', (task: Task) => {
  const bug = BUGS.find(({ name }) => name === task.bug)
  runSeed({ ...task, bug }).then(
    (result) => process.send?.(summarize(result)),
    (error: unknown) => {
      process.stderr.write(`seed ${task.seed}: ${String(error)}\n`)
      process.exit(1)
    },
  )
})
