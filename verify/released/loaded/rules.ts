// The rules that a loaded upgrade sets with the released build: a topic's deletion protection, a revoked user,
// a unique job that no worker has taken, and its queue's limits. Each must still be enforced after the upgrade.

import assert from 'node:assert/strict'
import { CHRONIK } from '../../../harness/paths.ts'
import { waitFor } from '../../../harness/wait.ts'
import * as currentLibrary from '#clients/queue/library.ts'
import { connectionTo, type QueueLibrary } from './jobs.ts'
import { type Site, WAIT_MS } from './site.ts'

const PROTECTED = 'contracts'
const REVOKED = 'former'
const QUEUE = 'indexes'
const UNIQUE = { jobId: 'unique' }
const CONCURRENCY = 1
const RATE = { max: 100, duration: 1000 }

export async function setRules(site: Site, program: string, { Queue }: QueueLibrary): Promise<void> {
  await site.run(program, `topic create ${PROTECTED} --partitions 1 --config chronik.deletion.protection=true`)
  await site.run(program, `user add ${REVOKED} --password-file password`)
  await site.run(program, `user revoke ${REVOKED}`)
  await site.run(program, `topic create ${QUEUE} --partitions 1 --config chronik.queue.enable=true`)
  const queue = new Queue<string>(QUEUE, connectionTo(site))
  try {
    await queue.setGlobalConcurrency(CONCURRENCY)
    await queue.setGlobalRateLimit(RATE.max, RATE.duration)
    await queue.add('first', UNIQUE)
  } finally {
    await queue.close()
  }
}

export async function checkRules(site: Site): Promise<void> {
  await assert.rejects(site.run(CHRONIK, `topic delete ${PROTECTED} --yes`), /chronik\.deletion\.protection/)
  assert.match(await site.run(CHRONIK, 'user revocations'), new RegExp(`\\b${REVOKED}\\b`))
  const queue = new currentLibrary.Queue<string>(QUEUE, connectionTo(site))
  try {
    assert.deepEqual([await queue.getGlobalConcurrency(), await queue.getGlobalRateLimit()], [CONCURRENCY, RATE])
    await queue.add('duplicate', UNIQUE)
    await queue.add('last', { jobId: 'other' })
  } finally {
    await queue.close()
  }
  const runs: string[] = []
  const worker = new currentLibrary.Worker<string, void>(QUEUE, ({ data }) => void runs.push(data), connectionTo(site))
  try {
    await waitFor('the last job', WAIT_MS, () => runs.includes('last'))
    assert.deepEqual(runs, ['first', 'last'])
  } finally {
    await worker.close()
  }
}
