// Finds the topics whose `chronik.value.schema.subject` has no JSON Schema, so that all their plain JSON is invalid.
// Such a config is not refused, because a subject may be registered after its topic is created.

import { PLAIN_JSON_SUBJECT_CONFIG } from '#foundation/base/config/broker/schema-registry-configs.ts'
import { type PayloadScope, payloadRulesOf } from '#foundation/base/features/payload-rules.ts'
import { raceTimeout } from '#foundation/env/retry.ts'
import type { Services } from '../services.ts'

/** Each costs a request to the registry's leader. */
const SUBJECTS_MAX = 200

export async function subjectWarningsOf(
  { env, controller, registry }: Pick<Services, 'env' | 'controller' | 'registry'>,
  isAsked: (topic: string) => boolean,
  waitMs: number,
): Promise<{ topic: string; message: string }[]> {
  const scopes = [...controller.image.topics.values()]
    .filter(({ name, configs }) => configs.has(PLAIN_JSON_SUBJECT_CONFIG) && isAsked(name))
    .flatMap((topic) => {
      const config = controller.topicConfigs(topic)
      return (['warn', 'reject'] as const).flatMap((mode) => payloadRulesOf(topic.name, config, mode).scopes)
    })
    .filter(({ plainSubject }) => plainSubject !== '')
  const asked = new Map<string, Promise<string | null | undefined>>()
  const warningOf = async (scope: PayloadScope) => {
    const { topic, context, plainSubject } = scope
    const key = JSON.stringify([context, plainSubject])
    const unchecked = (reason: string) => [
      { topic, message: `The subject ${plainSubject} of topic ${topic} was not checked, because ${reason}` },
    ]
    if (!asked.has(key) && asked.size === SUBJECTS_MAX)
      return unchecked(`a report checks only ${SUBJECTS_MAX} subjects; describe this topic alone`)
    const problem = await asked.getOrInsertComputed(key, () =>
      raceTimeout(env.timers, registry.plainJsonProblem(scope, waitMs), waitMs),
    )
    if (problem === null) return []
    if (problem === undefined) return unchecked('the schema registry did not respond')
    return [{ topic, message: `Every plain JSON value of topic ${topic} is invalid: ${problem}` }]
  }
  return (await Promise.all(scopes.map(warningOf))).flat()
}
