// A worker of `chronik/queue` that reports its events. See workers.ts for the arguments and events.

import { sleep } from '#commands/testbed/processes/process.ts'
import { type Job, UnrecoverableError, Worker } from '#clients/queue/library.ts'

const WORK_MS = 100

const [bootstrap = '', topic = '', group = ''] = process.argv.slice(3)

function report(event: string, { partition, offset }: Job): void {
  console.log(`${Date.now()} ${event} ${partition} ${offset}`)
}

async function handle(job: Job<string>): Promise<void> {
  report('read', job)
  await sleep(WORK_MS)
  if (job.data === 'REJECT') throw new UnrecoverableError('rejected')
  if (job.data === 'RELEASE' || (job.data === 'RETRY' && job.attemptsMade === 0)) throw new Error('released')
  report('accepting', job)
}

const worker = new Worker(topic, handle, { bootstrap, group, concurrency: 8, encoding: 'text' })
worker.on('completed', (job) => report('accepted', job))
await process.stdin.toArray()
await worker.close()
