// Gives the group of an HTTP caller the set-up that all of Chronik's workers share (decision 0238).

import { deadLetterListOf } from '#foundation/base/config/topic/queue-configs.ts'
import { scheduleTargetOf } from '#foundation/base/config/topic/schedule-configs.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { prepareShareGroup } from '#clients/queue/share-group.ts'
import { apiErrorOfClientError } from '../api/client-errors.ts'
import type { ApiContext } from '../api/context.ts'
import { ApiError } from '../errors.ts'

/**
 * Acts with the caller's ACLs. The dead-letter topic is set last, so a group that has one needs no
 * request. Throws ApiError, KafkaError, RequestError.
 */
export async function prepareReceivingGroup(
  { controller, kafka }: Pick<ApiContext, 'controller' | 'kafka'>,
  groupId: string,
  name: string,
): Promise<void> {
  const topic = controller.image.topics.get(name)
  // The receive refuses a missing topic and a schedule topic.
  if (topic === undefined || scheduleTargetOf(topic.configs) !== '') return
  const overrides = controller.image.groupConfigs.get(groupId) ?? new Map<string, string>()
  const isPrepared =
    controller.topicConfigs(topic)['chronik.queue.enable'] ||
    deadLetterListOf(overrides).has(name) ||
    controller.groupConfigs(groupId)['errors.deadletterqueue.topic.name'] !== ''
  if (isPrepared) return
  try {
    // The group's description also says if its dead-letter topic takes none.
    await prepareShareGroup({ cluster: kafka.cluster, warn: () => undefined }, groupId, name)
  } catch (error) {
    if (!(error instanceof QueueError)) throw error
    const { code, status } = apiErrorOfClientError(error.cause) ?? new ApiError('BAD_REQUEST', '')
    throw new ApiError(code, error.message, { status })
  }
}
