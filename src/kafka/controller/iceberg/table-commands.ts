// The controller's commands for Iceberg tables. A writer first claims its table, which fences earlier writers. In the
// built-in catalog, a commit is a compare-and-swap of the name of the table's metadata file. Two commits need no claim:
// a rewrite, which replaces data files, and a takeover (or adoption), in which a restored or failed-over topic
// continues an existing table.
//
// Every command may be repeated after a lost response. FENCED_STATE_EPOCH means that the writer does not hold the
// table.

import { warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import {
  ICEBERG_GAPS_MAX,
  ICEBERG_ID_LENGTH_MAX,
  ICEBERG_LATE_START,
  ICEBERG_TABLES_MAX,
  ICEBERG_TEXT_LENGTH_MAX,
  ICEBERG_UNCLAIMED,
  ICEBERG_WARNINGS_MAX,
  type IcebergOffset,
  type IcebergReport,
  type IcebergTableRecord,
  type IcebergTableState,
  icebergTopicFolderOf,
  isIcebergMetadataName,
  isLateStart,
  isWriterLive,
} from '#foundation/base/features/iceberg-table.ts'
import { isObjectName } from '#foundation/base/object-name.ts'
import { isLinked } from '#foundation/base/features/topic-link.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandContext } from '../commands.ts'
import type { TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataState } from '../metadata/metadata-state.ts'
import { changed, defineIcebergCommand, type IcebergDecision, refused } from './iceberg-command.ts'
import { icebergReport, splitIntoTableRecords } from './iceberg-records.ts'
import { isReadyForIceberg, WAREHOUSE_NEEDED } from './iceberg-rules.ts'
import { newTableRecord, promotedOriginOf } from './successor-tables.ts'

const optionalText = json.nullable(json.string)
const TABLE = { topicId: json.string, tableId: json.string }
const CLAIM = { ...TABLE, generation: json.integer }

const claimJson = json.object({
  writerId: json.string,
  topicId: json.string,
  generation: json.integer,
  catalog: optionalText,
})
const commitJson = json.object({
  ...CLAIM,
  replaces: optionalText,
  /** Null with an external catalog, which has made the commit already. */
  metadata: optionalText,
  offsets: json.array(json.object({ partition: json.integer, offset: json.integer })),
  /** Only in a takeover. */
  folder: json.optional(json.string),
})
const reportJson = json.object({
  problem: json.nullable(
    json.object({ isStopped: json.boolean, kind: json.string, message: json.string, remedy: json.string }),
  ),
  undecodableRecords: json.integer,
  // The offsets that were deleted before the writer copied them. A late start only marks where the table begins.
  gaps: json.array(json.object({ partition: json.integer, from: json.integer, to: json.integer })),
  gapCount: json.integer,
  missedOffsets: json.integer,
  externalLocation: optionalText,
  warnings: json.optional(
    json.array(json.object({ isNote: json.boolean, kind: json.string, message: json.string, remedy: json.string })),
  ),
})

const FENCED = refused('FENCED_STATE_EPOCH', 'Another writer has the table, or the table or its topic is gone.')
const NO_WAREHOUSE = refused('INVALID_CONFIG', `An Iceberg table ${WAREHOUSE_NEEDED}.`)
const TOO_MANY = refused(
  'POLICY_VIOLATION',
  `A cluster has at most ${ICEBERG_TABLES_MAX} Iceberg tables: remove those of deleted topics with "chronik iceberg drop".`,
)

export const icebergTableCommands = {
  /** Gives the table to a writer under a higher generation. The first claim creates the table. */
  claimIcebergTable: defineIcebergCommand(claimJson, decideClaim),

  /** Returns INVALID_UPDATE_VERSION if the current metadata is not the one named in `replaces`. */
  commitIcebergTable: defineIcebergCommand(commitJson, (state, commit, context) => {
    if (commit.folder !== undefined) return decideAdoption(state, commit, context)
    return (commit.generation === ICEBERG_UNCLAIMED ? decideRewrite : decideCommit)(state, commit, context)
  }),

  reportIcebergTable: defineIcebergCommand(json.object({ ...CLAIM, report: reportJson }), (state, asked) => {
    const table = claimedTable(state, asked)
    if (table === undefined) return FENCED
    const { topicId } = asked
    const report = { ...asked.report, warnings: asked.report.warnings ?? [] }
    if (!isWithinBounds(report)) return refused('INVALID_REQUEST', "The writer's report is out of bounds.")
    const encoded = (report: IcebergReport): Uint8Array => icebergReport.form.encode({ topicId, report })
    const isSame = Buffer.compare(encoded(report), encoded(table.report)) === 0
    return changed(isSame ? [] : [{ type: 'icebergReport', topicId, report }])
  }),

  /** Does nothing if the claim is no longer the table's. */
  releaseIcebergTable: defineIcebergCommand(json.object(CLAIM), (state, claim) => {
    const table = claimedTable(state, claim)
    return table === undefined ? changed([]) : stored({ ...table, writerId: null })
  }),

  /** Forgets the table, and leaves its files. Does nothing if the topic has no table with this id. */
  dropIcebergTable: defineIcebergCommand(json.object(TABLE), (state, { topicId, tableId }) => {
    const table = state.icebergTables.get(topicId)
    if (table?.tableId !== tableId) return changed([])
    // Remember the name, so that the catalog does not resolve it to a table with a similar one.
    return changed([
      { type: 'icebergTableDropped', topicId },
      { type: 'icebergNameRetired', topic: table.topic },
    ])
  }),
}

/**
 * Returns the table if the claim is its current one. An expired lease alone fences nobody, so no clock decides about a
 * commit.
 */
function claimedTable(state: MetadataState, claim: json.ObjectOf<typeof CLAIM>): IcebergTableState | undefined {
  const table = state.icebergTables.get(claim.topicId)
  const isCurrent = table?.tableId === claim.tableId && table.generation === claim.generation && table.writerId !== null
  return isCurrent && state.topicsById.has(claim.topicId) ? table : undefined
}

function decideClaim(
  state: MetadataState,
  { writerId, topicId, generation, catalog }: json.Infer<typeof claimJson>,
  context: CommandContext,
): IcebergDecision {
  const isLive = (id: string): boolean => isWriterLive(state.icebergWriters.get(id), context.nowMs)
  const topic = state.topicsById.get(topicId)
  const table = state.icebergTables.get(topicId)
  if (catalog !== null && !isCatalogUrl(catalog)) {
    return refused(
      'INVALID_REQUEST',
      "A catalog's URL begins with http:// or https://, and has no credentials or query.",
    )
  }
  if (topic === undefined || !isReadyForIceberg(topic) || !isLive(writerId) || generation < 1) return FENCED
  if (table === undefined) return create(state, topic, { writerId, generation, catalog }, context)
  const isHeld = table.writerId !== null && isLive(table.writerId)
  // Only a commit binds a table to its catalog, so that a mistyped URL can be corrected.
  if (table.catalog !== catalog && (isHeld || table.committedAtMs >= 0)) {
    const owner = table.catalog === null ? 'the built-in catalog' : `the catalog ${table.catalog}`
    const remedy = 'use a writer for that catalog, or start a new table with "chronik iceberg drop"'
    return refused('INVALID_CONFIG', `The table of '${topic.name}' is in ${owner}: ${remedy}.`)
  }
  if (table.writerId === writerId && table.generation === generation) return changed([])
  const isTaken = isHeld && table.writerId !== writerId
  return isTaken || generation <= table.generation ? FENCED : stored({ ...table, writerId, generation, catalog })
}

/** The URL is shown to everybody who may describe the topic. */
const isCatalogUrl = (text: string): boolean =>
  text.length <= ICEBERG_TEXT_LENGTH_MAX && /^https?:\/\/[^\s\p{Cc}@?#/]+(\/[^\s\p{Cc}?#]*)?$/u.test(text)

function create(
  state: MetadataState,
  topic: TopicImage,
  claim: Pick<IcebergTableRecord, 'writerId' | 'generation' | 'catalog'>,
  context: CommandContext,
): IcebergDecision {
  const warehouse = warehouseUrlOf(context.broker['chronik.iceberg.warehouse'])
  if (warehouse === undefined) return NO_WAREHOUSE
  if (state.icebergTables.size >= ICEBERG_TABLES_MAX) return TOO_MANY
  // A promoted topic was copied by a cluster link, and is writable now. Its origin is the source of that link.
  const originId = promotedOriginOf(state, topic)
  return stored({ ...newTableRecord(state, topic, { warehouse, originId }, context), ...claim })
}

/**
 * Gives the topic a table that is in the warehouse, in place of the one with the id in `replaces`, or of one without a
 * commit.
 */
function decideAdoption(
  state: MetadataState,
  { topicId, tableId, replaces, metadata, offsets, folder = '' }: json.Infer<typeof commitJson>,
  { broker, nowMs }: CommandContext,
): IcebergDecision {
  const [topic, before] = [state.topicsById.get(topicId), state.icebergTables.get(topicId)]
  const warehouse = warehouseUrlOf(broker['chronik.iceberg.warehouse'])
  if (warehouse === undefined) return NO_WAREHOUSE
  if (before?.tableId === tableId && before.folder === folder) return changed([])
  if (topic === undefined || isLinked(state.links.get(topicId))) return FENCED
  if (before !== undefined && before.committedAtMs >= 0 && before.tableId !== replaces) return FENCED
  // ACLs go by the topic's name, so the catalog must not be pointed at the table of another name.
  const words = folder.split('/')
  const isOfTopic = isObjectName(folder) && words.length === 3 && words[1] === icebergTopicFolderOf(topic.name)
  if (!isOfTopic || metadata === null || !isIcebergMetadataName(metadata) || !areOffsetsOf(topic, offsets)) {
    return refused('INVALID_REQUEST', `A takeover names a table of '${topic.name}', its metadata and its offsets.`)
  }
  // The topic may have been deleted, and then restored into the same cluster.
  const replaced = [...state.icebergTables.values()].filter(
    (table) => table === before || (table.folder === folder && table.warehouse === warehouse),
  )
  if ([...state.icebergTables.values()].some((table) => table.tableId === tableId)) return FENCED
  if (state.icebergTables.size - replaced.length >= ICEBERG_TABLES_MAX) return TOO_MANY
  const atMs = Math.floor(nowMs)
  const unclaimed = { catalog: null, generation: 0, writerId: null, createdAtMs: atMs, committedAtMs: atMs }
  const table = { ...unclaimed, tableId, topicId, topic: topic.name, warehouse, folder, metadata }
  const drops = replaced.map((table) => ({ type: 'icebergTableDropped', topicId: table.topicId }) as const)
  return changed([...drops, ...stored(table, offsets).changes])
}

const areOffsetsOf = ({ partitions: { length } }: TopicImage, offsets: readonly IcebergOffset[]): boolean =>
  new Set(offsets.map(({ partition }) => partition)).size === offsets.length &&
  offsets.every(({ partition, offset }) => partition >= 0 && partition < length && offset >= 0)

function decideCommit(
  state: MetadataState,
  commit: json.Infer<typeof commitJson>,
  { nowMs }: CommandContext,
): IcebergDecision {
  const table = claimedTable(state, commit)
  if (table === undefined) return FENCED
  const { replaces, metadata, offsets } = commit
  if (table.catalog === null ? metadata === null || !isIcebergMetadataName(metadata) : metadata !== null) {
    return refused(
      'INVALID_REQUEST',
      'A table of the built-in catalog, and no other, names metadata/NAME.metadata.json.',
    )
  }
  if (!areOffsetsOf(state.topicsById.get(table.topicId)!, offsets)) {
    return refused('INVALID_REQUEST', `An offset of '${table.topic}' is repeated or out of bounds.`)
  }
  const moved = offsets.filter(({ partition, offset }) => table.offsets.get(partition) !== offset)
  // Names are never reused, so this is a repetition of the current commit.
  if (metadata === null ? moved.length === 0 : metadata === table.metadata) return changed([])
  if (replaces !== table.metadata) return refused('INVALID_UPDATE_VERSION', 'The table has a later commit.')
  return stored({ ...table, metadata, committedAtMs: Math.floor(nowMs) }, moved)
}

/**
 * A rewrite moves no offset, so the compare-and-swap alone orders it among the writers' commits. The topic may be gone.
 */
function decideRewrite(
  state: MetadataState,
  { topicId, tableId, replaces, metadata }: json.Infer<typeof commitJson>,
  { nowMs }: CommandContext,
): IcebergDecision {
  const table = state.icebergTables.get(topicId)
  if (table?.tableId !== tableId || table.metadata === null) return FENCED
  if (metadata === null || !isIcebergMetadataName(metadata)) {
    return refused('INVALID_REQUEST', 'A rewrite names metadata/NAME.metadata.json.')
  }
  if (metadata === table.metadata) return changed([])
  if (replaces !== table.metadata) return refused('INVALID_UPDATE_VERSION', 'The table has a later commit.')
  return stored({ ...table, metadata, committedAtMs: Math.floor(nowMs) })
}

function isWithinBounds({ problem, gaps, externalLocation, warnings, ...counts }: IcebergReport): boolean {
  const texts = problem === null ? warnings : [problem, ...warnings]
  return (
    warnings.length <= ICEBERG_WARNINGS_MAX &&
    texts.every(({ kind }) => kind.length <= ICEBERG_ID_LENGTH_MAX) &&
    [...texts.flatMap(({ message, remedy }) => [message, remedy]), externalLocation].every(
      (text) => (text?.length ?? 0) <= ICEBERG_TEXT_LENGTH_MAX,
    ) &&
    gaps.length <= ICEBERG_GAPS_MAX &&
    gaps.filter((gap) => !isLateStart(gap)).length <= counts.gapCount &&
    gaps.every(({ partition, from, to }) => partition >= 0 && from >= ICEBERG_LATE_START && to > Math.max(0, from)) &&
    counts.undecodableRecords >= 0 &&
    counts.missedOffsets >= 0
  )
}

const stored = (table: IcebergTableRecord, moved: readonly IcebergOffset[] = []): IcebergDecision =>
  changed(splitIntoTableRecords(table, moved).map((fields) => ({ type: 'icebergTable', ...fields })))
