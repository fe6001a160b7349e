// Handlers that store posted events, and manage the webhook secrets with which senders sign them.

import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import { Turns } from '#foundation/env/turns.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { livePreviousSecretOf } from '#foundation/security/webhooks/webhook.ts'
import { ApiError } from '../../errors.ts'
import { failureOfEvents } from '../../events/event-failures.ts'
import { postedEventsOf } from '../../events/posted-events.ts'
import { throwIfCommandFailed } from '../../scaling/results.ts'
import { requireLogin, requirePermission } from '../access.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import type { IsAuthorized, OperationResponse } from '../operation.ts'
import type { postEventOperations } from '../operations/post-events.ts'
import { checkProduceTopic } from './produce.ts'

type WebhookRow = OperationResponse<(typeof postEventOperations)['setWebhook']>

export const postEventHandlers: Handlers<typeof postEventOperations> = {
  postEvents: async ({ params: { name: topic }, query, body }, context, may, visit, meter, requester) => {
    // A 404 tells a sender not to try again, and another node may just have created the topic.
    if (!context.controller.image.topics.has(topic)) await catchUpMetadata(context)
    checkProduceTopic(context, may, topic)
    const { topics, webhooks } = context.controller.image
    const image = topics.get(topic)!
    const topicId = image.id
    // Where anonymous callers may write, a forger could otherwise just leave the signature out.
    if (visit.who.by === 'nothing' && webhooks.has(topicId)) {
      throw new ApiError('UNAUTHORIZED', 'this topic has a webhook secret: sign the request, or authenticate')
    }
    const recordBytesMax = context.controller.topicConfigs(image)['max.message.bytes']
    const events = await postedEventsOf(body, { ...query, recordBytesMax }, new Turns(context.timers))
    meter.expanded(events.reduce((bytes, event) => bytes + contentBytes(event), 0) - body.bytes.length)
    const { cluster, producer } = context.kafka
    // The producer refuses a record for any topic id but the one that it knows.
    if ((cluster.topic(topic)?.topicId ?? topicId) !== topicId) await cluster.refresh([topic])
    requireLogin(visit)
    // Send all records in one event loop turn, so that they share batches.
    const results = await Promise.allSettled(
      events.map(({ key, value, headers }) =>
        // The broker would refuse it too, but only after the producer has copied it twice.
        value.length > recordBytesMax
          ? tooLarge(recordBytesMax)
          : producer.send({ topic, topicId, key, value, headers }),
      ),
    )
    const records: Pick<ProducedRecordMetadata, 'partition' | 'offset'>[] = []
    let bytes = 0
    for (const [i, result] of results.entries()) {
      if (result.status === 'rejected') continue
      records.push({ partition: result.value.partition, offset: result.value.offset })
      bytes += contentBytes(events[i]!)
    }
    context.traffic.ofCaller(requester).produced(topic, { bytes, records: records.length })
    if (records.length < events.length) throw failureOfEvents(events, results)
    return { stored: records.length, records }
  },

  webhooks: async (_input, context, may) => {
    await catchUpMetadata(context)
    const { webhooks, topicsById } = context.controller.image
    const rows = [...webhooks.keys()]
      .map((id) => topicsById.get(id)!.name)
      .filter((name) => may(AclOperation.describeConfigs, AclResource.topic, name))
      .flatMap((name) => rowOf(context, name) ?? [])
    return { webhooks: rows.toSorted((a, b) => (a.topic < b.topic ? -1 : 1)) }
  },

  setWebhook: async ({ body }, context, may, { who }) => {
    requireMayGrantWrite(may, body.topic)
    throwIfCommandFailed(await context.controller.setWebhook({ ...body, by: who.principal ?? '' }))
    return changedRowOf(context, body.topic)
  },

  rotateWebhook: async ({ body }, context, may, { who }) => {
    requireMayGrantWrite(may, body.topic)
    throwIfCommandFailed(await context.controller.rotateWebhook({ ...body, by: who.principal ?? '' }))
    return changedRowOf(context, body.topic)
  },

  removeWebhook: async ({ body }, context, may) => {
    requirePermission(may, AclOperation.alterConfigs, AclResource.topic, body.topic)
    throwIfCommandFailed(await context.controller.removeWebhook(body))
    return { webhook: rowOf(context, body.topic) ?? null }
  },
}

function tooLarge(bytesMax: number): Promise<never> {
  const message = `the event exceeds the topic's max.message.bytes of ${bytesMax}`
  return Promise.reject(new ProduceError('refused', message, 'MESSAGE_TOO_LARGE'))
}

/** A secret lets its holder write, so only a caller that may write itself can set one. */
function requireMayGrantWrite(may: IsAuthorized, topic: string): void {
  requirePermission(may, AclOperation.alterConfigs, AclResource.topic, topic)
  requirePermission(may, AclOperation.write, AclResource.topic, topic)
}

function rowOf({ controller, kafka }: ApiContext, topic: string): WebhookRow | undefined {
  const { topics, webhooks } = controller.image
  const webhook = webhooks.get(topics.get(topic)?.id ?? '')
  if (webhook === undefined) return undefined
  const { createdMs, by } = webhook.current
  const previousExpiresMs = livePreviousSecretOf(webhook, kafka.cluster.env.clock.nowMs())?.expiresMs ?? null
  return { topic, scheme: webhook.scheme, createdMs, by, previousExpiresMs }
}

function changedRowOf(context: ApiContext, name: string): WebhookRow {
  const row = rowOf(context, name)
  if (row !== undefined) return row
  throw new ApiError('RESOURCE_NOT_FOUND', `another request has just removed the webhook secret of ${name}`)
}
