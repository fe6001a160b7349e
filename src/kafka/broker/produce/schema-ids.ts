// The schema id checks that a Produce request needs before its batches are appended to topics that validate schema ids.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import { type ProduceRefused, willBeSplit } from '#kafka/partition/produce.ts'
import { uncompressedBytesMaxOf, validatesSchemaIds } from '#kafka/partition/record-checks.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { BATCH_HEADER_BYTES } from '#foundation/records/batch-header.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import type { SchemaIdValidationResult } from '#kafka/schema-registry/validation/validator.ts'

/**
 * The verdict for a batch that could not be checked in time. Clients retry this code without refreshing their metadata.
 */
const UNCHECKED: SchemaIdValidationResult = {
  error: ErrorCode.NOT_ENOUGH_REPLICAS,
  message: 'the schema registry could not validate the schema ids yet',
  recordErrors: [],
}

export interface ValidatingTopic {
  readonly topic: string
  readonly config: TopicConfigs
}

export class SchemaIdChecks {
  readonly #registry: RegistryService
  readonly #verdicts = new WeakMap<Uint8Array, SchemaIdValidationResult>()
  readonly #pending: Promise<void>[] = []

  constructor(registry: RegistryService) {
    this.#registry = registry
  }

  /** Resolves when every batch has a verdict. Undefined if all verdicts were synchronous. */
  get answered(): Promise<unknown> | undefined {
    return this.#pending.length === 0 ? undefined : Promise.all(this.#pending)
  }

  begin(partition: Partition, batch: Uint8Array | null): void {
    if (validatesSchemaIds(partition.config) && mayBeAppended(partition, batch)) this.beginFor(partition, batch, batch)
  }

  /** Checks `records` by the rules of `topic`, and keeps the verdict as that of `batch`. */
  beginFor(topic: ValidatingTopic, records: Uint8Array, batch: Uint8Array): void {
    const bytesMax = uncompressedBytesMaxOf(topic.config)
    const verdict =
      this.#registry.loaded === undefined
        ? this.#registry.load().then(({ validator }) => validator.check(topic, records, bytesMax))
        : this.#registry.loaded.validator.check(topic, records, bytesMax)
    if (!(verdict instanceof Promise)) this.#verdicts.set(batch, verdict)
    else this.#pending.push(verdict.then((outcome) => void this.#verdicts.set(batch, outcome)))
  }

  /** Accepts the batch without checking it. A null verdict means that the batch may be appended. */
  pass(batch: Uint8Array): void {
    this.#verdicts.set(batch, null)
  }

  verdictOf(batch: Uint8Array): SchemaIdValidationResult | undefined {
    return this.#verdicts.get(batch)
  }
}

/**
 * Returns undefined if the batch may be appended. A batch without a verdict is rejected, so none is stored unchecked.
 */
export function schemaIdValidationError(
  partition: Partition,
  batch: Uint8Array | null,
  checks: SchemaIdChecks | undefined,
): ProduceRefused | undefined {
  return validatesSchemaIds(partition.config) ? refusalByVerdict(partition, batch, checks) : undefined
}

/** Like `schemaIdValidationError`, for a batch that needs a verdict whatever its own topic's configs are. */
export function refusalByVerdict(
  partition: Partition,
  batch: Uint8Array | null,
  checks: SchemaIdChecks | undefined,
): ProduceRefused | undefined {
  if (!mayBeAppended(partition, batch)) return undefined
  const known = checks?.verdictOf(batch)
  const verdict = known === undefined ? UNCHECKED : known
  if (verdict === null) return undefined
  // Accept a retry of a stored batch even if its schema has since been deleted, or the producer would think that the
  // write had failed.
  if (partition.producers.sequences.isWritten(batch)) return undefined
  // Record this retriable rejection, so that the producer's later in-flight batches cannot be appended ahead of the
  // retry.
  if (verdict.error === ErrorCode.NOT_ENOUGH_REPLICAS) {
    partition.producers.sequences.onRejected(batch, verdict.error)
  } else if (verdict.error !== ErrorCode.MESSAGE_TOO_LARGE) partition.producers.sequences.onInvalid(batch)
  else if (willBeSplit(verdict.error, batch)) partition.producers.sequences.onRejected(batch, undefined)
  return { kind: 'refused', ...verdict }
}

/**
 * False for a truncated header and on a follower. The partition rejects those batches anyway, so they need no verdict.
 */
export function mayBeAppended(partition: Partition, batch: Uint8Array | null): batch is Uint8Array {
  return partition.isLeader && batch !== null && batch.length >= BATCH_HEADER_BYTES
}
