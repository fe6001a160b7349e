// Prints the records that a group then commits or accepts. A pipe takes bytes that its reader never processes, and only a
// later write shows that the reader has gone.

import { Failure } from '#foundation/base/failure.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { OutputLines } from './output-lines.ts'

/** Long enough for `head`, or a script that fails on its input, to exit. */
const READER_EXIT_MS = 100
/** A larger write outlasts the buffers of the pipe and of its reader, so it fails if the reader quits early. */
const BUFFERED_BYTES_MAX = 256 * 1024

/** The records may be finished if the output is still open afterwards. */
export async function printForGroup(context: CliContext, { bytes, lastRecordAt: lastAt }: OutputLines): Promise<void> {
  const { output, env } = context
  if (lastAt === 0 || bytes.length > BUFFERED_BYTES_MAX || context.isOutputPiped?.() !== true)
    return output.write(bytes)
  await output.write(bytes.subarray(0, lastAt))
  await sleepFor(env.timers, READER_EXIT_MS)
  await output.write(bytes.subarray(lastAt))
}

export function failIfReaderHasGone({ output }: CliContext, groupId: string): void {
  if (!output.isClosed) return
  throw new Failure(
    `the output was closed, so group ${groupId} gets the last records again; to read only a few, use --max`,
  )
}
