// A BullMQ worker for `kills.ts`. Every third job fails once, every seventh for good, and every fifth changes its data
// and delays itself first. A result names the run that gave it. It prints each outcome that BullMQ reports.
//   node verify/jobs/bullmq/kill-worker.ts BULLMQ_FILE BOOTSTRAP

import { randomUUID } from 'node:crypto'
import { createRequire } from 'node:module'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Foreign } from '../../../harness/install/bullmq.ts'

const load = createRequire(import.meta.url)
const [bullMqFile, bootstrap] = process.argv.slice(2)
const { DelayedError, Worker } = load(bullMqFile!)

async function run(job: Foreign, token: string): Promise<object> {
  const { n, isSecondStep } = job.data
  await sleep((n * 37) % 100)
  if (n % 5 === 0 && !isSecondStep) {
    await job.updateData({ n, isSecondStep: true })
    await job.moveToDelayed(Date.now() + 100, token)
    throw new DelayedError()
  }
  if (n % 7 === 0 || (n % 3 === 0 && job.attemptsMade === 0)) throw new Error(`planned ${randomUUID()}`)
  // Every other result is too large for its acknowledgement.
  return { run: randomUUID(), padding: ' '.repeat(n % 2 === 0 ? 0 : 2000) }
}

const options = { connection: { bootstrap }, concurrency: 8, maxStalledCount: 100 }
new Worker('kills', run, options, load('chronik/bullmq').createChronikBackend)
  .on('completed', (job: Foreign, result: Foreign) => console.log(`outcome ${job.id} ${result.run}`))
  .on('failed', (job: Foreign, error: Error) => job.finishedOn && console.log(`outcome ${job.id} ${error.message}`))
  .on('error', (error: Error) => console.log(`error: ${error.message}`))
