// Handlers that store posted events, and manage the webhook secrets with which senders sign them.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { type ProducedRecordMetadata, ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { ProduceOutcome } from '#clients/client/producer/submission.ts'
import {
  SIGNATURE_REQUIRED_CONFIG,
  WEBHOOK_PARAMETERS_CONFIG,
  webhookParametersProblem,
} from '#foundation/base/config/topic/webhook-configs.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { isWebhookPrincipal } from '#foundation/security/identity/principal.ts'
import { activeFeatureLevelOf, type TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { HttpRequest } from '#foundation/env/http.ts'
import { contentBytes } from '#foundation/records/content-bytes.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import {
  livePreviousSecretOf,
  type WebhookScheme,
  webhookSecretProblem,
} from '#foundation/security/webhooks/webhook.ts'
import { ApiError } from '../../errors.ts'
import { cloudEventModeOf } from '../../events/cloud-events.ts'
import { failureOfEvents } from '../../events/event-failures.ts'
import { checkEventOptions, type PostedEvent, postedEventsOf } from '../../events/posted-events.ts'
import {
  pinnedParametersText,
  type SignedParameters,
  signedParametersOf,
  storedParametersOf,
} from '../../events/signed-parameters.ts'
import { throwIfCommandFailed } from '../../scaling/results.ts'
import { requireLogin, requirePermission } from '../access.ts'
import { type ApiContext, catchUpMetadata, type Handlers } from '../context.ts'
import type { IsAuthorized, OperationResponse } from '../operation.ts'
import type { postEventOperations } from '../operations/post-events.ts'
import { checkProduceTopic } from './produce.ts'

type WebhookRow = OperationResponse<(typeof postEventOperations)['setWebhook']>

const SIGN = 'this topic has a webhook secret: sign the request, or authenticate'
const SET_SECRET =
  `this topic takes only signed or authenticated posts (${SIGNATURE_REQUIRED_CONFIG}), but has no webhook secret; ` +
  'run "chronik webhook set"'

export const postEventHandlers: Handlers<typeof postEventOperations> = {
  postEvents: async ({ params: { name: topic }, query, body }, context, may, visit, meter, requester) => {
    // A 404 tells a sender not to try again, and another node may just have created the topic.
    if (!context.controller.image.topics.has(topic)) await catchUpMetadata(context)
    checkProduceTopic(context, may, topic)
    const { topics, webhooks } = context.controller.image
    const image = topics.get(topic)!
    const topicId = image.id
    const configs = context.controller.topicConfigs(image)
    // Where anonymous callers may write, a forger could otherwise just leave the signature out.
    if ((webhooks.has(topicId) || configs[SIGNATURE_REQUIRED_CONFIG]) && visit.who.by === 'nothing') {
      throw new ApiError('UNAUTHORIZED', webhooks.has(topicId) ? SIGN : SET_SECRET)
    }
    const deduplicationMs = configs['chronik.webhook.deduplication.ms']
    const target = { topic, topicId, recordBytesMax: configs['max.message.bytes'], deduplicationMs }
    const isSigned = requester !== undefined && isWebhookPrincipal(requester.principal)
    const parameters = isSigned
      ? await pinnedParameters(context, image, { ...query, cloudEvents: isMappedCloudEvent(body.headers) })
      : query
    const { events, bytes } = await postedEventsOf(body, parameters, target, context.timers)
    meter.expanded(bytes - body.bytes.length)
    const { readOnly } = context.kafka
    // The producer refuses a record for any topic id but the one that it knows.
    if ((readOnly.topic(topic)?.topicId ?? topicId) !== topicId) await readOnly.refresh([topic])
    requireLogin(visit)
    const results = await sendEvents(context, events, target.recordBytesMax)
    const records: Pick<ProducedRecordMetadata, 'partition' | 'offset'>[] = []
    let [storedBytes, stored] = [bytes, 0]
    for (let i = 0; i < results.length; i++) {
      const result = results[i]!
      if (result instanceof ProduceError || result.isDuplicate) storedBytes -= contentBytes(events[i]!)
      else stored++
      if (!(result instanceof ProduceError)) records.push({ partition: result.partition, offset: result.offset })
    }
    context.traffic.ofCaller(requester).produced(topic, { bytes: storedBytes, records: stored })
    if (records.length < events.length) throw failureOfEvents(events, results)
    return stored === records.length ? { stored, records } : { stored, duplicates: records.length - stored, records }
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

  setWebhook: async ({ body: { parameters, ...body } }, context, may, { who }) => {
    requireMayGrantWrite(may, body.topic)
    // They come first, so that no post under the new secret chooses others.
    if (parameters !== undefined) await setParameters(context, body, parameters)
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

async function setParameters(
  { kafka }: ApiContext,
  { topic, scheme, secret }: { readonly topic: string; readonly scheme: WebhookScheme; readonly secret: string },
  text: string,
): Promise<void> {
  // A request that will be refused must change nothing.
  const problem = webhookSecretProblem(scheme, secret) ?? webhookParametersProblem(text)
  if (problem !== undefined) throw new ApiError('BAD_REQUEST', problem)
  checkEventOptions(storedParametersOf(text))
  await alterConfig(kafka.cluster, { type: 'topic', name: topic }, { [WEBHOOK_PARAMETERS_CONFIG]: text })
}

/** A structured event is stored as it is. In the other modes, headers that no signature covers shape the records. */
const isMappedCloudEvent = (headers: HttpRequest['headers']): boolean =>
  (cloudEventModeOf(headers) ?? 'structured') !== 'structured'

/**
 * Returns the topic's parameters. If it has none, it gets those of this post, even if the post is then refused, because
 * a replay of the post could otherwise choose them. Throws ApiError.
 */
async function pinnedParameters(
  { controller }: ApiContext,
  topic: TopicImage,
  asked: SignedParameters,
): Promise<SignedParameters> {
  const configs = controller.topicConfigs(topic)
  const stored = configs[WEBHOOK_PARAMETERS_CONFIG]
  const used = signedParametersOf(stored, asked)
  const isComplete = stored !== '' && configs[SIGNATURE_REQUIRED_CONFIG]
  if (isComplete || activeFeatureLevelOf(controller.image) < FeatureLevel.SAFE_DEFAULTS) return used
  const parameters = pinnedParametersText(used)
  const { errorCode } = await controller.pinWebhookParameters({ topic: topic.name, parameters })
  const now = controller.image.topicsById.get(topic.id)
  const pinned = now && controller.topicConfigs(now)[WEBHOOK_PARAMETERS_CONFIG]
  if (errorCode !== ErrorCode.NONE || !pinned) {
    throw new ApiError('NOT_READY', `the topic's ${WEBHOOK_PARAMETERS_CONFIG} could not be stored; try again`)
  }
  // Another post may have been first.
  return signedParametersOf(pinned, asked)
}

/** The broker would refuse a large event too, but only after the producer has copied it twice. */
function sendEvents(
  { kafka: { producer } }: ApiContext,
  events: readonly PostedEvent[],
  recordBytesMax: number,
): Promise<readonly ProduceOutcome[]> {
  const fits = ({ value }: PostedEvent): boolean => value.length <= recordBytesMax
  if (events.every(fits)) return producer.sendAll(events)
  return producer.sendAll(events.filter(fits)).then((sent) => {
    let next = 0
    return events.map((event) => (fits(event) ? sent[next++]! : tooLarge(recordBytesMax)))
  })
}

function tooLarge(bytesMax: number): ProduceError {
  const message = `the event exceeds the topic's max.message.bytes of ${bytesMax}`
  return new ProduceError('refused', message, 'MESSAGE_TOO_LARGE')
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
