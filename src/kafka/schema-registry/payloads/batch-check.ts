// The check of one batch's payloads. It begins with the cached schemas, and looks up the ids that the thread finds beyond
// them. A payload is invalid only by an answer that the registry gave after the batch arrived.

import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import type { PayloadRules, PayloadScope } from '#foundation/base/features/payload-rules.ts'
import { type BatchToCheck, NO_ID, type SchemaBinding, type SchemaRef } from './jobs.ts'
import type { PayloadCheck, PayloadCheckResult, PayloadThreads } from './threads.ts'
import { isSameJson } from '../content.ts'
import { RegistryError } from '../errors.ts'
import type { PayloadSchemaCache, SchemaAnswer } from './schema-cache.ts'

export interface BatchToValidate extends Omit<BatchToCheck, 'parts' | 'progress' | 'onlyIndex' | 'mayBeLarge'> {
  readonly topic: string
  /** A topic's senders share its time equally. */
  readonly sender: string
  readonly rules: PayloadRules
  /** Called with the time that a thread has spent on the batch. */
  readonly onTime: (ms: number) => void
}

export type PayloadResult = Exclude<PayloadCheckResult, { readonly kind: 'unbound' }>

/** A result, and the answers that it rests on, for each of the rules' scopes. */
export interface FinishedCheck {
  readonly result: PayloadResult
  readonly answers: readonly Map<SchemaRef, SchemaAnswer>[]
}

export interface CheckOptions {
  /** An earlier check of the same records, which is repeated only if the registry has changed. */
  readonly earlier?: FinishedCheck | undefined
  /** Called with true when the check begins to wait for the registry or the slow thread, and then with false. */
  readonly onSlowWait?: (isWaiting: boolean) => void
  /** When it resolves, the check ends as soon as it can, so that its batch takes no more memory. */
  readonly abandoned?: Promise<void>
}

const NEEDS_ID: Readonly<Record<PayloadScope['field'], SchemaBinding>> = {
  key: { problem: 'it has no schema id' },
  value: { problem: `it has no schema id; to accept plain JSON, set ${PLAIN_JSON_SUBJECT_CONFIG}` },
}

/** Throws RegistryError. */
export async function checkPayloads(
  { cache, threads }: { readonly cache: PayloadSchemaCache; readonly threads: PayloadThreads },
  batch: BatchToValidate,
  { earlier, onSlowWait, abandoned }: CheckOptions = {},
): Promise<FinishedCheck> {
  const { scopes } = batch.rules
  const lookupsBefore = cache.lookups
  const answers = earlier?.answers ?? scopes.map((scope) => cache.trusted(scope))
  /** Returns whether any binding has changed. */
  const lookUp = async (refs: readonly (readonly SchemaRef[])[]): Promise<boolean> => {
    onSlowWait?.(true)
    const changes = scopes.flatMap((scope, i) =>
      refs[i]!.map(async (ref) => {
        const before = answers[i]!.get(ref)
        const answer = await cache.lookUp(scope, ref, lookupsBefore)
        answers[i]!.set(ref, answer)
        return !isSameJson(before?.binding, answer.binding)
      }),
    )
    const all = Promise.all(changes)
    const hasChanged = (await (abandoned ? Promise.race([all, abandoned.then(failAbandoned)]) : all)).includes(true)
    onSlowWait?.(false)
    return hasChanged
  }
  // An id always names the same schema. Only a refusal of the id, or a subject's list of versions, can be outdated.
  const mayBeOutdated = (ref: SchemaRef, answer: SchemaAnswer | undefined): boolean =>
    answer !== undefined && answer.lookup <= lookupsBefore && (ref === NO_ID || 'problem' in answer.binding)
  for (let known = earlier?.result; ; known = undefined) {
    const result =
      known ?? (await runOnThread(threads, batch, answers, { onSlow: () => onSlowWait?.(true), abandoned }))
    onSlowWait?.(false)
    if (result.kind === 'unbound') {
      await lookUp(result.refs)
      continue
    }
    if (result.kind !== 'checked') return { result, answers }
    const doubted = result.uses.map((uses, i) =>
      [...uses].flatMap(([ref, hasMismatch]) => (hasMismatch && mayBeOutdated(ref, answers[i]!.get(ref)) ? [ref] : [])),
    )
    if (doubted.some((refs) => refs.length > 0) && (await lookUp(doubted))) continue
    for (const [i, scope] of scopes.entries()) {
      for (const [ref, answer] of answers[i]!) if (result.uses[i]!.has(ref)) cache.onUsed(scope, ref, answer)
    }
    return { result, answers }
  }
}

function failAbandoned(): never {
  throw new RegistryError('unavailable', 'the check was abandoned')
}

function runOnThread(
  threads: PayloadThreads,
  { topic, sender, rules, onTime, ...batch }: BatchToValidate,
  answers: FinishedCheck['answers'],
  waiting: Pick<PayloadCheck, 'onSlow' | 'abandoned'>,
): Promise<PayloadCheckResult> {
  const parts = rules.scopes.map(({ field, plainSubject }, i) => {
    const bindings = new Map(Array.from(answers[i]!, ([ref, { binding }]) => [ref, binding]))
    if (plainSubject === '') bindings.set(NO_ID, NEEDS_ID[field])
    return { part: field, bindings }
  })
  const schemas = new Map(answers.flatMap((ofScope) => [...ofScope.values()].flatMap((answer) => [...answer.schemas])))
  return threads.check({ topic, sender, batch: { ...batch, parts }, schemas, onTime, ...waiting })
}
