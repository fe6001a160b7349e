// Finds the topics that still need a subject which `chronik apply --prune` would delete because no file declares it.

import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import {
  payloadValidationConfigOf,
  PLAIN_JSON_SUBJECT_CONFIG,
  SUBJECT_NAME_STRATEGIES,
} from '#foundation/base/config/broker/schema-registry-configs.ts'
import { CONTEXT_CONFIG } from '#kafka/schema-registry/choose-schema.ts'
import { DEFAULT_CONTEXT, qualifySubject, splitSubject } from '#kafka/schema-registry/subjects.ts'

/** The overrides of each topic after the plan. Undefined if they could not be read. */
export type RemainingTopics = ReadonlyMap<string, ReadonlyMap<string, string | null> | undefined>

const FIELDS = ['key', 'value'] as const

const refusesWithout = (topic: string, does: string, subject: string): string =>
  `topic ${topic} ${does} with subject ${subject}, and refuses them without it`

export interface SubjectUse {
  readonly subject: string
  /** True if the cluster itself uses the subject, and false if only clients may. */
  readonly isNeeded: boolean
  readonly reason: string
}

export function findSubjectUses(subjects: Iterable<string>, topics: RemainingTopics): SubjectUse[] {
  const uses: SubjectUse[] = []
  const needs = (subject: string, reason: string): void => void uses.push({ subject, isNeeded: true, reason })
  const byContext = Map.groupBy(subjects, (subject) => splitSubject(subject).context)
  for (const [topic, overrides] of topics) {
    const setting = (name: string): string | undefined => overrides?.get(name)?.trim()
    const named = setting(CONTEXT_CONFIG) ?? 'default'
    const context = named === 'default' ? DEFAULT_CONTEXT : `.${named.replaceAll(/^:?\.?|:$/g, '')}`
    const pruned = byContext.get(context) ?? []
    const plain = qualifySubject(setting(PLAIN_JSON_SUBJECT_CONFIG) ?? '', context)
    const needsPlain =
      setting(payloadValidationConfigOf('value'))?.toLowerCase() === 'reject' &&
      byContext.get(splitSubject(plain).context)?.includes(plain) === true
    if (needsPlain) needs(plain, refusesWithout(topic, 'validates its values', plain))
    for (const field of pruned.length === 0 ? [] : FIELDS) {
      const rejects = setting(payloadValidationConfigOf(field))?.toLowerCase() === 'reject'
      const validates = rejects || setting(`confluent.${field}.schema.validation`)?.toLowerCase() === 'true'
      const strategies: Readonly<Record<string, string>> = SUBJECT_NAME_STRATEGIES
      const strategy = (validates && strategies[setting(`confluent.${field}.subject.name.strategy`) ?? '']) || 'topic'
      for (const subject of pruned) {
        if (needsPlain && subject === plain) continue
        const { name } = splitSubject(subject)
        const isOwn = name === `${topic}-${field}`
        // Under the record name strategy, a subject is the name of a record type, which can't contain a hyphen.
        const mayValidate = { topic: isOwn, 'topic-record': name.startsWith(`${topic}-`), record: !name.includes('-') }[
          strategy
        ]
        if (validates && mayValidate === true) {
          const verb = strategy === 'record' ? 'may validate' : 'validates'
          needs(subject, refusesWithout(topic, `${verb} its ${field}s`, subject))
        } else if (isOwn && field === 'value' && setting(ICEBERG_MODE_CONFIG) === 'schema') {
          needs(subject, `the Iceberg table of topic ${topic} takes its columns from subject ${subject}`)
        } else if (isOwn) {
          const reason = `subject ${subject} is deleted, but the producers of topic ${topic} may use it`
          uses.push({ subject, isNeeded: false, reason })
        }
      }
    }
  }
  return uses
}
