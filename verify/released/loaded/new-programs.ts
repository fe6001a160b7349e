// Programs of the released build that start only after the upgrade is finalized. They create, change and delete things of their own,
// whereas the other programs of a loaded upgrade found everything set up.

import assert from 'node:assert/strict'
import { waitFor } from '../../../harness/wait.ts'
import { connectionTo, type QueueLibrary, unexpectedWarningsTo } from './jobs.ts'
import { type Site, WAIT_MS } from './site.ts'

/** Leaves the users, ACLs and quotas as they were. */
export async function runAdministration(site: Site, program: string): Promise<void> {
  const run = (line: string, input?: string): Promise<string> => site.run(program, line, input)
  const values = async (flags: string): Promise<string[]> =>
    (await site.json<{ value: string }>(program, `consume later ${flags}`)).map(({ value }) => value)
  await run('topic create later --partitions 1')
  await run('produce later', 'a\nb\nc\n')
  await run('topic alter later --config retention.ms=3600000')
  assert.deepEqual(await values('--group later --from-beginning --until-end'), ['a', 'b', 'c'])
  await run('group reset-offsets later --topic later --to-earliest --execute')
  assert.deepEqual(await values('--group later --max 1'), ['a'])
  await run('topic trim later --before end --yes')
  assert.deepEqual(await values('--from-beginning --until-end'), [])
  for (const line of [
    'user add later --allow read --topic later --password-file password',
    'quota set --user later --produce 1000',
    'quota remove --user later --yes',
    'acl remove --user later --yes',
    'user delete later --yes',
    'group delete later --yes',
    'topic delete later --yes',
  ]) {
    await run(line)
  }
}

/** The library creates the queue and its schedule topic. */
export async function runNewQueue(site: Site, { Queue, Worker }: QueueLibrary): Promise<void> {
  const seen: string[] = []
  const note = (text: unknown): void => void seen.push(String(text))
  const queue = new Queue<string>('invoices', connectionTo(site)).on('warning', unexpectedWarningsTo(note))
  const worker = new Worker<string, void>('invoices', () => undefined, connectionTo(site))
    .on('completed', ({ data }) => note(data))
    .on('error', note)
    .on('warning', unexpectedWarningsTo(note))
  try {
    await worker.waitUntilReady()
    await queue.add('plain')
    await queue.add('delayed', { delay: 500 })
    await waitFor('the jobs of a new queue', WAIT_MS, () => seen.length >= 2)
    assert.deepEqual(seen.toSorted(), ['delayed', 'plain'])
  } finally {
    await Promise.all([queue.close(), worker.close()])
  }
}
