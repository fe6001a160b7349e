// What a Produce request may have to wait for before its batches are appended: partitions that are opening or loading
// their producer state, large batches, the schema registry, the jobs that hold unique ids, and the transaction coordinator. The
// connection starts no later request meanwhile, so that a producer's pipelined batches keep their order.

import type { CheckedIds } from '#foundation/base/features/unique-job-terms.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES, producerIdAt } from '#foundation/records/batch-header.ts'
import { uncompressedBytesMaxOf, validatesSchemaIds } from '#kafka/partition/record-checks.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { allowsOnCluster, withoutDenialLogging } from '#foundation/security/acls/authorizer.ts'
import { localCommitTimeoutMs, withTimeout } from '../handlers/with-timeout.ts'
import type { Services } from '../services.ts'
import { IdChecks, mayNeedIdCheck } from './id-checks.ts'
import { isTransactionalBatch, ProduceTransactionVerifier } from './joins.ts'
import { mayRejectPayloads, PayloadChecks } from './payloads.ts'
import type { ProduceEntry } from './produce-entry.ts'
import type { PreAppendCheckResults, ProduceOperation, ProduceServices } from './produce-operation.ts'
import { beginTargetCheck, mayWriteToTarget, validatingTargetOf } from './schedule-target.ts'
import { mayBeAppended, SchemaIdChecks } from './schema-ids.ts'

/** Whether the batch is part of a live transaction. Batches written by a restore never are. */
export const isTransactionalProduceEntry = ({ isRestore, records }: ProduceEntry): boolean =>
  !isRestore && isTransactionalBatch(records)

export function mayWaitBeforeAppend(services: Services, batch: ProduceEntry): boolean {
  const { target, records } = batch
  if (typeof target === 'number') return target === ErrorCode.NOT_LEADER_OR_FOLLOWER
  if (
    batch.isLarge ||
    target.schedules !== undefined ||
    mayRejectPayloads(target) ||
    mayNeedIdCheck(services, target, records)
  )
    return true
  return lacksProducerState(target, batch) || validatesSchemaIds(target.config) || isTransactionalProduceEntry(batch)
}

/** Only a leader needs producer state, and only for a batch with a producer id. */
function lacksProducerState(partition: Partition, { records }: ProduceEntry): boolean {
  if (partition.producers.isLoaded || !partition.isLeader) return false
  return records !== null && records.length >= BATCH_HEADER_BYTES && producerIdAt(records, 0) >= 0
}

/** Calls `append` with freshly resolved targets; synchronously if there is nothing to wait for. */
export function prepareProduce<Result>(
  shared: ProduceServices,
  operation: ProduceOperation,
  transactionalId: string,
  append: (prepared: PreAppendCheckResults) => Result,
): Result | Promise<Result> {
  type Next = () => Result | Promise<Result>
  const { services } = shared
  const { batches, timeoutMs, context } = operation
  const after = (awaited: Promise<unknown> | undefined, waitMs: number, proceed: Next) => {
    if (awaited === undefined) return proceed()
    return withTimeout(services.deadlines, waitMs, awaited, () => undefined).then(() => {
      operation.resolve()
      return proceed()
    })
  }
  // This comes first, so that the checks are recent, and those of several senders' large batches do not run back to back.
  const afterLarge = (proceed: Next) => () => {
    const waitMs = localCommitTimeoutMs(timeoutMs)
    if (operation.acks !== 0) return after(services.largeBatches.begin(operation, waitMs), waitMs, proceed)
    // With acks=0, an error would lose the batch, so its turn has no deadline.
    const prepared = services.largeBatches.begin(operation, Infinity)
    if (prepared === undefined) return proceed()
    return prepared.then(() => {
      operation.resolve()
      return proceed()
    })
  }
  const checkAndAppend: Next = () => {
    const checks = checkSchemaIds(services, batches)
    const targetChecks = checkTargetSchemaIds(services, operation)
    const payloads = checkPayloads(services, operation)
    const { ids, answered } = checkUniqueIds(services, operation) ?? {}
    const idChecks = IdChecks.begin(services, operation)
    const answers = [checks?.answered, targetChecks?.answered, payloads?.answered, answered, idChecks?.answered].filter(
      (answer) => answer !== undefined,
    )
    const proceed = () =>
      after(answers.length > 1 ? Promise.all(answers) : answers[0], localCommitTimeoutMs(timeoutMs), () => {
        const joins = new ProduceTransactionVerifier(services.transactions, {
          transactionalId,
          version: context.version,
        })
        for (const { target, records, isRestore } of batches) {
          if (typeof target === 'number' || isRestore) continue
          if (isTransactionalBatch(records)) joins.begin(target, records)
        }
        return after(joins.answered, localCommitTimeoutMs(timeoutMs), () =>
          append({ joins, checks, targetChecks, payloads, ids, idChecks }),
        )
      })
    return idChecks === undefined ? proceed() : idChecks.until(proceed)
  }
  return after(whenLoaded(shared, batches), timeoutMs, afterLarge(checkAndAppend))
}

/**
 * After this short wait, the batches of partitions that are still unavailable get NOT_LEADER_OR_FOLLOWER, and the
 * others are appended.
 */
function whenLoaded(
  { services: { controller, partitions }, loads }: ProduceServices,
  batches: readonly ProduceEntry[],
): Promise<unknown> | undefined {
  const waitFor = (batch: ProduceEntry): Promise<void> | undefined => {
    const { target } = batch
    if (typeof target !== 'number') {
      return lacksProducerState(target, batch) ? loads.wait(target, () => target.producers.settled()) : undefined
    }
    if (target !== ErrorCode.NOT_LEADER_OR_FOLLOWER) return undefined
    const topic = controller.image.topicsById.get(batch.topicId)?.name ?? batch.topic
    return loads.wait(topic, () => partitions.whenOpen([topic]))
  }
  const waits = batches.map(waitFor).filter((wait) => wait !== undefined)
  return waits.length === 0 ? undefined : Promise.all(waits)
}

function checkSchemaIds({ registry }: Services, batches: readonly ProduceEntry[]): SchemaIdChecks | undefined {
  let checks: SchemaIdChecks | undefined
  for (const { target, records, isRestore } of batches) {
    if (typeof target === 'number' || isRestore || !validatesSchemaIds(target.config)) continue
    checks ??= new SchemaIdChecks(registry)
    checks.begin(target, records)
  }
  return checks
}

/** A schedule topic's records are later copied to a target topic, so check them by that topic's schema rules. */
function checkTargetSchemaIds(services: Services, { batches, context }: ProduceOperation): SchemaIdChecks | undefined {
  let checks: SchemaIdChecks | undefined
  for (const { target: partition, records, isRestore } of batches) {
    if (typeof partition === 'number' || isRestore) continue
    const target = validatingTargetOf(services, partition)
    if (target === undefined || !mayBeAppended(partition, records)) continue
    if (!mayWriteToTarget(withoutDenialLogging(services.authorizer), context, partition)) continue
    checks ??= new SchemaIdChecks(services.registry)
    beginTargetCheck(checks, target, partition, records)
  }
  return checks
}

function checkPayloads(
  services: Services,
  { batches, context, acks, timeoutMs }: ProduceOperation,
): PayloadChecks | undefined {
  let checks: PayloadChecks | undefined
  for (const { target, records, isRestore } of batches) {
    if (typeof target === 'number' || isRestore || !mayRejectPayloads(target) || !mayBeAppended(target, records))
      continue
    const authorizer = withoutDenialLogging(services.authorizer)
    if (target.schedules && !mayWriteToTarget(authorizer, context, target)) continue
    checks ??= new PayloadChecks(services, { waitMs: localCommitTimeoutMs(timeoutMs), isRetried: acks !== 0 }, context)
    checks.begin(
      target,
      records,
      target.schedules !== undefined && allowsOnCluster(authorizer, context, AclOperation.alter),
    )
  }
  return checks
}

/**
 * A scheduled job (record) may have a unique id, which stays taken until the earlier job with that id has finished.
 * Finds out whether those earlier jobs have finished. Without that result, the producer has to retry the batch.
 */
function checkUniqueIds(
  { scheduler, authorizer }: Services,
  { batches, context }: ProduceOperation,
): { readonly ids: WeakMap<Uint8Array, CheckedIds>; readonly answered: Promise<unknown> | undefined } | undefined {
  let ids: WeakMap<Uint8Array, CheckedIds> | undefined
  const pending: Promise<unknown>[] = []
  for (const { target, records, isRestore } of batches) {
    if (typeof target === 'number' || isRestore || !mayBeAppended(target, records)) continue
    const schedules = scheduler.get(target)
    // An open window keeps a unique id taken until its job has finished.
    if (schedules?.mayHaveOpenWindows !== true) continue
    if (!mayWriteToTarget(withoutDenialLogging(authorizer), context, target)) continue
    const checked = schedules.checkIds(records, uncompressedBytesMaxOf(target.config))
    const all = (ids ??= new WeakMap())
    if (checked instanceof Promise) pending.push(checked.then((outcome) => all.set(records, outcome)))
    else if (checked !== undefined) all.set(records, checked)
  }
  return ids && { ids, answered: pending.length === 0 ? undefined : Promise.all(pending) }
}
