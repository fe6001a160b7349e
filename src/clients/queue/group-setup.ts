// Applies the options of a job queue's worker to its share group (decision 0112), on top of the set-up that all of
// Chronik's workers share (`share-group.ts`).
//
// Only Chronik has queues, and applies a worker's own attempts and back-off. The option `deadLetterTopic` names a
// topic, or is null to discard failed jobs, or false to leave the group's dead-letter configs alone.

import { formatBackoff } from '#foundation/base/features/queue-terms.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { shareFetch } from '#foundation/protocol/messages/share-fetch.ts'
import { QueueError } from './errors.ts'
import type { WorkerSettings } from './options.ts'
import { BACKOFF, RESET, ShareGroupSetup } from './share-group.ts'
import { ensureDefaultDeadLetterTopic, type JobTopic, type QueueSetupContext } from './topic-setup.ts'

export interface WorkerGroupRules {
  /** A job that throws on this delivery is rejected, unless the broker names another number. */
  readonly attempts: number
  readonly mayRenew: boolean
  /** What each fetch tells the broker. */
  readonly retries: { readonly attempts: number; readonly backoff: string }
}

const DELIVERY_LIMIT = 'share.delivery.count.limit'
const LOCKS_MAX = 'share.partition.max.record.locks'
const MAY_RENEW = 'share.renew.acknowledge.enable'

const ATTEMPTS = 5
/**
 * The brokers' default maximum. A group's last delivery runs alone in its worker, which would hold up the other jobs.
 * So the worker rejects a failing job earlier, and only a job that crashes its workers reaches this limit.
 */
const NEW_GROUP_DELIVERY_LIMIT = 10
/** The first version of ShareFetch with a record limit (KIP-1206) and renewals (KIP-1222). */
const SHARE_FETCH_VERSION_MIN = 2

/** The queue's topic must exist. Throws QueueError, or an error of the client. */
export async function prepareWorkerGroup(
  context: QueueSetupContext,
  settings: WorkerSettings,
  topic: JobTopic,
): Promise<WorkerGroupRules> {
  const { cluster } = context
  const limits = { timeoutMs: cluster.requestTimeoutMs }
  const connection = await retryKafkaRequest(cluster, limits, () => cluster.anyConnection())
  if ((connection.versionOf(shareFetch) ?? 0) < SHARE_FETCH_VERSION_MIN) {
    throw new QueueError('unsupported', 'a Worker needs the share groups of Chronik, or of Apache Kafka 4.2 or later')
  }
  if (!topic.isChronik && settings.backoff !== undefined && settings.backoff !== 0) {
    throw new QueueError('unsupported', 'backoff needs Chronik; this cluster delivers a failed job again at once')
  }
  const group = new ShareGroupSetup(context, settings.group, settings.topic)
  const denial = await group.loadConfigs()
  const { deadLetterTopic, backoff = '' } = settings
  const choosesDeadLetters = deadLetterTopic !== undefined && deadLetterTopic !== false
  if (denial !== undefined && choosesDeadLetters) throw denial
  // An earlier worker's `deadLetterTopic: null` must not outlast the option.
  if (deadLetterTopic === undefined && group.discardsFailures) await group.routeDeadLetters(undefined)
  const attempts =
    (topic.isQueue ?? (await group.isOnQueue()))
      ? await prepareOnQueue(context, settings, group, denial)
      : await prepareOnOrdinaryTopic(settings, group, topic.isChronik)
  await warnOfGroupConfigs(context, settings, group)
  return {
    attempts: attempts ?? ATTEMPTS,
    mayRenew: group.configValue(MAY_RENEW) !== 'false',
    retries: { attempts: attempts ?? 0, backoff: typeof backoff === 'object' ? formatBackoff(backoff) : `${backoff}` },
  }
}

/** Returns the worker's attempts, or undefined for the queue's. `denial` is why the group's configs are unknown. */
async function prepareOnQueue(
  context: QueueSetupContext,
  { group: groupId, topic, attempts, deadLetterTopic }: WorkerSettings,
  group: ShareGroupSetup,
  denial: QueueError | undefined,
): Promise<number | undefined> {
  if (deadLetterTopic === null) {
    if (!group.discardsFailures) await group.routeDeadLetters('')
  } else if (typeof deadLetterTopic === 'string') {
    if (deadLetterTopic !== group.deadLetterTopic) await group.routeDeadLetters(deadLetterTopic)
  } else if (deadLetterTopic === undefined) {
    // The group may be discarding failed jobs.
    if (denial !== undefined && (await group.effectiveDeadLetterTopic()) === '') throw denial
    if (group.deadLetterTopic === undefined) await ensureDefaultDeadLetterTopic(context, topic)
  } else if (group.deadLetterTopic === undefined) {
    context.warn(
      `queue ${topic} stores the failed jobs of group ${groupId} in its dead-letter topic, despite deadLetterTopic: false; ` +
        'pass deadLetterTopic: null to drop them, or leave the option out to keep them',
    )
  }
  await group.untilLeadersAgree()
  // On an ordinary topic, a worker sets this limit on its group, and makes fewer attempts itself.
  const hasOwnLimit =
    [RESET, BACKOFF, DELIVERY_LIMIT].every((name) => group.isSet(name)) &&
    Number(group.configValue(DELIVERY_LIMIT)) === NEW_GROUP_DELIVERY_LIMIT
  return attempts ?? (hasOwnLimit ? ATTEMPTS : undefined)
}

/** Returns the worker's attempts. Chronik's brokers take them and the back-off from its fetches. */
async function prepareOnOrdinaryTopic(
  settings: WorkerSettings,
  group: ShareGroupSetup,
  isChronik: boolean,
): Promise<number> {
  const { attempts, deadLetterTopic } = settings
  const isNewGroup = await group.applyQueueDefaults(deadLetterTopic === null ? false : deadLetterTopic)
  if (
    isNewGroup &&
    group.isUnset(DELIVERY_LIMIT) &&
    Number(group.configValue(DELIVERY_LIMIT)) < NEW_GROUP_DELIVERY_LIMIT
  ) {
    await group.alter({ [DELIVERY_LIMIT]: `${NEW_GROUP_DELIVERY_LIMIT}` }).catch((error: QueueError) => {
      // The brokers may have a lower maximum.
      if (error.code !== 'refused') throw error
    })
  }
  if (!isChronik && (attempts ?? 0) > Number(group.configValue(DELIVERY_LIMIT) ?? Infinity))
    await group.alter({ [DELIVERY_LIMIT]: `${attempts}` })
  // The topic may become a queue.
  if (deadLetterTopic === null && !group.discardsFailures && (isChronik || group.deadLetterTopic))
    await group.routeDeadLetters('')
  return attempts ?? Math.min(ATTEMPTS, Number(group.configValue(DELIVERY_LIMIT) ?? ATTEMPTS))
}

/** Somebody has chosen these configs, but perhaps not with this worker in mind. */
async function warnOfGroupConfigs(
  { cluster, warn }: QueueSetupContext,
  { group: groupId, topic, concurrency }: WorkerSettings,
  group: ShareGroupSetup,
): Promise<void> {
  const reset = group.configValue(RESET)
  if (group.isSet(RESET) && reset !== 'earliest' && !(await group.hasStarted())) {
    warn(`group ${groupId} has ${RESET}=${reset}, so it can skip jobs that were added before its first worker`)
  }
  const locksMax = Number(group.configValue(LOCKS_MAX) ?? Infinity) * (cluster.topic(topic)?.partitions.length ?? 1)
  if (concurrency > locksMax) {
    warn(
      `concurrency is ${concurrency}, but all workers of group ${groupId} together run at most ${locksMax} jobs at once; ` +
        `raise the group's ${LOCKS_MAX}, or add partitions to topic ${topic}`,
    )
  }
  if (group.configValue(MAY_RENEW) === 'false') {
    warn(`group ${groupId} has ${MAY_RENEW}=false, so a job that outlasts share.record.lock.duration.ms runs again`)
  }
}
