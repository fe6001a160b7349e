// Before a restore, finds the topics that need a subject which the registry will lack: to validate their payloads, or
// to decode plain JSON for their Iceberg table.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ICEBERG_MODE_CONFIG } from '#foundation/base/config/topic/iceberg-configs.ts'
import { type PayloadScope, rejectingScopesOf } from '#foundation/base/features/payload-rules.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { isLiveVersion } from '#kafka/schema-registry/commands/context.ts'
import { RegistryTable } from '#kafka/schema-registry/state/table.ts'
import { contextOfSubject, joinSubject, qualifySubject, splitSubject } from '#kafka/schema-registry/subjects.ts'
import { followedSubject } from '#kafka/schema-registry/validation/subject-names.ts'
import type { BackupScanOptions } from './backup-scan.ts'
import { isRenamed, type TopicToRestore } from './chosen-topics.ts'
import type { RestorePlanWarning } from './plan-warnings.ts'
import {
  backedUpBatches,
  findTargetRegistry,
  isUnreadableRegistry,
  registryTableOf,
  targetBatches,
} from './schema-conflicts.ts'

type Options = BackupScanOptions & { readonly cluster: Cluster }

/** `topics` are those that the restore will write. Changes nothing. Throws ObjectStoreError. */
export async function checkSubjects(
  options: Options,
  backup: PointInTimeBackupView,
  topics: readonly TopicToRestore[],
): Promise<{ readonly warnings: RestorePlanWarning[]; readonly refusals: string[] }> {
  const scopes = topics.flatMap(({ name, configs }) => rejectingScopesOf(name, new Map(Object.entries(configs))))
  const tables = topics.filter((topic) => isRenamed(topic) && topic.configs[ICEBERG_MODE_CONFIG]?.trim() === 'schema')
  if (scopes.length + tables.length === 0) return { warnings: [], refusals: [] }
  const restored = topics.find(({ name }) => name === SCHEMAS_TOPIC)
  let table = new RegistryTable()
  let failure = {}
  try {
    if (restored !== undefined) table = await registryTableOf(backedUpBatches(options, backup, restored.formerId))
    else if ((await findTargetRegistry(options.cluster)) !== undefined)
      table = await registryTableOf(targetBatches(options.cluster))
  } catch (error) {
    if (!isUnreadableRegistry(error)) throw error
    failure = { unreadable: error.message }
  }
  // The restore itself is not validated, so the operator would otherwise learn of this only from the refused producers.
  const warnings = scopes.flatMap((scope): RestorePlanWarning[] => {
    const subject = missingSubjectOf(table, scope)
    return subject === undefined
      ? []
      : [{ kind: 'missing-subject', topic: scope.topic, field: scope.field, subject, ...failure }]
  })
  const refusals = tables.flatMap(({ name, formerName }) => {
    const hasJsonSchema = table.versions(`${formerName}-value`).some(({ schemaType }) => schemaType === 'JSON')
    if (!hasJsonSchema || table.versions(`${name}-value`).length > 0) return []
    return [
      `the Iceberg table of ${name} needs the JSON Schema of ${formerName}-value in the subject ${name}-value: ` +
        `register it there first, or restore without a table with --topic-config ${ICEBERG_MODE_CONFIG}=off`,
    ]
  })
  return { warnings, refusals }
}

/** Where the subject depends on the record's name, any subject that could be one is enough. */
function missingSubjectOf(
  table: RegistryTable,
  { context, topic, field, strategy, plainSubject }: PayloadScope,
): string | undefined {
  const versionsOf = (subject: string) => table.versions(followedSubject(table, subject, context))
  if (plainSubject !== '') {
    const plain = qualifySubject(plainSubject, context)
    return versionsOf(plain).some(isLiveVersion) ? undefined : plain
  }
  if (strategy === 'topic') {
    const own = joinSubject(context, `${topic}-${field}`)
    return versionsOf(own).length > 0 ? undefined : own
  }
  const prefix = strategy === 'record' ? '' : `${topic}-`
  const fits = (subject: string): boolean =>
    contextOfSubject(subject) === context && splitSubject(subject).name.startsWith(prefix)
  return [...table.subjectsFrom('')].some(fits) ? undefined : joinSubject(context, `${prefix}<record name>`)
}
