// Decides whether a restore uses a cut, and which one (decision 0108). Using a cut aborts all later transactions, even
// acknowledged ones. Ignoring it may tear them. Where neither is clearly better, the operator must choose.

import type { ChunkByteRange } from '#side-processes/backup/chunk-index.ts'
import { type BackupCut, findCut } from '#side-processes/backup/cuts/find-cut.ts'
import { isDamagedBackupError } from '#side-processes/backup/object-footer.ts'
import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { FeatureLevel } from '#foundation/base/format-level.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { OFFSETS_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { batchPositionsIn } from '#foundation/records/batch-header.ts'
import { markerAt, stampAt } from '#foundation/records/markers.ts'
import { hasUnreservedProducerIdAt } from '#foundation/records/restored-producer-ids.ts'
import type { TransactionMode } from './chosen-topics.ts'
import { forEachPipelined } from './pipelined.ts'
import { namesOf } from './plan-warnings.ts'

/** An older cut aborts so many acknowledged commits that the operator must ask for it. */
const CUT_AGE_MS_MAX = 60_000
/** Compaction keeps a marker for `delete.retention.ms`. One that stays this long after the cut is in the backup. */
const MARKER_RETENTION_MS_MIN = 3_600_000
/** Each read holds a record range in memory. */
const READS_AT_ONCE = 8

export interface CutRequest {
  readonly mode: TransactionMode | undefined
  /** The ids of the topics to restore, including those of earlier runs. */
  readonly topicIds: ReadonlySet<string>
  /** The id of the cut with which an earlier run created each topic, or '' for none. */
  readonly earlierCuts: readonly string[]
  /** True if the target is the cluster that was backed up. */
  readonly isSameCluster?: boolean
}

export interface CutChoice {
  readonly cut: BackupCut | undefined
  /**
   * True if the restored topics have transactions that may be committed in only some of their partitions, for lack of a
   * cut.
   */
  readonly mayTear: boolean
  readonly warnings: readonly string[]
  /** If there are any, the restore must not start. */
  readonly refusals: readonly string[]
  /**
   * The other topics that transactions wrote to or consumed. They match the restored ones only if they are restored at
   * the same cut.
   */
  readonly otherTopics?: readonly string[]
}

type Metadata = Pick<MetadataState, 'topicsById'>

const LATEST = '--transactions latest keeps every commit marker in the backup, so the last transactions may be torn'
const CHOICE = `choose: --transactions cut aborts every transaction after the cut; ${LATEST}`
const PARTIAL = 'the cut leaves out stale partitions, so a transaction that wrote to one may be torn'
const SAME_CLUSTER =
  'the cut is not used, because its aborted transactions would stay committed in the other topics and the offsets of this cluster ' +
  '(--transactions cut uses it)'
const NO_CUT = 'without a consistent cut, the last transactions may be committed in only some of their partitions'
export const DOUBT = 'if transactions wrote or consumed them, those may be torn, which an earlier --at avoids'
const MIXED =
  'an earlier run restored topics at another cut, so transactions may be torn: to avoid that, restore into a new cluster, or ' +
  'delete those topics first if no client has written to them since'

/** Throws ObjectStoreError. */
export async function chooseCut(
  backup: PointInTimeBackupView,
  metadata: Metadata,
  { mode, topicIds, earlierCuts, isSameCluster = false }: CutRequest,
): Promise<CutChoice> {
  const { cut, transactionalTopics, expectsCuts, damage } = await findCut(
    backup,
    earlierCuts.find((id) => id !== ''),
  )
  const hasTransactions = [...topicIds].some((id) => transactionalTopics.has(id))
  const mixed = (id: string): string[] => (hasTransactions && earlierCuts.some((cut) => cut !== id) ? [MIXED] : [])
  const uncut = { cut: undefined, mayTear: hasTransactions, warnings: mixed(''), refusals: [] }
  const resumesUncut = mode === undefined && earlierCuts.length > 0 && earlierCuts.every((id) => id === '')
  if (mode === 'latest') return uncut
  const partial = cut?.isPartial === true ? [PARTIAL] : []
  if (cut !== undefined && isSuperseded(cut, backup)) return { ...uncut, mayTear: false, warnings: partial }
  if (resumesUncut) return uncut
  if (cut === undefined) {
    if (!hasTransactions || (!expectsCuts && mode === undefined)) return uncut
    if (damage !== undefined) {
      return { ...uncut, refusals: [`${damage}: it holds the cut, which an earlier --at may avoid`, LATEST] }
    }
    const why = expectsCuts
      ? `at this time (the backup needs all coordinators, and the Read ACL on ${OFFSETS_TOPIC}; its log says what it lacked)`
      : `because the cluster or the backup predates feature level ${FeatureLevel.CUTS}`
    return { ...uncut, refusals: [`this copy has no consistent cut of its transactions ${why}`, LATEST] }
  }
  const isInvolved = hasTransactions || [...topicIds].some((id) => cut.inputTopics.has(id))
  // An old cut would only set back these topics' group offsets and log start offsets.
  if (!isInvolved && cut.ageMs > CUT_AGE_MS_MAX) return uncut
  const active = new Set(
    [...cut.since.values()].filter((partition) => partition.hasTransactions).map((partition) => partition.topicId),
  )
  const staysInPart = isSameCluster && [...active, ...cut.inputTopics].some((id) => !topicIds.has(id))
  if (staysInPart && mode === undefined && earlierCuts.length === 0 && active.size > 0) {
    return { ...uncut, warnings: hasTransactions ? [SAME_CLUSTER] : [] }
  }
  const doubts = isInvolved ? [...partial, ...doubtsAbout(cut, backup, metadata, topicIds)] : []
  const objections = [...mixed(cut.id), ...objectionsTo(cut, backup, metadata, topicIds), ...doubts]
  const refusals = mode === undefined && objections.length > 0 ? [...objections, CHOICE] : []
  const lastPieces = [...transactionalTopics].filter(([id]) => active.has(id) && topicIds.has(id))
  const copied = (await findCopiedTopics(backup, lastPieces)).map((id) => metadata.topicsById.get(id)!.name).sort()
  // The cut does not cover these, and no other choice does.
  const limits =
    copied.length === 0
      ? []
      : [`a link or a restore was writing to ${namesOf(copied)}, whose last transactions the cut does not cover`]
  const otherTopics = [...new Set(isInvolved ? [...transactionalTopics.keys(), ...cut.inputTopics] : [])]
    .flatMap((id) => (topicIds.has(id) ? [] : (metadata.topicsById.get(id)?.name ?? [])))
    .sort()
  return { cut, mayTear: false, warnings: [...objections, ...limits], refusals, otherTopics }
}

/** The warnings that the restore, drill and verify commands print about the choice. */
export const cutWarningsOf = ({ mayTear, warnings, refusals }: CutChoice): readonly string[] =>
  mayTear && refusals.length === 0 ? [NO_CUT, ...warnings] : warnings

/**
 * Whether the cut is old but no transaction followed it. The backup's last group offsets and log start offsets are then
 * just as consistent, and newer.
 */
function isSuperseded(cut: BackupCut, backup: PointInTimeBackupView): boolean {
  return cut.ageMs > CUT_AGE_MS_MAX && !cut.hasLaterTransactions && backup.offsetsReadMs > cut.closedAtMs
}

function objectionsTo(
  cut: BackupCut,
  backup: PointInTimeBackupView,
  metadata: Metadata,
  topicIds: ReadonlySet<string>,
): string[] {
  const objections: string[] = []
  if (cut.hasLaterTransactions && cut.ageMs > CUT_AGE_MS_MAX) {
    const isHeldBack = backup.staleness.partitions.length > 0 && !backup.usesLatestOffsets
    const hint = isHeldBack
      ? '; if no application writes to the stale partitions, --latest-offsets may find a newer one'
      : ''
    objections.push(`the last consistent cut is ${Math.round(cut.ageMs / 1000)} s older than the last records${hint}`)
  }
  const names = restoredPartitionNames(cut.gaps, metadata, topicIds)
  if (cut.hasLaterTransactions && names.length > 0) {
    objections.push(
      `after the cut, records of ${namesOf(names)} were deleted, compacted or lost, and the backup lacks them: ` +
        'an application that resumes at the cut may miss them, which an earlier --at avoids',
    )
  }
  return objections
}

/**
 * The backup drops a cut for missing records only where it has seen transactions. It may have missed the first ones of
 * a partition: retention deletes them, and compaction removes their records and, after `delete.retention.ms`, their
 * markers.
 */
function doubtsAbout(
  cut: BackupCut,
  backup: PointInTimeBackupView,
  metadata: Metadata,
  topicIds: ReadonlySet<string>,
): string[] {
  const mayLackMarkers = ({ topicId }: BackupCut['gaps'][number]): boolean => {
    const valueOf = (name: 'cleanup.policy' | 'delete.retention.ms'): string =>
      metadata.topicsById.get(topicId)?.configs.get(name) ??
      backup.topicDefaults?.get(name) ??
      String(topicConfigs[name].default)
    const isShort = Number(valueOf('delete.retention.ms')) < cut.ageMs + MARKER_RETENTION_MS_MIN
    return isShort && valueOf('cleanup.policy').includes('compact')
  }
  const compacted = [...cut.since.values()].filter((partition) => partition.hasHole && mayLackMarkers(partition))
  const gaps = new Set(cut.gaps)
  const doubtful = new Set([...cut.doubtfulGaps, ...compacted.filter((partition) => !gaps.has(partition))])
  const names = restoredPartitionNames([...doubtful], metadata, topicIds)
  if (names.length === 0) return []
  return [
    `around the cut, records of ${namesOf(names)} were deleted, compacted or lost, and the backup lacks them: ${DOUBT}`,
  ]
}

const restoredPartitionNames = (
  partitions: BackupCut['gaps'],
  metadata: Metadata,
  topicIds: ReadonlySet<string>,
): string[] =>
  partitions
    .filter(({ topicId }) => topicIds.has(topicId))
    .map(({ topicId, partition }) => `${metadata.topicsById.get(topicId)?.name}-${partition}`)

/** Returns the topics whose last commit markers the cluster's own coordinators did not write. */
async function findCopiedTopics(
  backup: PointInTimeBackupView,
  lastPieces: readonly (readonly [topicId: string, ChunkByteRange])[],
): Promise<string[]> {
  const copied: string[] = []
  await forEachPipelined(
    lastPieces,
    async ([topicId, place]) => {
      // The restore reports damage when it reads the topic, and goes on with the others.
      const bytes = await backup.readPart(place).catch((error: unknown) => {
        if (!isDamagedBackupError(error)) throw error
        return new Uint8Array(0)
      })
      const last = [...batchPositionsIn(bytes)].findLast((at) => markerAt(bytes, at)?.committed === true)
      if (last === undefined) return
      const isOwn = stampAt(bytes, last)?.clusterId === backup.clusterId && hasUnreservedProducerIdAt(bytes, last)
      if (!isOwn) copied.push(topicId)
    },
    READS_AT_ONCE,
  )
  return copied
}
