// Before a restore, finds the topics whose records carry a schema id that means something else in the target cluster's
// registry, or that it lacks and may give to another schema. Consumers would decode those records with the wrong
// schema, often without an error. The backup's pieces are scanned only if the two registries disagree about some id.

import { type PointInTimeBackupView, readRangeWithCrc } from '#side-processes/backup/open-backup.ts'
import { RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { readStoredBatches } from '#clients/client/consumer/stored-batches.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { SCHEMAS_TOPIC } from '#foundation/base/topic-names.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { BadBatchError, dataRecordsIn } from '#foundation/records/read.ts'
import { isLiveVersion } from '#kafka/schema-registry/commands/context.ts'
import { contentDigest } from '#kafka/schema-registry/content.ts'
import type { SubjectVersion } from '#kafka/schema-registry/model.ts'
import { decodeRegistryRecord } from '#kafka/schema-registry/state/records.ts'
import { RegistryTable } from '#kafka/schema-registry/state/table.ts'
import { contextOfSubject, qualifySubject, splitSubject } from '#kafka/schema-registry/subjects.ts'
import { asSchemaResult } from '#foundation/schemas/operations.ts'
import { RecordCodecRunner } from '#foundation/schemas/records/batches.ts'
import type { UndecodedRecord } from '#foundation/schemas/records/framing.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import { type BackupScanOptions, batchesOf, scanNewestFirst } from './backup-scan.ts'
import type { RestoreTopicSelection, TopicToRestore } from './chosen-topics.ts'
import { namesOf, type RestorePlanWarning } from './plan-warnings.ts'
import { isPerItemRestoreError } from './restore-failures.ts'
import { SchemaIdEvidence } from './schema-id-evidence.ts'

export const SCHEMA_CONFLICT_ADVICE =
  'consumers could decode records with the wrong schema, or not at all. Restore into a new cluster, on ports that running clients ' +
  'do not use, or import missing schemas first (docs/operations/restore.md#schema-ids). If the consumers use another registry, ' +
  '--skip-schema-check restores anyway'

interface Options
  extends BackupScanOptions, Pick<RestoreTopicSelection, 'topics' | 'skipsExisting' | 'skipsSchemaCheck'> {
  readonly cluster: Cluster
}

export interface SchemaCheck {
  /** The reason for each topic that must not be restored, by its name. */
  readonly conflicts: ReadonlyMap<string, string>
  readonly warnings: readonly RestorePlanWarning[]
}

const NO_SCHEMA_CONFLICTS: SchemaCheck = { conflicts: new Map(), warnings: [] }

/** Says what is wrong with a schema id in a topic, if anything. */
type IdProblem = (topic: TopicToRestore, id: number) => string | undefined

/** For a restore that leaves out the backup's registry. Changes nothing. Throws ObjectStoreError, RequestError. */
export async function checkSchemaIds(
  options: Options,
  { backup, metadata }: { readonly backup: PointInTimeBackupView; readonly metadata: Pick<MetadataState, 'topics'> },
  topics: readonly TopicToRestore[],
): Promise<SchemaCheck> {
  const { cluster } = options
  const registryId = metadata.topics.get(SCHEMAS_TOPIC)?.id
  const needsAll = options.topics === undefined && options.skipsExisting !== true
  if (registryId === undefined || (topics.length === 0 && !needsAll) || options.skipsSchemaCheck === true)
    return NO_SCHEMA_CONFLICTS
  const targetId = await findTargetRegistry(cluster)
  let [source, target] = [new RegistryTable(), new RegistryTable()]
  try {
    source = await registryTableOf(backedUpBatches(options, backup, registryId))
    if (targetId !== undefined) target = await registryTableOf(targetBatches(cluster))
  } catch (error) {
    if (!isUnreadableRegistry(error)) throw error
    // No conflict is possible if the target has the registry that was backed up.
    if (targetId === registryId) return NO_SCHEMA_CONFLICTS
    const reason = `it can't be read in the backup or in this cluster (${error.message})`
    return { conflicts: new Map([[SCHEMAS_TOPIC, reason]]), warnings: [] }
  }
  const named = Map.groupBy(
    versionsIn(source),
    ({ subject }) => /^(.*)-(?:key|value)$/.exec(splitSubject(subject).name)?.[1],
  )
  const differing = Map.groupBy(
    versionsIn(target).filter((version) => hasOtherMeaning(source, target, version)),
    ({ id }) => id,
  )
  // The target has deleted a retired id on purpose, and never assigns it again.
  const isAbsent = ({ subject, id }: SubjectVersion): boolean =>
    target.withId(contextOfSubject(subject), id).length === 0 &&
    target.retiredDigest(contextOfSubject(subject), id) === undefined
  const absent = Map.groupBy(versionsIn(source).filter(isAbsent), ({ id }) => id)
  const problemOf: IdProblem = ({ formerName }, id) => {
    // A record does not name its context, so all count unless the topic's own subjects have the id.
    const mayBeMeant = ({ subject }: SubjectVersion): boolean => {
      const own = named.get(formerName)?.filter((version) => version.id === id) ?? []
      return own.length === 0 || own.some((version) => contextOfSubject(version.subject) === contextOfSubject(subject))
    }
    const [other, lacking] = [differing.get(id)?.find(mayBeMeant), absent.get(id)?.find(mayBeMeant)]
    if (other !== undefined)
      return `which is another schema in this cluster (version ${other.version} of ${other.subject})`
    return lacking && `which this cluster's registry lacks (version ${lacking.version} of ${lacking.subject})`
  }
  const uses =
    differing.size + absent.size === 0
      ? NO_SCHEMA_CONFLICTS
      : await findUses(options, { backup, source, topics }, problemOf)
  const lacking = needsAll ? subjectsLacking(source, target) : []
  if (lacking.length === 0) return uses
  const reason =
    `this cluster has a registry of its own, without the backup's versions of ${namesOf(lacking)} ` +
    '(--skip-existing does without those that no record needs)'
  return { ...uses, conflicts: new Map([...uses.conflicts, [SCHEMAS_TOPIC, reason]]) }
}

/** The source's subjects that have a live version whose id the target's subject lacks, or has for another schema. */
function subjectsLacking(source: RegistryTable, target: RegistryTable): string[] {
  const isPresent = ({ subject, id }: SubjectVersion): boolean =>
    target.versions(subject).some((version) => version.id === id && !hasOtherMeaning(source, target, version))
  return [...source.subjectsFrom('')].filter(
    (subject) => !source.versions(subject).filter(isLiveVersion).every(isPresent),
  )
}

export const isUnreadableRegistry = (error: unknown): error is Error =>
  error instanceof BadBatchError ||
  error instanceof ProtocolError ||
  error instanceof RequestError ||
  isPerItemRestoreError(error)

/** Returns the id of the registry's topic, if it exists. */
export async function findTargetRegistry(cluster: Cluster): Promise<string | undefined> {
  // Asked by name, because a list of all topics omits those that the user may not describe.
  const { topics } = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, () =>
    cluster.refresh([SCHEMAS_TOPIC]),
  )
  return topics.find(
    ({ name, errorCode }) => name === SCHEMAS_TOPIC && errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  )?.topicId
}

const versionsIn = (table: RegistryTable): SubjectVersion[] =>
  [...table.subjectsFrom('')].flatMap((subject) => table.versions(subject))

/**
 * Whether the source has another schema under the id of the target's `version`. Metadata and rules do not affect
 * decoding.
 */
function hasOtherMeaning(source: RegistryTable, target: RegistryTable, version: SubjectVersion): boolean {
  const context = contextOfSubject(version.subject)
  const [original] = source.withId(context, version.id)
  if (original === undefined) {
    // A retired id belonged to a permanently deleted schema, of which the registry keeps only a digest.
    const retired = source.retiredDigest(context, version.id)
    return retired !== undefined && retired !== contentDigest(version)
  }
  const compared = new Map<SubjectVersion, SubjectVersion>()
  const isSame = (a: SubjectVersion | undefined, b: SubjectVersion | undefined): boolean => {
    if (a === undefined || b === undefined) return a === b
    if (compared.get(a) === b) return true
    compared.set(a, b)
    if (a.schemaType !== b.schemaType || a.schema !== b.schema) return false
    return a.references.every(({ name }) => isSame(referenced(source, a, name), referenced(target, b, name)))
  }
  return !isSame(original, version)
}

function referenced(table: RegistryTable, from: SubjectVersion, name: string): SubjectVersion | undefined {
  const reference = from.references.find((reference) => reference.name === name)
  return (
    reference && table.version(qualifySubject(reference.subject, contextOfSubject(from.subject)), reference.version)
  )
}

export async function registryTableOf(batches: AsyncIterable<Uint8Array>): Promise<RegistryTable> {
  const table = new RegistryTable()
  for await (const bytes of batches) {
    for (const stored of dataRecordsIn(bytes)) {
      const record = decodeRegistryRecord(stored)
      if (record !== undefined) table.apply(record)
    }
  }
  return table
}

/** Yields a topic's batches from the backup. `persist` retries a read while the object store is unavailable. */
export async function* backedUpBatches(
  { store, persist, onScanned }: BackupScanOptions,
  backup: PointInTimeBackupView,
  topicId: string,
): AsyncGenerator<Uint8Array> {
  for await (const pieces of backup.restoredPieces((await backup.partitions(new Set([topicId]))).values(), persist)) {
    for (const { piece } of pieces) {
      const batches = batchesOf(piece, await persist(() => readRangeWithCrc(store, piece)))
      if (batches instanceof Error) throw batches
      yield* batches.reverse()
      onScanned(piece.bytes)
    }
  }
}

export async function* targetBatches(cluster: Cluster): AsyncGenerator<Uint8Array> {
  const place = { topic: SCHEMAS_TOPIC, partition: 0 }
  const [start] = await findOffsets(cluster, [{ ...place, at: 'beginning' }])
  for await (const { bytes } of readStoredBatches(cluster, place, start!.offset)) yield bytes
}

interface Scanned {
  readonly backup: PointInTimeBackupView
  readonly source: RegistryTable
  readonly topics: readonly TopicToRestore[]
}

/** Reads each topic until it is certain to use an id with a problem. */
async function findUses(
  options: Options,
  { backup, source, topics }: Scanned,
  problemOf: IdProblem,
): Promise<SchemaCheck> {
  const versions = Map.groupBy(versionsIn(source), ({ id }) => id)
  const codecs = new RecordCodecRunner()
  const decodes = async (id: number, payload: Uint8Array): Promise<boolean | undefined> => {
    // An id has one schema in each context.
    const byContext = new Map(versions.get(id)?.map((version) => [contextOfSubject(version.subject), version]))
    for (const version of byContext.values()) {
      const result = await asSchemaResult(() => codecs.decode(withReferences(source, version), [payload]))
      if (!result.ok) return undefined
      if (result.value[0]!.ok) return true
    }
    return byContext.size === 0 ? undefined : false
  }
  const evidenceOf = (topic: TopicToRestore) =>
    new SchemaIdEvidence({
      isWanted: (id) => problemOf(topic, id) !== undefined,
      isOfOwnSubject: (id, part) =>
        versions.get(id)?.some(({ subject }) => splitSubject(subject).name === `${topic.formerName}-${part}`) === true,
      decodes,
    })
  const byId = new Map(topics.map((topic) => [topic.formerId, evidenceOf(topic)]))
  const logs = new Set((await backup.partitions(new Set(byId.keys()))).values())
  for await (const { of: log, batches } of scanNewestFirst(options, backup, logs)) {
    const evidence = byId.get(log.topicId)!
    // The restore fails the topic when it reaches a damaged piece.
    for (const batch of batches instanceof Error ? [] : batches) {
      const records = recordsFrom(batch, log.logStart)
      await evidence.add(records, 'key')
      await evidence.add(records, 'value')
    }
    if (evidence.isConclusive) logs.delete(log)
  }
  const conflicts = new Map<string, string>()
  const warnings: RestorePlanWarning[] = []
  for (const topic of topics) {
    const { usedId, resembledId } = byId.get(topic.formerId)!
    if (usedId !== undefined) {
      conflicts.set(topic.name, `its records have schema id ${usedId}, ${problemOf(topic, usedId)}`)
    } else if (resembledId !== undefined) {
      const doubt = `its records seem to be plain binary data, but some begin like schema id ${resembledId}`
      warnings.push({
        topic: topic.name,
        kind: 'doubtful-schemas',
        doubt: `${doubt}, ${problemOf(topic, resembledId)}`,
      })
    }
  }
  return { conflicts, warnings }
}

function withReferences(table: RegistryTable, root: SubjectVersion): SchemaWithReferences {
  const references: { name: string; text: string }[] = []
  const visited = new Set<string>()
  const visit = (referrer: SubjectVersion): void => {
    for (const { name } of referrer.references) {
      const version = referenced(table, referrer, name)
      if (version === undefined || visited.has(name)) continue
      visited.add(name)
      visit(version)
      references.push({ name, text: version.schema })
    }
  }
  visit(root)
  return { type: root.schemaType, text: root.schema, references }
}

function recordsFrom(batch: Uint8Array, offset: number): UndecodedRecord[] {
  try {
    return [...dataRecordsIn(batch)].filter((record) => record.offset >= offset)
  } catch (error) {
    // No consumer can decode such a batch either.
    if (error instanceof BadBatchError) return []
    throw error
  }
}
