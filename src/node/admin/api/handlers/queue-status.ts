// Handlers that return a queue's status, and that retry or give up one of its jobs.

import { actOnJob } from '#clients/client/admin/job-actions.ts'
import { describeQueue, type QueueStatusOptions } from '#clients/queue/status/queue-status.ts'
import { statusJsonOf } from '#clients/queue/status/status-json.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { requirePermission } from '../access.ts'
import type { Handlers } from '../context.ts'
import { requirePartitionsExist } from '../leaders.ts'
import { DEAD_LETTER_COUNT_MS_MAX } from '../operations/dead-letters.ts'
import type { queueStatusOperations } from '../operations/queue-status.ts'
import { bytesJson } from '../record-json.ts'
import { denialBy, readLimit, requireReadOfDeadLetters } from './dead-letters.ts'
import { queueOf } from './job-outcomes.ts'

const { describe, describeConfigs, read } = AclOperation

export const queueStatusHandlers: Handlers<typeof queueStatusOperations> = {
  queueStatus: async (
    { params: { name: topic }, query: { group = topic, ...page } },
    context,
    may,
    _visit,
    meter,
    requester,
  ) => {
    requirePermission(may, describe, AclResource.group, group)
    meter.beginFetch()
    const traffic = context.traffic.ofCaller(requester)
    const options: QueueStatusOptions = {
      ...page,
      scanLetters: (from, scan) =>
        context.scans.within(() => scan(readLimit(context, { meter, traffic, topic: from }, DEAD_LETTER_COUNT_MS_MAX))),
      // During an upgrade, the brokers may not learn whom a request is for.
      denial: (name, access) =>
        denialBy(() => {
          if (access === 'read dead letters') requireReadOfDeadLetters(context, may, name)
          else requirePermission(may, access === 'read' ? read : describe, AclResource.topic, name)
        }),
    }
    const status = statusJsonOf(await describeQueue(queueOf(context, topic, group), options), bytesJson)
    meter.fetched(Buffer.byteLength(JSON.stringify([status.blocking, status.jobs])))
    const mayShow = may(describeConfigs, AclResource.topic, topic) && may(describeConfigs, AclResource.group, group)
    return { ...status, settings: mayShow ? status.settings : [] }
  },

  retryJob: async ({ params: { id: groupId }, body }, context, may) => {
    requirePermission(may, read, AclResource.topic, body.topic)
    requirePartitionsExist(context, body.topic, [body.partition])
    return {
      result: await actOnJob(context.kafka.cluster, { ...body, groupId, action: 'retry', includesActive: false }),
    }
  },

  giveUpJob: async ({ params: { id: groupId }, body: { includeActive, ...job } }, context, may) => {
    requirePermission(may, read, AclResource.topic, job.topic)
    requirePartitionsExist(context, job.topic, [job.partition])
    const request = { ...job, groupId, action: 'give-up', includesActive: includeActive } as const
    return { result: await actOnJob(context.kafka.cluster, request) }
  },
}
