// A durable writer without a broker. It shows what the disk and the machine allow a light producer in the same round.

import { constants } from 'node:fs'
import { type FileHandle, open } from 'node:fs/promises'
import path from 'node:path'
import { type Load, Timings } from './load.ts'

const WRITE = Buffer.alloc(300, 'x')

/** Overwrites the same bytes durably on the load's schedule, one write at a time. Latency runs from when each was due. */
export async function startBareWriter(load: Load, directory: string, perSecond: number): Promise<Timings> {
  const file: FileHandle = await open(
    path.join(directory, 'bare-writer'),
    constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC,
  )
  await file.write(WRITE, 0, WRITE.length, 0)
  const latencies = new Timings()
  const waiting: number[] = []
  let isWriting = false
  // As in a group commit, one write serves all that fell due during the last.
  const writeWaiting = async (): Promise<void> => {
    isWriting = true
    while (waiting.length > 0) {
      const served = waiting.splice(0)
      await file.write(WRITE, 0, WRITE.length, 0)
      for (const dueMs of served) latencies.add(dueMs)
      load.outstanding -= served.length
    }
    isWriting = false
  }
  load.onClose(() => void file.close().catch(load.fail))
  load.schedule(perSecond, (dueMs) => {
    load.outstanding++
    waiting.push(dueMs)
    if (!isWriting) writeWaiting().catch(load.fail)
  })
  return latencies
}
