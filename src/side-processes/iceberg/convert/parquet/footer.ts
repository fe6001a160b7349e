// The footer of a Parquet file, with the field ids of the format's `parquet.thrift`.

import type { DiskFile } from '#foundation/env/disk.ts'
import { encodeThrift, ThriftReader, type ThriftStruct } from './thrift.ts'

export const FILE = { schema: 2, rowGroups: 4 } as const
export const ELEMENT = {
  length: 2,
  name: 4,
  children: 5,
  convertedType: 6,
  scale: 7,
  precision: 8,
  fieldId: 9,
  logicalType: 10,
} as const
export const ROW_GROUP = { columns: 1, bytes: 2, offset: 5, compressedBytes: 6 } as const
export const CHUNK = { offset: 2, metadata: 3, offsetIndex: 4, columnIndex: 6 } as const
export const COLUMN = {
  codec: 4,
  bytes: 6,
  compressedBytes: 7,
  dataPageOffset: 9,
  dictionaryPageOffset: 11,
  statistics: 12,
  bloomFilterOffset: 14,
} as const

export const MAGIC = Buffer.from('PAR1')
/** The footer's length and the magic. */
const TAIL_BYTES = 8

export interface Footer {
  readonly position: number
  readonly metadata: ThriftStruct
}

export async function readExactly(file: DiskFile, position: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length)
  if (position >= 0 && (await file.read(bytes, position)) === length) return bytes
  throw new Error('A Parquet file is shorter than its metadata states.')
}

export async function readFooter(file: DiskFile): Promise<Footer> {
  const end = (await file.size()) - TAIL_BYTES
  const tail = await readExactly(file, end, TAIL_BYTES)
  const length = tail.readUInt32LE(0)
  if (!tail.subarray(4).equals(MAGIC) || length > end)
    throw new Error('A data file lacks the footer of a Parquet file.')
  return { position: end - length, metadata: new ThriftReader(await readExactly(file, end - length, length)).struct() }
}

export async function writeFooter(file: DiskFile, { position, metadata }: Footer): Promise<void> {
  const bytes = encodeThrift(metadata)
  const length = Buffer.alloc(4)
  length.writeUInt32LE(bytes.length)
  await file.write([bytes, length, MAGIC], position)
  await file.truncate(position + bytes.length + TAIL_BYTES)
}
