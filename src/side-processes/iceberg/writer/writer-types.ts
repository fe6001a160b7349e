// The options, limits and progress of an Iceberg writer.

import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import type { RestCatalogClient } from '../catalog/rest/rest-client.ts'
import { CONVERT_BYTES_TARGET, type Converter } from '../convert/converter.ts'
import type { MaintenanceLimits } from '../maintenance/limits.ts'

export interface WriterOptions {
  /** The caller closes it after the writer has stopped. */
  readonly cluster: Cluster
  readonly log: Logger
  /** Names the writer in the status, together with a random suffix. */
  readonly name: string
  readonly converter: Converter
  /** It must reject, within a timeout of its own, if the registry is unreachable or denies a subject. */
  readonly registry: SchemaSource
  /**
   * Opens the warehouse at an `s3://` or `file://` address. Called once for each address, and again if it has failed.
   */
  openWarehouse(address: string): Promise<ObjectStore> | ObjectStore
  /** `url` is stored in the cluster's metadata, so it must not contain credentials. Default: the built-in catalog. */
  readonly externalCatalog?: { readonly url: string; readonly client: RestCatalogClient } | undefined
  readonly metrics?: Metrics | undefined
  /** Overrides for tests and the simulation. */
  readonly limits?: Partial<WriterLimits>
  readonly maintenanceLimits?: Partial<MaintenanceLimits>
}

export interface WriterLimits {
  /** After a writer dies, another takes over its tables this much later. */
  readonly leaseMs: number
  /**
   * The interval between renewals of the warehouse lease, which keeps a clone of the cluster (one that was started from
   * copies of its disks) from changing the tables.
   */
  readonly warehouseLeaseMs: number
  /** The interval between two looks at the cluster's topics and tables. */
  readonly discoveryMs: number
  /** The number of tables that are written at a time. Each holds one chunk in memory. */
  readonly roundsMax: number
  /** The size of the batches that are fetched for one conversion. */
  readonly chunkBytes: number
  /** Rows in no order need a file for each of their days, so this exceeds the days of any real backfill. */
  readonly filesPerCommitMax: number
  /** The rows of a conversion with more days than this are collected, and split by day before the commit. */
  readonly scatteredAbove: number
  /** A round commits when it has collected this many bytes of such rows. */
  readonly scatteredBytesMax: number
  /** The most snapshots in memory, over all tables. A table with more than its share is loaded again for each round. */
  readonly cachedSnapshotsMax: number
  /**
   * A round with a backlog commits after this long, or after the topic's `chronik.iceberg.commit.ms` if that is
   * shorter.
   */
  readonly roundMsMax: number
  /** The same limit while other tables wait for their turn. */
  readonly contendedRoundMsMax: number
  /** A round goes on without the partitions that have made no progress for this long. */
  readonly stallMs: number
  /** The longest wait before a failed round is repeated. */
  readonly retryMsMax: number
  /** A possibly transient failure is reported once it has lasted this long. It is longer than an election takes. */
  readonly reportAfterMs: number
  /** A partition that has stood still for this long, as at an open transaction, is reported. */
  readonly standstillMs: number
  /** The interval of maintenance on a table that gets no commits. */
  readonly maintenanceMs: number
  /** How long a stopping writer waits for the commits that are under way. */
  readonly stopMs: number
}

export const WRITER_LIMITS: WriterLimits = {
  leaseMs: 15_000,
  warehouseLeaseMs: 60_000,
  discoveryMs: 2_000,
  roundsMax: 4,
  chunkBytes: CONVERT_BYTES_TARGET,
  filesPerCommitMax: 20_000,
  scatteredAbove: 4,
  scatteredBytesMax: 128 * 1024 * 1024,
  cachedSnapshotsMax: 20_000,
  roundMsMax: 60_000,
  contendedRoundMsMax: 5_000,
  stallMs: 5_000,
  retryMsMax: 30_000,
  reportAfterMs: 10_000,
  standstillMs: 120_000,
  maintenanceMs: 60_000,
  stopMs: 10_000,
}

/** `blocked`: the writer keeps trying. `stopped`: the table needs an operator. */
export const WRITER_TABLE_STATES = ['running', 'blocked', 'stopped'] as const

export interface WriterTableProgress {
  readonly topic: string
  readonly state: (typeof WRITER_TABLE_STATES)[number]
  readonly problem: string | undefined
}

/** Counted since the writer started. */
export class WriterCounts {
  records = 0
  /** The size of the data files that were committed, without those of merges. */
  bytes = 0
  commits = 0
  failures = 0
  mergedFiles = 0
  deletedObjects = 0
}

export interface WriterProgress extends Readonly<WriterCounts> {
  /** The tables that this writer holds, and those that the cluster refuses it. */
  readonly tables: readonly WriterTableProgress[]
}
