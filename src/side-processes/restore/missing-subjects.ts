// Before a restore, finds the topics that reject invalid payloads but whose subject the registry will lack. The restore
// itself is not validated, so without a warning the operator would learn of it only from the refused producers.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { type PayloadScope, rejectingScopesOf } from '#foundation/base/features/payload-rules.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import { isLiveVersion } from '#kafka/schema-registry/commands/context.ts'
import { RegistryTable } from '#kafka/schema-registry/state/table.ts'
import { contextOfSubject, joinSubject, qualifySubject, splitSubject } from '#kafka/schema-registry/subjects.ts'
import { followedSubject } from '#kafka/schema-registry/validation/subject-names.ts'
import type { BackupScanOptions } from './backup-scan.ts'
import type { TopicToRestore } from './chosen-topics.ts'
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
export async function missingSubjectWarnings(
  options: Options,
  backup: PointInTimeBackupView,
  topics: readonly TopicToRestore[],
): Promise<RestorePlanWarning[]> {
  const scopes = topics.flatMap(({ name, configs }) => rejectingScopesOf(name, new Map(Object.entries(configs))))
  if (scopes.length === 0) return []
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
  return scopes.flatMap((scope) => {
    const subject = missingSubjectOf(table, scope)
    return subject === undefined
      ? []
      : [{ kind: 'missing-subject', topic: scope.topic, field: scope.field, subject, ...failure }]
  })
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
