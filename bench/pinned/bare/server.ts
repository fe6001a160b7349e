// The least that a durable broker must do: it checksums each request, appends it durably to its connection's file, and responds.
// It rolls and deletes files as retention does. `node server.ts MODE DIRECTORY COPIES SEGMENT_BYTES` prints its port.

import { constants } from 'node:fs'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { crc32c } from '#foundation/base/crc32c.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { encodeResponse } from '#foundation/protocol/requests.ts'

declare const WebAssembly: { readonly Memory: new (pages: { initial: number }) => { readonly buffer: ArrayBuffer } }

const [mode, directory, copies, segmentBytes] = process.argv.slice(2)
const isDirect = mode === 'bare-direct'
/** Overwrites the same files for ever, so their blocks are allocated and their pages cached. */
const isRecycling = mode === 'bare-recycled'
const FLAGS = constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC | (isDirect ? constants.O_DIRECT : 0)
const BLOCK_BYTES = 4096
/** A request's size, API key, version and correlation id. */
const HEAD_BYTES = 12
const RESPONSE = Buffer.concat(
  encodeResponse(produce, 13, 0, { responses: [{ partitionResponses: [{ index: 0, errorCode: 0, baseOffset: 0 }] }] }),
)

/** One copy of a partition. */
class Segments {
  readonly #name: string
  readonly #aligned = isDirect ? new Uint8Array(new WebAssembly.Memory({ initial: 16 }).buffer) : undefined
  #file: FileHandle | undefined
  #number = 0
  #position = 0

  constructor(name: string) {
    this.#name = name
  }

  async append(chunks: readonly Buffer[]): Promise<void> {
    if (this.#position >= Number(segmentBytes)) await this.roll()
    this.#file ??= await open(this.#path, FLAGS)
    const bytes = chunks.reduce((sum, { length }) => sum + length, 0)
    const aligned = this.#aligned
    if (aligned === undefined) await this.#file.writev(chunks, this.#position)
    else {
      const kept = this.#position % BLOCK_BYTES
      let to = kept
      for (const chunk of chunks) aligned.set(chunk, (to += chunk.length) - chunk.length)
      await this.#file.write(aligned, 0, Math.ceil(to / BLOCK_BYTES) * BLOCK_BYTES, this.#position - kept)
      aligned.copyWithin(0, to - (to % BLOCK_BYTES), to)
    }
    this.#position += bytes
  }

  async roll(): Promise<void> {
    await this.#file?.close()
    this.#file = undefined
    this.#position = 0
    if (isRecycling) return
    void rm(this.#path, { force: true })
    this.#number++
  }

  get #path(): string {
    return `${directory}/${this.#name}.${this.#number}`
  }
}

function serve(socket: Socket, partition: number): void {
  const replicas = Array.from({ length: Number(copies) }, (_, i) => new Segments(`${partition}-${i}`))
  const head = Buffer.alloc(HEAD_BYTES)
  const chunks: Buffer[] = []
  const responses: Buffer[] = []
  let received = 0
  let crc = 0
  let writing: Promise<void> | undefined
  const writeAll = async (): Promise<void> => {
    // As in a group commit, one write takes all requests that have arrived.
    await new Promise(setImmediate)
    while (responses.length > 0) {
      const [written, answered] = [chunks.splice(0), responses.splice(0)]
      await Promise.all(replicas.map((replica) => replica.append(written)))
      socket.write(Buffer.concat(answered))
    }
    writing = undefined
  }
  socket.setNoDelay().on('data', (chunk: Buffer) => {
    crc = crc32c(chunk, crc)
    chunks.push(chunk)
    for (let at = 0; at < chunk.length;) {
      if (received < HEAD_BYTES) chunk.copy(head, received, at)
      const wanted = received < HEAD_BYTES ? HEAD_BYTES : 4 + head.readUInt32BE(0)
      const taken = Math.min(wanted - received, chunk.length - at)
      at += taken
      received += taken
      if (received < wanted || wanted === HEAD_BYTES) continue
      const response = Buffer.from(RESPONSE)
      head.copy(response, 4, 8)
      responses.push(response)
      received = 0
    }
    writing ??= writeAll()
  })
  socket.on('close', () => {
    connections--
    void Promise.resolve(writing).then(() => Promise.all(replicas.map((replica) => replica.roll())))
  })
}

let connections = 0
const server = createServer((socket) => serve(socket, connections++))
server.listen(0, '127.0.0.1', () => console.log((server.address() as AddressInfo).port))
