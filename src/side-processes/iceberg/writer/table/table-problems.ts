// The reasons why an Iceberg table does not advance, each with its remedy, as `chronik iceberg status` prints them.

import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import {
  ICEBERG_EARLIER_TABLE,
  type IcebergProblem,
  type IcebergTableRecord,
} from '#foundation/base/features/iceberg-table.ts'
import { isRequestFailure, KafkaError } from '#clients/client/client-error.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { AmbiguousSchemaError, CONTEXT_CONFIG } from '#kafka/schema-registry/choose-schema.ts'
import { UnusableTableError } from '../../convert/converter.ts'
import { UNSUPPORTED_SETTINGS_REMEDY } from '../../table/owner-settings.ts'
import { IcebergTableError } from '../../table/table-error.ts'
import { SchemaLookUpError, SchemaOfLinkError } from '../cached-schemas.ts'
import type { PartitionCursor } from '../reading/partition-cursor.ts'
import type { PartitionStandstill } from './round-schedule.ts'

export interface TableProblem extends IcebergProblem {
  /** True if the problem is often transient, and is therefore reported only if it persists. */
  readonly mayPass: boolean
}

type Table = Pick<IcebergTableRecord, 'topic' | 'catalog'>

/**
 * The log has diverged from the table. The writer never retries after this problem, because retention can delete the
 * evidence, and the loss would then look like records that expired unread.
 */
export const DIVERGED = 'diverged'
/** The kind of an error that the writer does not expect. */
export const UNEXPECTED = 'unexpected-error'

const PARTITIONS_NAMED_MAX = 5

/** Ends a round with a problem that needs an operator. */
export class TableStopped extends Error {
  override readonly name = 'TableStopped'
  readonly kind:
    | typeof DIVERGED
    | typeof ICEBERG_EARLIER_TABLE
    | 'other-cluster'
    | 'other-topic'
    | 'table-missing'
    | 'unsupported-setting'
  constructor(kind: TableStopped['kind'], message: string) {
    super(message)
    this.kind = kind
  }
}

export function problemOfError(error: unknown, table: Table): TableProblem {
  const message = messageOfError(error)
  const stopped = (kind: string): TableProblem => ({
    isStopped: true,
    mayPass: false,
    kind,
    message,
    remedy: stopRemedy(kind, table),
  })
  const blocked = (kind: string, mayPass: boolean, remedy: string): TableProblem => ({
    isStopped: false,
    mayPass,
    kind,
    message,
    remedy,
  })
  if (error instanceof TableStopped) return stopped(error.kind)
  if (error instanceof UnusableTableError) return stopped('unusable-schema')
  if (error instanceof IcebergTableError) {
    if (error.code === 'rolled-back' || error.code === 'invalid' || error.code === 'taken-over')
      return stopped(error.code)
    const remedy =
      table.catalog === null
        ? 'The writer keeps trying.'
        : "Check the catalog, its URL in the writer's --catalog, and the writer's credentials and privileges in it."
    return blocked('catalog', error.code === 'unavailable', remedy)
  }
  // The clients of the warehouse and the registry have already retried whatever may pass.
  if (error instanceof ObjectStoreError) {
    const remedy =
      error.code === 'not-found'
        ? `Check that the writer sees the same warehouse as before, and restore the file if it was deleted. ${startAgainRemedy(table)}`
        : "Check that the warehouse is reachable and has space, and the writer's chronik.s3.* configs or file permissions."
    return blocked('warehouse', false, remedy)
  }
  if (error instanceof SchemaLookUpError) {
    if (error.cause instanceof SchemaOfLinkError) {
      const remedy =
        'Run the link with --from-registry, and check "chronik link status". Or give the writer the source\'s --registry.'
      return blocked('registry', error.cause.mayPass, remedy)
    }
    if (error.cause instanceof AmbiguousSchemaError) {
      return blocked('registry', false, `Run "chronik topic alter ${table.topic} --config ${CONTEXT_CONFIG}=CONTEXT".`)
    }
    const grant = `chronik acl add --user WRITER --allow read --topic /subjects/${error.subject}`
    const other = error.schemaId === undefined ? '' : ' If the schema belongs to another subject, grant that one.'
    return blocked(
      'registry',
      false,
      `Check that the writer reaches the schema registry, and may read the subject: "${grant}".${other}`,
    )
  }
  if (error instanceof KafkaError && error.error === 'TOPIC_AUTHORIZATION_FAILED') {
    const grant = `chronik acl add --user WRITER --allow read --topic ${table.topic}`
    return blocked('not-authorized', false, `Let the writer's user read the topic: "${grant}".`)
  }
  if (isRequestFailure(error)) {
    return blocked('cluster', true, 'Check that the writer reaches every node, and run "chronik cluster status".')
  }
  if (error instanceof Failure) return blocked('settings', false, "Correct the writer's settings, and start it again.")
  if (error instanceof DiskError) {
    return blocked(
      'scratch',
      false,
      "Free space in the writer's scratch directory, or give it another with --scratch-dir.",
    )
  }
  return blocked(UNEXPECTED, false, "The writer's log has the details. It keeps trying, and the table is intact.")
}

function stopRemedy(kind: string, table: Table): string {
  const { topic, catalog } = table
  const takeover = `"chronik iceberg takeover ${topic}${catalog === null ? '' : ` --catalog ${catalog}`}"`
  const replaces = `If this cluster replaces the one that wrote the table, continue the table with ${takeover}, which fences that one.`
  const remedies: Readonly<Record<string, string>> = {
    'unsupported-setting': UNSUPPORTED_SETTINGS_REMEDY,
    [ICEBERG_EARLIER_TABLE]: `${replaces} In a test, or to start a new table beside it, run "chronik iceberg drop ${topic}".`,
    'other-cluster': `${replaces} In a test, leave the table alone, and give the writer another namespace in --catalog-config.`,
    'other-topic': `If the topic was restored from a backup of that one, continue the table with ${takeover}. ${startAgainRemedy(table)}`,
    'taken-over':
      `Do not delete the table or its files. If that is another cluster, and it has replaced this one, set chronik.iceberg.mode=off. ` +
      `To continue the table here, run ${takeover}.`,
    [DIVERGED]: `To continue the table with the log as it is now, run ${takeover}. ${startAgainRemedy(table)}`,
  }
  return remedies[kind] ?? startAgainRemedy(table)
}

function startAgainRemedy({ topic, catalog }: Table): string {
  const drop = `"chronik iceberg drop ${topic}"`
  return catalog === null
    ? `To start a new table from the log's start, run ${drop}. The old table's files stay in the warehouse.`
    : `To start a new table from the log's start, rename or drop the table in its catalog, and then run ${drop}.`
}

export function unreadableProblem(topic: string, cursors: readonly PartitionCursor[]): TableProblem {
  const partitions = cursors.map(({ partition }) => partition).toSorted((a, b) => a - b)
  const more = partitions.length - PARTITIONS_NAMED_MAX
  const named = partitions.slice(0, PARTITIONS_NAMED_MAX).join(', ') + (more > 0 ? ` and ${more} more` : '')
  return {
    isStopped: false,
    mayPass: true,
    kind: 'unreadable',
    message: `${partitions.length === 1 ? 'partition' : 'partitions'} ${named} cannot be fetched`,
    remedy: `Run "chronik topic describe ${topic}" to see whether they have leaders, and "chronik tier check" if the topic is tiered.`,
  }
}

export function standstillProblem(topic: string, { cause, partition, offset }: PartitionStandstill): TableProblem {
  const [message, remedy] =
    cause === 'open-transaction'
      ? [
          `a transaction that is still open holds partition ${partition} at offset ${offset}`,
          `Wait for it, or find it with "chronik transaction list --topic ${topic}" and end it with "chronik transaction abort".`,
        ]
      : [
          `fetches of partition ${partition} return no records at offset ${offset}`,
          'If the topic is tiered, run "chronik tier check". If compaction has removed its last records, nothing is missing, ' +
            'and the table continues with the next one.',
        ]
  return { isStopped: false, mayPass: false, kind: cause, message, remedy }
}

/** Rows are still added, so it is never a stop. A table that is unusable fails its next round too. */
export function maintenanceProblem(cause: TableProblem): TableProblem {
  return { ...cause, isStopped: false, kind: 'maintenance', message: `maintenance fails: ${cause.message}` }
}
