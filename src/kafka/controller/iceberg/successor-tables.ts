// Creates the metadata records of new Iceberg tables. If a topic was restored from a backup or promoted (made writable)
// from a cluster link, its origin (the topic that it was copied from) may already have a table. The new record names
// the origin, so that an operator can choose to continue that table (decision 0110).

import { warehouseUrlOf } from '#foundation/base/config/topic/iceberg-configs.ts'
import { icebergFolderOf, type IcebergTableRecord } from '#foundation/base/features/iceberg-table.ts'
import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import { ZERO_UUID } from '#foundation/protocol/schema.ts'
import type { CommandContext } from '../commands.ts'
import type { TopicImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import type { MetadataState } from '../metadata/metadata-state.ts'
import { isReadyForIceberg } from './iceberg-rules.ts'

type Context = Pick<CommandContext, 'broker' | 'newId' | 'nowMs'>

/**
 * Returns the record of a table that has no writer and no commit yet. The controller chooses the location, so that a
 * writer cannot point the catalog at other objects.
 */
export function newTableRecord(
  { clusterId }: MetadataState,
  { id: topicId, name: topic }: TopicImage,
  { warehouse, originId }: { readonly warehouse: string; readonly originId: string | undefined },
  { newId, nowMs }: Context,
): IcebergTableRecord {
  const tableId = newId()
  const folder = icebergFolderOf({ clusterId, topic, tableId, originId })
  const unused = { catalog: null, generation: 0, writerId: null, metadata: null, committedAtMs: -1 }
  return { ...unused, tableId, topicId, topic, warehouse, folder, createdAtMs: Math.floor(nowMs) }
}

/** The source of a promoted topic, unless an operator has dropped a table of this name, and so asked for a new one. */
export function promotedOriginOf(state: MetadataState, { id, name }: TopicImage): string | undefined {
  const link = state.links.get(id)
  if (link?.phase !== LinkPhase.promoted || link.sourceTopicId === ZERO_UUID) return undefined
  return state.icebergRetiredNames.includes(name) ? undefined : link.sourceTopicId
}

/**
 * Creates a topic's table record if this config change ends its restore. That can't wait, because the topic's configs
 * name its origin only during the restore. `chronik.restored.from` begins with the origin's topic id, and
 * `chronik.restoring` is set until the topic's restore ends.
 */
export function restoredTableRecords(
  state: MetadataState,
  topic: TopicImage,
  changes: ReadonlyMap<string, string | null>,
  context: Context,
): MetadataRecord[] {
  const originId = /^[\w-]{22}(?= |$)/.exec(topic.configs.get('chronik.restored.from') ?? '')?.[0]
  const warehouse = warehouseUrlOf(context.broker['chronik.iceberg.warehouse'])
  if (originId === undefined || warehouse === undefined || !topic.configs.has('chronik.restoring')) return []
  const configs = new Map([...new Map([...topic.configs, ...changes])].filter((entry) => entry[1] !== null))
  if (!isReadyForIceberg({ configs: configs as Map<string, string> }) || state.icebergTables.has(topic.id)) return []
  return [{ type: 'icebergTable', ...newTableRecord(state, topic, { warehouse, originId }, context), offsets: [] }]
}
