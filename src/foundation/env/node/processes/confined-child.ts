// The entry point of a confined process: one that runs a client's work, such as a SQL query, under memory and CPU
// limits. It frames messages on the pipe to its parent with blocking reads and writes, and runs the program.

import { readSync, writeSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import type { ConfinedProgram, ParentPipe } from '../../confined-process.ts'
import { CONFINED_HEADER_BYTES, CONFINED_PIPE_FD, encodeConfinedFrame } from './confined-frame.ts'

const PARENT_CHECK_MS = 500

await runConfinedChild(process.argv[2]!, process.argv[3])

/** The child has a compile cache only if its parent has one, and shares its directory. */
async function runConfinedChild(programUrl: string, cacheDirectory: string | undefined): Promise<void> {
  if (cacheDirectory !== undefined) enableCompileCache(cacheDirectory)
  // The shell that set the limits has added variables of its own.
  for (const name of Object.keys(process.env)) Reflect.deleteProperty(process.env, name)
  // A program that is not using the pipe would not notice that the parent is gone.
  const parent = process.ppid
  setInterval(() => process.ppid === parent || exitAtOnce(), PARENT_CHECK_MS).unref()
  const program = (await import(programUrl)) as ConfinedProgram<unknown, unknown>
  const pipe: ParentPipe<unknown, unknown> = {
    send(body) {
      const frame = encodeConfinedFrame(body, 0)
      transfer(frame, (at) => writeSync(CONFINED_PIPE_FD, frame, at))
    },
    receive(space) {
      const header = read(CONFINED_HEADER_BYTES)
      const body: unknown = JSON.parse(read(header.readUInt32BE(0)).toString())
      return { body, bytes: read(header.readUInt32BE(4), space) }
    },
  }
  await program.runConfined(pipe)
  exitAtOnce()
}

function read(length: number, space?: Uint8Array): Buffer {
  const fits = space !== undefined && length <= space.length
  const bytes = fits ? Buffer.from(space.buffer, space.byteOffset, length) : Buffer.allocUnsafe(length)
  transfer(bytes, (at) => readSync(CONFINED_PIPE_FD, bytes, at, length - at, null))
  return bytes
}

function transfer(bytes: Uint8Array, step: (at: number) => number): void {
  for (let at = 0; at < bytes.length;) {
    try {
      const count = step(at)
      if (count === 0) exitAtOnce()
      at += count
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException
      if (code === 'EPIPE' || code === 'ECONNRESET') exitAtOnce()
      if (code !== 'EINTR') throw error
    }
  }
}

/** `process.exit` would wait for native threads, which may be waiting for this one. */
function exitAtOnce(): void {
  process.kill(process.pid, 'SIGKILL')
}
