// Payload validation on the produce path (decision 0225). `reject` checks a batch before its append, and a batch without
// a verdict under its topic's current configs is not appended. `warn` checks a batch after its append, and delays nothing.
//
// The records of a schedule topic are checked by their target's `reject` when they are accepted, and by its `warn` when
// they are delivered. A second `reject` at delivery could strand an acknowledged record.

import type { TopicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { copyOf } from '#foundation/base/copy-bytes.ts'
import { SCHEDULE_TARGET_CONFIG, TARGET_KEY_HEADER } from '#foundation/base/features/schedule-terms.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { recordCountAt } from '#foundation/records/batch-header.ts'
import { uncompressedBytesMaxOf } from '#kafka/partition/record-checks.ts'
import { REDELIVERY_HEADER_NAME } from '#foundation/records/delivery-receipt.ts'
import type { BatchToCheck } from '#kafka/schema-registry/payloads/jobs.ts'
import type { Partition } from '#kafka/partition/partition.ts'
import type { ProduceRefused, ProduceResult } from '#kafka/partition/produce.ts'
import type { BatchToValidate, PayloadResult } from '#kafka/schema-registry/payloads/batch-check.ts'
import { payloadRulesOf, validatesPayloads } from '#foundation/base/features/payload-rules.ts'
import type { RequestWait } from '#kafka/schema-registry/payloads/validator.ts'
import type { ProduceContext } from '../handler.ts'
import type { Services } from '../services.ts'
import { senderOf } from './large-batches.ts'

type PayloadServices = Pick<Services, 'env' | 'controller' | 'registry'>
type Duty = Pick<BatchToValidate, 'topic' | 'rules' | 'keyHeader'> & { readonly topicId: string }

interface Verdict {
  /** `dutiesKeyOf` when the check began. */
  readonly duties: string
  readonly refusal: ProduceRefused | undefined
}

/** Clients retry this code without refreshing their metadata. */
const retriable = (reason: string): ProduceRefused => ({
  kind: 'refused',
  error: ErrorCode.NOT_ENOUGH_REPLICAS,
  message: `the payloads could not be validated yet: ${reason}`,
  recordErrors: [],
})
const UNCHECKED = retriable("the check has not ended, or the topic's configs have just changed")

export const mayRejectPayloads = ({ config, schedules }: Partition): boolean =>
  validatesPayloads(config, 'reject') || schedules !== undefined

/** The `reject` rules that a batch of the partition must pass: its topic's, and those of a schedule topic's target. */
function dutiesOf({ controller }: PayloadServices, partition: Partition): Duty[] {
  const duties: Duty[] = []
  const add = (topic: string, topicId: string, config: TopicConfigs, keyHeader?: string): void => {
    if (validatesPayloads(config, 'reject')) {
      duties.push({ topic, topicId, rules: payloadRulesOf(topic, config, 'reject'), keyHeader })
    }
  }
  add(partition.topic, partition.topicId, partition.config)
  const target = partition.schedules && controller.image.topics.get(partition.config[SCHEDULE_TARGET_CONFIG])
  if (target !== undefined) add(target.name, target.id, controller.topicConfigs(target), TARGET_KEY_HEADER)
  return duties
}

const dutiesKeyOf = (duties: readonly Duty[]): string => duties.map(({ rules }) => rules.key).join()

export class PayloadChecks {
  readonly #services: PayloadServices
  readonly #wait: RequestWait
  readonly #context: ProduceContext
  readonly #verdicts = new WeakMap<Uint8Array, Verdict>()
  readonly #pending: Promise<void>[] = []

  constructor(services: PayloadServices, wait: RequestWait, context: ProduceContext) {
    this.#services = services
    this.#wait = wait
    this.#context = context
  }

  /** Resolves when every batch has a verdict. Undefined if none needs one. */
  get answered(): Promise<unknown> | undefined {
    return this.#pending.length === 0 ? undefined : Promise.all(this.#pending)
  }

  /** `mayRestore`: the producer may write again a schedule that a restore has lost, which is not checked twice. */
  begin(partition: Partition, batch: Uint8Array, mayRestore: boolean): void {
    const duties = dutiesOf(this.#services, partition)
    // The partition refuses an oversized batch before it asks for a verdict.
    if (duties.length === 0 || batch.length > partition.config['max.message.bytes']) return
    const exemptHeader = mayRestore ? REDELIVERY_HEADER_NAME : undefined
    this.#pending.push(
      this.#judge(duties, {
        bytes: batch,
        uncompressedBytesMax: uncompressedBytesMaxOf(partition.config),
        exemptHeader,
      }),
    )
  }

  verdictOf(batch: Uint8Array): Verdict | undefined {
    return this.#verdicts.get(batch)
  }

  async #judge(duties: readonly Duty[], batch: Omit<BatchToCheck, 'parts'>): Promise<void> {
    const { registry } = this.#services
    const { payloads } = registry.loaded ?? (await registry.load())
    const onTime = (ms: number): void => this.#context.charge?.addThreadTime(ms)
    const sender = senderOf(this.#context)
    let refusal: ProduceRefused | undefined
    for (const { topicId: _, ...duty } of duties) {
      refusal ??= refusalOf(await payloads.validate({ ...batch, ...duty, sender, onTime }, this.#wait))
    }
    this.#verdicts.set(batch.bytes, { duties: dutiesKeyOf(duties), refusal })
  }
}

function refusalOf(result: PayloadResult): ProduceRefused | undefined {
  if (result.kind === 'busy') return retriable(result.message)
  const refusal = { kind: 'refused', error: ErrorCode.INVALID_RECORD } as const
  if (result.kind !== 'checked') {
    const recordErrors = result.kind === 'exhausted' && result.culprit ? [result.culprit] : []
    return { ...refusal, message: `payload validation failed: ${result.message}`, recordErrors }
  }
  const [first] = result.errors
  if (first === undefined) return undefined
  const more = result.invalid > 1 ? ` (${result.invalid} of the batch's ${result.records} records are invalid)` : ''
  const message = `payload validation failed: record ${first.index}: ${first.message}${more}`
  return { ...refusal, message, recordErrors: result.errors }
}

/** Why the batch may not be appended now, if it is well-formed and no duplicate. */
export function payloadRefusal(
  services: PayloadServices,
  partition: Partition,
  batch: Uint8Array | null,
  checks: PayloadChecks | undefined,
): ProduceRefused | undefined {
  const duties = dutiesOf(services, partition)
  if (duties.length === 0 || batch === null) return undefined
  const verdict = checks?.verdictOf(batch)
  return verdict?.duties === dutiesKeyOf(duties) ? verdict.refusal : UNCHECKED
}

/** Call when the partition has answered with the result of `payloadRefusal`. */
export function countPayloadRefusal(
  services: PayloadServices,
  partition: Partition,
  { error, message }: ProduceRefused,
): void {
  if (error !== ErrorCode.INVALID_RECORD) return
  const atMs = Math.floor(services.env.clock.nowMs())
  services.registry.findings.onRejected(dutiesOf(services, partition)[0]!, { atMs, message: message ?? '' })
}

/** Call directly after `partition.produce`. Under `warn`, it checks the batch and counts it once it is committed. */
export function inspectPayloads(
  { env, registry }: Pick<Services, 'env' | 'registry'>,
  partition: Partition,
  batch: Uint8Array,
  result: ProduceResult,
  context?: ProduceContext,
): void {
  if (!validatesPayloads(partition.config, 'warn') || result.kind !== 'accepted' || result.isDuplicate) return
  const { topic, topicId, index, config, log } = partition
  const atMs = Math.floor(env.clock.nowMs())
  const stored = {
    topic,
    topicId,
    partition: index,
    baseOffset: result.baseOffset!,
    records: recordCountAt(batch, 0),
    atMs,
  }
  const charge = context?.charge
  const toInspect = {
    topic,
    sender: context === undefined ? '' : senderOf(context),
    rules: payloadRulesOf(topic, config, 'warn'),
    bytes: copyOf(batch),
    uncompressedBytesMax: uncompressedBytesMaxOf(partition.config),
    onTime: (ms: number) => charge?.addThreadTime(ms),
  }
  const inspected = registry.load().then(({ payloads }) => payloads.inspect(toInspect))
  void Promise.all([inspected, log.whenCommitted(result.end)]).then(([found, commit]) => {
    // If the leader changes first, the batch may be stored or not. Its retry would be a duplicate, which is not checked.
    const unknown = { kind: 'busy', message: 'the leader changed before the batch was committed' } as const
    return registry.findings.onInspected(stored, commit.kind === 'committed' ? found : unknown)
  })
}
