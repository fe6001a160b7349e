// Reads and changes the state of Iceberg tables in the cluster's metadata. The functions retry within the request
// timeout, and throw KafkaError or RequestError.
//
// A writer is a process that copies topics into tables. It keeps a lease alive, and claims a table to become its only
// writer. Each claim raises the table's generation, which fences earlier writers. A gap is a range of offsets that were
// deleted before a writer read them. The warehouse lease keeps a clone of the cluster from changing the original's
// tables.

import type { ObjectStoreLease, ObjectStoreLeaseChange } from '#foundation/base/features/bucket-lease.ts'
import {
  ICEBERG_GAPS_MAX,
  ICEBERG_ID_LENGTH_MAX,
  ICEBERG_TEXT_LENGTH_MAX,
  ICEBERG_WARNINGS_MAX,
  type IcebergOffset,
  type IcebergReport,
  type IcebergTableState,
  isLateStart,
} from '#foundation/base/features/iceberg-table.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf } from '#foundation/protocol/message.ts'
import { alterIcebergApi, describeIcebergApi, IcebergAction } from '#foundation/protocol/messages/iceberg.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import { isTransient, KafkaError, throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'
import type { BrokerConnection } from '../connection.ts'
import { callController } from './topics.ts'

/** A topic that a writer should copy. */
export interface IcebergTopic {
  readonly name: string
  readonly topicId: string
  readonly partitionCount: number
  /** With `raw`, keys and values are binary columns. With `schema`, the value's fields are columns too. */
  readonly mode: 'raw' | 'schema'
  readonly commitMs: number
  readonly snapshotRetentionMs: number
  /** -1 means unlimited. */
  readonly retentionMs: number
  /** The topic's `delete.retention.ms`. */
  readonly deleteRetentionMs: number
}

export interface IcebergDescription {
  readonly clusterId: string
  /** Where new tables are stored. */
  readonly warehouse: string | null
  /** Sorted by name. */
  readonly topics: readonly IcebergTopic[]
  /** Includes the tables of topics that were deleted or whose mode is off. */
  readonly tables: readonly IcebergTableState[]
  /** The ids of the writers whose leases have not expired. */
  readonly writers: readonly string[]
  readonly warehouseLease: ObjectStoreLease | undefined
  /** Whether the node that responded runs on a file-level copy of a data directory. */
  readonly isCopy: boolean
}

export type IcebergClaim = Pick<IcebergTableState, 'topicId' | 'tableId' | 'generation'>

/** `conflict` and `fenced` are certain: the commit has not taken effect, and never will. */
export type IcebergCommitOutcome = 'committed' | 'conflict' | 'fenced' | 'unknown'

type Change = Partial<RequestOf<typeof alterIcebergApi>> & { readonly action: number }

const CONTEXT = 'Iceberg tables'

/**
 * A linearizable read. Only with `topicId`, which selects one topic and its table, does a table have its offsets, gaps
 * and warnings.
 */
export function describeIceberg(
  cluster: Cluster,
  { topicId = ZERO_UUID }: { readonly topicId?: string } = {},
): Promise<IcebergDescription> {
  return callController(cluster, true, async (connection) => {
    requireSupport(connection)
    const response = await connection.request(describeIcebergApi, () => ({ topicId }))
    const { errorCode, clusterId, warehouse, topics, tables, writers, warehouseLease, isCopy } = response
    throwIfError(errorCode, CONTEXT, explanationOf(errorCode, 'Describe'))
    return {
      clusterId,
      warehouse,
      topics: (topics as readonly IcebergTopic[]).toSorted((a, b) => (a.name < b.name ? -1 : 1)),
      tables: tables.map((table) => ({
        ...table,
        offsets: new Map(table.offsets.map(({ partition, offset }) => [partition, offset])),
      })),
      writers,
      warehouseLease: warehouseLease ?? undefined,
      isCopy,
    }
  })
}

/** A lease of 0 ms frees all of the writer's tables. */
export async function renewIcebergLease(
  cluster: Cluster,
  lease: { readonly writerId: string; readonly leaseMs: number },
): Promise<void> {
  await alter(cluster, { action: IcebergAction.renewLease, ...lease })
}

/**
 * Takes the table under the new `generation`, and creates it if the topic has none. Returns undefined if another live
 * writer has it, the generation is stale, this writer's lease has expired, or the topic is no longer to be copied.
 */
export async function claimIcebergTable(
  cluster: Cluster,
  claim: {
    readonly writerId: string
    readonly topicId: string
    readonly generation: number
    readonly catalog: string | null
  },
): Promise<IcebergTableState | undefined> {
  if (!(await alter(cluster, { action: IcebergAction.claim, ...claim }))) return undefined
  const { tables } = await describeIceberg(cluster, { topicId: claim.topicId })
  return tables.find(({ writerId, generation }) => writerId === claim.writerId && generation === claim.generation)
}

/** Replaces the table's metadata by compare-and-swap. A transient failure gives `unknown`. */
export async function commitIcebergTable(
  cluster: Cluster,
  claim: IcebergClaim,
  commit: { readonly replaces: string | null; readonly metadata: string; readonly offsets: readonly IcebergOffset[] },
): Promise<IcebergCommitOutcome> {
  let attempts = 0
  try {
    return await callController(cluster, true, async (connection) => {
      attempts++
      const code = await send(connection, { action: IcebergAction.commit, ...idsOf(claim), ...commit })
      if (code === ErrorCode.NONE) return 'committed'
      // An earlier attempt may have succeeded before another writer took over.
      if (attempts > 1) return 'unknown'
      return code === ErrorCode.FENCED_STATE_EPOCH ? 'fenced' : 'conflict'
    })
  } catch (error) {
    if (isTransient(error)) return 'unknown'
    throw error
  }
}

/**
 * Replaces the topic's table by one that is in the warehouse. Returns false if it has a table with a commit other than
 * `replaces`.
 */
export function adoptIcebergTable(
  cluster: Cluster,
  adoption: Pick<IcebergTableState, 'topicId' | 'tableId' | 'folder' | 'metadata'> & {
    readonly replaces: string | null
    readonly offsets: readonly IcebergOffset[]
  },
): Promise<boolean> {
  return alter(cluster, { action: IcebergAction.takeOver, ...adoption, adoptedFolder: adoption.folder })
}

/**
 * Copies the offsets of a table in an external catalog into the metadata, so that the nodes know its lag, and which
 * records retention must keep for it. Returns false if the claim is fenced.
 */
export function recordIcebergOffsets(
  cluster: Cluster,
  claim: IcebergClaim,
  offsets: readonly IcebergOffset[],
): Promise<boolean> {
  return alter(cluster, { action: IcebergAction.commit, ...idsOf(claim), offsets })
}

/**
 * Replaces the table's report, cut to the limits. An unchanged report writes nothing. Returns false if the claim is
 * fenced.
 */
export function reportIcebergTable(cluster: Cluster, claim: IcebergClaim, full: IcebergReport): Promise<boolean> {
  const cut = (text: string): string => text.slice(0, ICEBERG_TEXT_LENGTH_MAX)
  const { problem, gaps, gapCount, externalLocation } = full
  const report = {
    ...full,
    problem: problem && {
      isStopped: problem.isStopped,
      kind: problem.kind.slice(0, ICEBERG_ID_LENGTH_MAX),
      message: cut(problem.message),
      remedy: cut(problem.remedy),
    },
    gaps: gaps.slice(-ICEBERG_GAPS_MAX),
    // A late start is a range that was deleted before the table was created. It is listed, but not counted as a gap.
    gapCount: Math.max(gapCount, gaps.filter((gap) => !isLateStart(gap)).length),
    externalLocation: externalLocation && cut(externalLocation),
    warnings: full.warnings
      .slice(0, ICEBERG_WARNINGS_MAX)
      .map((warning) => ({ ...warning, message: cut(warning.message), remedy: cut(warning.remedy) })),
  }
  return alter(cluster, { action: IcebergAction.report, ...idsOf(claim), report })
}

/** Frees the table for another writer. The claim is fenced from then on. */
export async function releaseIcebergTable(cluster: Cluster, claim: IcebergClaim): Promise<void> {
  await alter(cluster, { action: IcebergAction.release, ...idsOf(claim) })
}

/** Removes the table from the metadata, and leaves its files. */
export async function dropIcebergTable(
  cluster: Cluster,
  { topicId, tableId }: Pick<IcebergClaim, 'topicId' | 'tableId'>,
): Promise<void> {
  await alter(cluster, { action: IcebergAction.drop, topicId, tableId })
}

/** Returns false if another writer renewed the lease first, or if the outcome is unknown. */
export async function changeWarehouseLease(cluster: Cluster, warehouseLease: ObjectStoreLeaseChange): Promise<boolean> {
  try {
    return await alter(cluster, { action: IcebergAction.changeWarehouseLease, warehouseLease })
  } catch (error) {
    if (isTransient(error)) return false
    throw error
  }
}

const idsOf = ({ topicId, tableId, generation }: IcebergClaim): IcebergClaim => ({ topicId, tableId, generation })

/** Returns false if the change lost against another writer's. */
function alter(cluster: Cluster, change: Change): Promise<boolean> {
  return callController(cluster, true, async (connection) => (await send(connection, change)) === ErrorCode.NONE)
}

/** Returns NONE, FENCED_STATE_EPOCH or INVALID_UPDATE_VERSION, and throws any other error. */
async function send(connection: BrokerConnection, change: Change): Promise<number> {
  requireSupport(connection)
  const { errorCode, errorMessage } = await connection.request(alterIcebergApi, () => change)
  if (errorCode !== ErrorCode.FENCED_STATE_EPOCH && errorCode !== ErrorCode.INVALID_UPDATE_VERSION) {
    throwIfError(errorCode, CONTEXT, explanationOf(errorCode, 'Alter', errorMessage))
  }
  return errorCode
}

/** A broker's refusal may name the ACL that caused it, but not the one that is needed. */
function explanationOf(errorCode: number, operation: string, brokerMessage?: string | null): string | null | undefined {
  if (errorCode !== ErrorCode.CLUSTER_AUTHORIZATION_FAILED) return brokerMessage
  const needs = `this needs the ${operation} ACL on the cluster`
  return brokerMessage ? `${needs}. ${brokerMessage}` : needs
}

function requireSupport(connection: BrokerConnection): void {
  if (connection.isChronik) return
  const problem = 'only Chronik supports them, and this is another kind of Kafka cluster'
  throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, CONTEXT, problem)
}
