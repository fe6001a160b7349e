// Checks a batch that is produced to a schedule topic. The producer needs the Write ACL on the target topic, and the
// records must pass the target's schema id validation.

import { SCHEDULE_TARGET_CONFIG } from '#foundation/base/features/schedule-terms.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { ProduceRefused } from '#kafka/partition/produce.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { uncompressedBytesMaxOf, validatesSchemaIds } from '#kafka/partition/record-checks.ts'
import { BadBatchError, TooManyPartsError } from '#foundation/records/read.ts'
import { asTargetBatch } from '#kafka/schedule/schedule-check.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Authorizer, Requester } from '#foundation/security/acls/authorizer.ts'
import type { Services } from '../services.ts'
import { type SchemaIdChecks, refusalByVerdict, type ValidatingTopic } from './schema-ids.ts'

type TargetServices = Pick<Services, 'controller' | 'authorizer'>

/** The target of a schedule topic, if it validates schema ids. */
export function validatingTargetOf(
  { controller }: Pick<Services, 'controller'>,
  partition: Partition,
): ValidatingTopic | undefined {
  if (partition.schedules === undefined) return undefined
  const target = controller.image.topics.get(partition.config[SCHEDULE_TARGET_CONFIG])
  const config = target && controller.topicConfigs(target)
  return config !== undefined && validatesSchemaIds(config) ? { topic: target!.name, config } : undefined
}

export function beginTargetCheck(
  checks: SchemaIdChecks,
  target: ValidatingTopic,
  { config }: Partition,
  batch: Uint8Array,
): void {
  try {
    const copies =
      batch.length > config['max.message.bytes'] ? undefined : asTargetBatch(batch, uncompressedBytesMaxOf(config))
    if (copies === undefined) checks.pass(batch)
    else checks.beginFor(target, copies, batch)
  } catch (error) {
    if (!(error instanceof BadBatchError || error instanceof TooManyPartsError)) throw error
    // The partition refuses such a batch with the proper error. If it repairs it instead, the delivery checks the
    // schema ids.
    checks.pass(batch)
  }
}

export function mayWriteToTarget(authorizer: Authorizer, requester: Requester, { config }: Partition): boolean {
  return authorizer.allows(requester, AclOperation.write, AclResource.topic, config[SCHEDULE_TARGET_CONFIG])
}

/** For a partition of a schedule topic. Returns undefined if the batch may go on to the partition's own checks. */
export function scheduleTargetRefusal(
  services: TargetServices,
  requester: Requester,
  partition: Partition,
  batch: Uint8Array | null,
  checks: SchemaIdChecks | undefined,
): ProduceRefused | undefined {
  const target = partition.config[SCHEDULE_TARGET_CONFIG]
  if (!mayWriteToTarget(services.authorizer, requester, partition)) {
    const message = `writing to a schedule topic also needs the Write ACL on its target, topic ${target}`
    return { kind: 'refused', error: ErrorCode.TOPIC_AUTHORIZATION_FAILED, message, recordErrors: [] }
  }
  return validatingTargetOf(services, partition) && refusalByVerdict(partition, batch, checks)
}
