// Finds the topics whose `chronik.value.schema.subject` has no JSON Schema, so that all their plain JSON is invalid.
// Such a config is not refused, because a subject may be registered after its topic is created.

import { type PayloadConfigs, payloadScopeOf, validatesValues } from '#foundation/base/features/payload-rules.ts'
import type { Timers } from '#foundation/env/env.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'

/** Each costs a request to the registry's leader. */
const SUBJECTS_MAX = 200

interface ConfiguredTopic {
  readonly name: string
  readonly config: PayloadConfigs
}

export async function subjectWarningsOf(
  { timers, registry }: { readonly timers: Timers; readonly registry: Pick<RegistryService, 'plainJsonProblem'> },
  topics: readonly ConfiguredTopic[],
  waitMs: number,
): Promise<{ topic: string; message: string }[]> {
  const asked = new Map<string, Promise<string | null | undefined>>()
  const warningOf = async ({ name: topic, config }: ConfiguredTopic) => {
    const scope = payloadScopeOf(topic, config, 'value')
    const { context, plainSubject } = scope
    if (plainSubject === '') return []
    const key = JSON.stringify([context, plainSubject])
    const unchecked = (reason: string) => [
      { topic, message: `The subject ${plainSubject} of topic ${topic} was not checked, because ${reason}` },
    ]
    if (!asked.has(key) && asked.size === SUBJECTS_MAX)
      return unchecked(`a report checks only ${SUBJECTS_MAX} subjects; describe this topic alone`)
    const problem = await asked.getOrInsertComputed(key, () =>
      raceTimeout(timers, registry.plainJsonProblem(scope, waitMs), waitMs),
    )
    if (problem === null) return []
    if (problem === undefined) return unchecked('the schema registry did not respond')
    const verdict = validatesValues(config) ? 'is invalid' : 'will be invalid once payload validation is on'
    return [{ topic, message: `Every plain JSON value of topic ${topic} ${verdict}: ${problem}` }]
  }
  return (await Promise.all(topics.map(warningOf))).flat()
}
