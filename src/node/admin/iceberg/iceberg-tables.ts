// The Iceberg tables as this node's metadata shows them, for the HTTP API, the catalog and the metrics. A table's state
// depends on its writer.

import { icebergModeOf, type IcebergMode, warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import {
  ICEBERG_DELETED_NAMESPACE,
  ICEBERG_NAMESPACE,
  type ICEBERG_STATES,
  type IcebergProblem,
  type IcebergTableState,
  isWriterLive,
  liveWriterIds,
} from '#foundation/base/features/iceberg-table.ts'
import { isReadyForIceberg } from '#kafka/controller/iceberg/iceberg-rules.ts'
import type { MetadataImage, TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Clock } from '#foundation/env/env.ts'
import { deletedTableNameOf } from '#side-processes/iceberg/table/deleted-name.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import type { IsAuthorized } from '../api/operation.ts'
import { noWriterProblem, reportedProblem, unclaimedProblem } from './status-texts.ts'

/** A table, or a topic that is to have one. */
export interface IcebergEntry {
  readonly topic: string
  readonly topicId: string
  readonly namespace: string
  readonly name: string
  readonly mode: IcebergMode
  /** Undefined if the topic was deleted. */
  readonly image: TopicImage | undefined
  /** Undefined until a writer has created it. */
  readonly table: IcebergTableState | undefined
}

export interface IcebergCondition {
  readonly state: (typeof ICEBERG_STATES)[number]
  readonly problem: Omit<IcebergProblem, 'isStopped'> | null
  /** The live writer that has the table. */
  readonly writer: string | null
}

type Metadata = Pick<MetadataView, 'image' | 'brokerConfigs'>

const RESTORING = {
  kind: 'restoring',
  message: 'the topic is being restored',
  remedy: 'wait until "chronik restore" has finished',
}
const NO_WAREHOUSE = {
  kind: 'no-warehouse',
  message: 'this node has no warehouse',
  remedy: 'set chronik.iceberg.warehouse on every node, and restart them',
}

export class IcebergTables {
  readonly #metadata: Metadata
  readonly #clock: Clock
  /** Cached, because finding them takes a pass over all topics. */
  #enabled: { readonly among: MetadataImage['topics']; readonly topics: readonly TopicImage[] } | undefined

  constructor(metadata: Metadata, clock: Clock) {
    this.#metadata = metadata
    this.#clock = clock
  }

  /** Where new tables are stored. */
  get warehouse(): string | undefined {
    return warehouseUrlOf(this.#metadata.brokerConfigs()['chronik.iceberg.warehouse'])
  }

  get writers(): string[] {
    return liveWriterIds(this.#metadata.image.icebergWriters, this.#clock.nowMs())
  }

  /** Unsorted. */
  entries(): IcebergEntry[] {
    const { topics, topicsById, icebergTables } = this.#metadata.image
    if (this.#enabled?.among !== topics) {
      const enabled = [...topics.values()].filter(({ configs }) => icebergModeOf(configs) !== 'off')
      this.#enabled = { among: topics, topics: enabled }
    }
    const pending = this.#enabled.topics.filter(({ id }) => !icebergTables.has(id))
    return [
      ...pending.map((image) => entryOfTopic(image, undefined)),
      ...Array.from(icebergTables.values(), (table) => {
        const image = topicsById.get(table.topicId)
        return image === undefined ? entryOfDeletedTopic(table) : entryOfTopic(image, table)
      }),
    ]
  }

  conditionOf({ image, mode, table }: IcebergEntry): IcebergCondition {
    if (image === undefined) return { state: 'topic-deleted', problem: null, writer: null }
    if (mode === 'off') return { state: 'off', problem: null, writer: null }
    const lease = this.#metadata.image.icebergWriters.get(table?.writerId ?? '')
    const writer = lease !== undefined && isWriterLive(lease, this.#clock.nowMs()) ? lease.writerId : null
    const problem = table === undefined ? null : reportedProblem(table, this.warehouse)
    if (table?.report.problem?.isStopped === true) return { state: 'stopped', problem, writer }
    if (writer !== null) return { state: problem === null ? 'running' : 'blocked', problem, writer }
    return { state: 'waiting', problem: this.#whyWaiting(image, table), writer }
  }

  #whyWaiting(image: TopicImage, table: IcebergTableState | undefined): IcebergCondition['problem'] {
    if (!isReadyForIceberg(image)) return RESTORING
    if (table === undefined && this.warehouse === undefined) return NO_WAREHOUSE
    return this.writers.length === 0 ? noWriterProblem(table) : unclaimedProblem(image.name, table)
  }
}

/**
 * Whether the caller may do `operation` to the table's topic. The table of a deleted topic needs Alter on the cluster
 * instead, because ACLs go by name, and a later topic of that name may belong to somebody else.
 */
export function mayAccessTable(may: IsAuthorized, operation: AclOperation, { image, topic }: IcebergEntry): boolean {
  return image === undefined
    ? may(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    : may(operation, AclResource.topic, topic)
}

function entryOfTopic(image: TopicImage, table: IcebergTableState | undefined): IcebergEntry {
  const { name, id: topicId, configs } = image
  return { topic: name, topicId, namespace: ICEBERG_NAMESPACE, name, mode: icebergModeOf(configs), image, table }
}

function entryOfDeletedTopic(table: IcebergTableState): IcebergEntry {
  const { topic, topicId } = table
  const name = deletedTableNameOf(table)
  return { topic, topicId, namespace: ICEBERG_DELETED_NAMESPACE, name, mode: 'off', image: undefined, table }
}
