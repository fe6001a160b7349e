// What applies to a whole BullMQ queue: its pause, its limits, its workers and its deletion. BullMQ keeps the first two in
// a hash that it calls the queue's meta.

import { memberHostOf } from '#clients/client/admin/group-descriptions.ts'
import { deleteGroup, findGroup } from '#clients/client/admin/groups.ts'
import { findScheduleTopic } from '#clients/client/admin/schedules.ts'
import { deleteTopic } from '#clients/client/admin/topics.ts'
import { succeedsUnless } from '#clients/client/client-error.ts'
import { needingAcls } from '#clients/queue/errors.ts'
import { groupProgressOf } from '#clients/queue/job-counts.ts'
import type { QueueStore } from './queue-store.ts'

const META_KEY = 'bullmq/meta'

type Meta = Record<string, string>

export async function readMeta(store: QueueStore): Promise<Meta> {
  const { queue } = store
  const [other, isPaused, concurrency, rate] = await Promise.all([
    store.read<Meta>('notes', META_KEY),
    queue.isPaused(),
    queue.getGlobalConcurrency(),
    queue.getGlobalRateLimit(),
  ])
  return {
    ...other,
    ...(isPaused && { paused: '1' }),
    ...(concurrency !== null && { concurrency: `${concurrency}` }),
    ...(rate !== null && { max: `${rate.max}`, duration: `${rate.duration}` }),
  }
}

/** Null removes a field. */
export async function changeMeta(
  store: QueueStore,
  changes: Readonly<Record<string, string | number | null>>,
): Promise<void> {
  const { concurrency, max, duration, ...others } = changes
  const { queue } = store
  if (concurrency !== undefined)
    await (concurrency === null ? queue.removeGlobalConcurrency() : queue.setGlobalConcurrency(concurrency as number))
  if (max !== undefined)
    await (max === null ? queue.removeGlobalRateLimit() : queue.setGlobalRateLimit(max as number, duration as number))
  if (Object.keys(others).length === 0) return
  const stored = (await store.read<Meta>('notes', META_KEY)) ?? {}
  const entries = Object.entries({ ...stored, ...others }).flatMap(([field, value]) =>
    value === null ? [] : [[field, `${value}`]],
  )
  const meta = Object.fromEntries(entries) as Meta
  // Every `Queue` writes its version when it starts.
  if (JSON.stringify(meta) !== JSON.stringify(stored)) await store.write('notes', META_KEY, meta)
}

/**
 * The group's members, as Redis lists its clients. BullMQ takes those for workers whose name begins with `workerName`.
 * `getQueueEvents` filters the same list, so it can't be made to throw. As for a Redis that lists no clients, it gets one
 * entry that says so.
 */
export async function listWorkers({ cluster, group }: QueueStore, workerName: string): Promise<string> {
  const members = (await needingAcls(`Describe on group ${group}`, findGroup(cluster, group)))?.members ?? []
  const nameOf = (clientId: string): string => (clientId.startsWith(`${workerName}:w:`) ? clientId : workerName)
  return members
    .map((member) => `id=${member.memberId} addr=${memberHostOf(member)} name=${nameOf(member.clientId)}`)
    .concat(`unsupported=getQueueEvents name=${workerName}:qe`)
    .join('\n')
}

/** Deletes the queue with all its jobs. Its dead-letter topic may serve other queues, and stays. */
export async function obliterate(store: QueueStore, force: boolean): Promise<void> {
  const { cluster, topic, group, topics } = store
  const progress = await groupProgressOf(store)
  if (!force && progress.some(({ inFlight }) => inFlight > 0))
    throw new Error('Cannot obliterate queue with active jobs')
  const remove = async (name: string | undefined) =>
    name &&
    needingAcls(
      `Delete on topic ${name}`,
      succeedsUnless('UNKNOWN_TOPIC_OR_PARTITION', deleteTopic(cluster, name, { repeat: true })),
    )
  const schedules = await findScheduleTopic(cluster, topic)
  try {
    // The queue goes first, so that its deletion protection also covers the others.
    await remove(topic)
    await Promise.all([schedules, topics.history, topics.notes].map(remove))
    if ((await findGroup(cluster, group))?.members.length === 0)
      await needingAcls(`Delete on group ${group}`, succeedsUnless('NON_EMPTY_GROUP', deleteGroup(cluster, group)))
  } finally {
    await store.reset()
  }
}
