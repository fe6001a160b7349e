// Refuses to turn on `reject` for a subject whose latest schema can't be checked, because every record would then fail.
// It is a courtesy: if the registry does not answer, the change goes ahead, and such records get the same reason.

import { PAYLOAD_CONFIGS, rejectingScopesOf } from '#foundation/base/features/payload-rules.ts'
import { knownSubjectsOf } from '#kafka/schema-registry/payloads/query.ts'
import type { Services } from '../services.ts'

export interface TopicConfigEntries {
  readonly name: string
  /** Null, or the operation DELETE, restores the default. */
  readonly configs: readonly {
    readonly name: string
    readonly value: string | null
    readonly configOperation?: number
  }[]
}

const DELETE = 1

export const mayEnableRejection = ({ configs }: Pick<TopicConfigEntries, 'configs'>): boolean =>
  configs.some(({ name }) => PAYLOAD_CONFIGS.some((each) => each === name))

/** With `replacesAll`, as for a new topic, the entries are all of the topic's overrides. */
export async function uncheckableSchemaProblem(
  { controller, registry }: Pick<Services, 'controller' | 'registry'>,
  { name: topic, configs }: TopicConfigEntries,
  { replacesAll }: { readonly replacesAll: boolean },
): Promise<string | undefined> {
  // A restore must recreate a topic as it was.
  if (configs.some(({ name }) => name === 'chronik.restoring')) return undefined
  const before = controller.image.topics.get(topic)?.configs ?? new Map<string, string>()
  const after = new Map<string, string | null>(replacesAll ? [] : before)
  for (const { name, value, configOperation } of configs) after.set(name, configOperation === DELETE ? null : value)
  const checkedBefore = rejectingSubjectsOf(topic, before)
  for (const subject of rejectingSubjectsOf(topic, after).filter((each) => !checkedBefore.includes(each))) {
    const reason = await registry.whyUncheckable(subject)
    if (reason === undefined) continue
    return (
      `Payload validation can't be reject, because the latest schema of subject ${subject} cannot be checked: ` +
      `${reason}. Register a version that can be checked, or validate only schema ids.`
    )
  }
  return undefined
}

const rejectingSubjectsOf = (topic: string, overrides: ReadonlyMap<string, string | null>): string[] =>
  rejectingScopesOf(topic, overrides).flatMap(knownSubjectsOf)
