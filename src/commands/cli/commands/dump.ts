// `chronik dump`: prints a node's data files in readable form. It only reads, so it is safe while the node runs,
// although the output may then lag slightly behind the node. The checkpoint is the saved state from which a restart
// replays the journal.

import { Command } from 'commander'
import { METADATA_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import { isSecretRecord } from '#kafka/controller/metadata/metadata-records.ts'
import { DiskError, type Disk } from '#foundation/env/disk.ts'
import { NodeDisk } from '#foundation/env/node/disk/node-disk.ts'
import {
  baseOffsetAt,
  batchPositionsIn,
  isControlAt,
  isTransactionalAt,
  maxTimestampAt,
  producerIdAt,
} from '#foundation/records/batch-header.ts'
import { markerAt } from '#foundation/records/markers.ts'
import { BadBatchError, recordsOf } from '#foundation/records/read.ts'
import { FormatError } from '#log/storage/byte-io.ts'
import {
  dumpAbortedIndex,
  dumpCheckpoint,
  dumpJournalFile,
  dumpOffsetIndex,
  dumpSegment,
  dumpTimeIndex,
} from '#log/storage/dump.ts'
import { readWholeFile } from '#log/storage/files.ts'
import type { CliOutputStream } from '#commands/cli-common/cli-context.ts'
import { Failure } from '#foundation/base/failure.ts'
import { realCliContext } from '../real-cli-context.ts'
import { OutputLines } from '../consume/output-lines.ts'
import { jsonFromRecord } from '../record-text.ts'

/** The command's I/O dependencies, which tests replace. */
export interface DumpCliContext {
  readonly disk: Disk
  readonly workingDirectory: string
  readonly output: CliOutputStream
}

/** Output is written in chunks of this size, for speed. */
const CHUNK_CHARACTERS = 64 * 1024

const helpEnd = `
PATH is a segment (.log), its index (.index, .timeindex, .txnindex), a journal file (.journal), a checkpoint, a partition directory,
the journal directory, or a data directory (its checkpoint and journal). It may belong to a running node.

Examples:
  chronik dump data/logs/orders-0.2
  chronik dump --records data/logs/orders-0.2/00000000000000000000.log
  chronik dump data/journal`

export function command(): Command {
  const { output } = realCliContext()
  return dumpCommand({ disk: new NodeDisk(), workingDirectory: process.cwd(), output })
}

export function dumpCommand(context: DumpCliContext): Command {
  return new Command('dump')
    .description("Prints the contents of a node's data files in readable form.")
    .argument('<path>', 'file or directory')
    .option(
      '--records',
      'for a segment: print each record and transaction marker as a JSON line, instead of listing the batches',
    )
    .addHelpText('after', helpEnd)
    .allowExcessArguments(false)
    .action((path: string, options: { readonly records?: boolean }) =>
      dump(path.startsWith('/') ? path : `${context.workingDirectory}/${path}`, {
        ...context,
        records: options.records === true,
      }),
    )
}

type Job = DumpCliContext & { readonly records: boolean }

async function dump(path: string, job: Job): Promise<void> {
  const files = await filesAt(path.replace(/\/+$/, ''), job.disk)
  for (const file of files) {
    if (job.output.isClosed) return
    if (files.length > 1) await job.output.write(`${file}\n`)
    const bytes = await readWhole(file, job.disk)
    await writeLines(linesOf(file, bytes, job.records), job.output).catch((error: unknown) => {
      if (!(error instanceof FormatError)) throw error
      throw new Failure(`${file}: ${error.message}`, { cause: error })
    })
  }
}

/** Returns the file itself, or the supported files in a directory. */
async function filesAt(path: string, disk: Disk): Promise<string[]> {
  const found = await disk.stat(path)
  if (found === undefined) throw new Failure(`${path} does not exist`)
  if (found.kind === 'file') return [path]
  const entries = await disk.list(path)
  const files = entries
    .filter(({ kind, name }) => kind === 'file' && kindOf(name) !== undefined)
    .map(({ name }) => `${path}/${name}`)
  const journal = entries.some(({ kind, name }) => kind === 'directory' && name === 'journal')
  if (journal) files.push(...(await filesAt(`${path}/journal`, disk)))
  if (files.length > 0) return files
  throw new Failure(
    `${path} holds no segment, journal file or checkpoint; a partition's newest records may be only in the journal, ` +
      'which a dump of the data directory shows; see chronik dump --help for the supported files',
  )
}

type FileKind = 'segment' | 'index' | 'timeindex' | 'txnindex' | 'journal' | 'checkpoint'

function kindOf(name: string): FileKind | undefined {
  if (name === 'checkpoint') return 'checkpoint'
  const ending = /\.(log|index|timeindex|txnindex|journal)$/.exec(name)?.[1]
  return ending === 'log' ? 'segment' : (ending as FileKind | undefined)
}

function linesOf(path: string, bytes: Uint8Array, records: boolean): Iterable<string> {
  const name = path.slice(path.lastIndexOf('/') + 1)
  const baseOffset = Number.parseInt(name, 10) || 0
  const kind = kindOf(name)
  switch (kind) {
    case 'segment':
      return records ? recordLines(path, bytes) : dumpSegment(bytes)
    case 'index':
      return dumpOffsetIndex(bytes, baseOffset)
    case 'timeindex':
      return dumpTimeIndex(bytes, baseOffset)
    case 'txnindex':
      return dumpAbortedIndex(bytes)
    case 'journal':
      return dumpJournalFile(bytes)
    case 'checkpoint':
      return dumpCheckpoint(bytes)
    case undefined:
      throw new Failure(`${path}: unrecognized file name; see chronik dump --help for the supported files`)
  }
}

/** Printed in place of users' credentials. */
const HIDDEN = new TextEncoder().encode('hidden')

function* recordLines(path: string, bytes: Uint8Array): Generator<string> {
  const [, topic = '', partition = '0'] = /([^/]+)-(\d+)\.\d+\/[^/]+$/.exec(path) ?? []
  try {
    for (const at of batchPositionsIn(bytes)) {
      const marker = markerAt(bytes, at)
      if (marker !== undefined) {
        const { committed, ...ids } = marker
        const place = { topic, partition: Number(partition), offset: baseOffsetAt(bytes, at) }
        const timestamp = maxTimestampAt(bytes, at)
        yield JSON.stringify({ ...place, timestamp, marker: committed ? 'commit' : 'abort', ...ids })
      }
      if (isControlAt(bytes, at)) continue
      for (const record of recordsOf(bytes, at)) {
        const scratch = new OutputLines()
        // If the path names no topic (the file was copied elsewhere), the file may be a metadata segment, so hide
        // credentials there too.
        const isMetadata = topic === METADATA_TOPIC || topic === ''
        const isHidden = isMetadata && isSecretRecord(record.value)
        const value = isHidden ? HIDDEN : record.value
        const line = jsonFromRecord({ ...record, value, topic, partition: Number(partition) }, scratch)
        // The next marker with this id says whether the record was committed.
        yield isTransactionalAt(bytes, at) ? `${line.slice(0, -1)},"producerId":${producerIdAt(bytes, at)}}` : line
      }
    }
  } catch (error) {
    if (!(error instanceof BadBatchError)) throw error
    throw new Failure(`${path}: ${error.message}; omit --records to see how much of the file is intact`)
  }
}

async function readWhole(path: string, disk: Disk): Promise<Uint8Array> {
  try {
    return await readWholeFile(disk, path)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new Failure(`can't read ${path}: ${error.message}`, { cause: error })
  }
}

async function writeLines(lines: Iterable<string>, output: CliOutputStream): Promise<void> {
  let chunk = ''
  for (const line of lines) {
    chunk += `${line}\n`
    if (chunk.length < CHUNK_CHARACTERS) continue
    await output.write(chunk)
    if (output.isClosed) return
    chunk = ''
  }
  await output.write(chunk)
}
