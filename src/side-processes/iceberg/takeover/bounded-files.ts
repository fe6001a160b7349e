// Lists an Iceberg table's live data files with the bounds of their Kafka partitions and offsets. A takeover compares
// rows with the log, and skips most of a large table by these bounds.

import type { DataFileRef } from '../table/data-file.ts'
import { isLiveEntry, MANIFEST_DATA_CONTENT } from '../table/manifests/manifest-schemas.ts'
import type { IcebergTable } from '../table/table.ts'

/** The bounds are inclusive, and infinite if the manifest has none. */
export interface BoundedFile extends DataFileRef {
  readonly manifestUrl: string
  /** False if another engine wrote its manifest. */
  readonly isOwn: boolean
  readonly partitionMin: number
  readonly partitionMax: number
  readonly offsetMax: number
}

type Bounds = readonly { readonly key: number; readonly value: Uint8Array }[] | null | undefined

export async function boundedFilesOf(table: IcebergTable): Promise<BoundedFile[]> {
  const { manifestStore, schema } = table
  const boundOf = (bounds: Bounds, column: string): number | undefined => {
    const id = schema.fields.find(({ name }) => name === column)?.id
    const bytes = Buffer.from(bounds?.find(({ key }) => key === id)?.value ?? [])
    return bytes.length === 8 ? Number(bytes.readBigInt64LE()) : bytes.length === 4 ? bytes.readInt32LE() : undefined
  }
  const files: BoundedFile[] = []
  for (const manifest of await table.manifests()) {
    if (manifest.content !== MANIFEST_DATA_CONTENT) continue
    const { manifest_path: manifestUrl } = manifest
    for (const entry of (await manifestStore.readEntries(manifest)).filter(isLiveEntry)) {
      const { lower_bounds: lower, upper_bounds: upper } = entry.data_file
      files.push({
        ...manifestStore.fileOf(entry),
        manifestUrl,
        isOwn: manifestStore.ownNameOf(manifestUrl) !== undefined,
        partitionMin: boundOf(lower, '_kafka_partition') ?? -Infinity,
        partitionMax: boundOf(upper, '_kafka_partition') ?? Infinity,
        offsetMax: boundOf(upper, '_kafka_offset') ?? Infinity,
      })
    }
  }
  return files
}
