// A learner of a tiered partition skips what the bucket has (KIP-1023). Its log begins at the end of the committed manifest, but only
// after its own node has verified the skipped objects, which is the proof that a replica needs to delete local segments (law R10).
// If the node can't read them, the learner copies the leader's whole local log.

import { asOffset, type LogId, type NodeId, type Offset } from '../../base/brand.ts'
import { CallError, type Rpc } from '../../peers/rpc.ts'
import { CallMethod } from '../../peers/methods.ts'
import { Reader } from '../../protocol/reader.ts'
import { Writer } from '../../protocol/writer.ts'
import type { SegmentRange } from '../../storage/store.ts'
import { readGroupId } from '../group/group-id.ts'

/** The learner reads a part of each object. */
const TIMEOUT_MS = 60_000
const NOT_OPEN = -1

export interface RemoteStartsOptions {
  readonly calls: Pick<Rpc, 'call' | 'handle'>
  /** How far this node can read the range from the bucket. Undefined: its replica is not open yet. */
  readonly verify: (log: LogId, range: SegmentRange) => Promise<Offset> | undefined
}

export class RemoteStarts {
  readonly #calls: RemoteStartsOptions['calls']

  constructor({ calls, verify }: RemoteStartsOptions) {
    this.#calls = calls
    calls.handle(CallMethod.VERIFY_REMOTE, async (_, body) => {
      const reader = new Reader(body)
      const log = readGroupId(reader)
      const range = { from: asOffset(reader.int64()), to: asOffset(reader.int64()) }
      const writer = new Writer(8)
      writer.int64((await verify(log, range)) ?? NOT_OPEN)
      return Buffer.concat(writer.finish())
    })
  }

  /** Where the learner's log may begin, within the range. Undefined: ask again later. */
  async ask(learner: NodeId, log: LogId, { from, to }: SegmentRange): Promise<Offset | undefined> {
    const writer = new Writer(96)
    writer.string(log, false)
    writer.int64(from)
    writer.int64(to)
    const body = Buffer.concat(writer.finish())
    try {
      const response = await this.#calls.call(learner, CallMethod.VERIFY_REMOTE, body, TIMEOUT_MS)
      const verified = new Reader(response).int64()
      return verified === NOT_OPEN ? undefined : asOffset(Math.max(from, Math.min(verified, to)))
    } catch (error) {
      if (error instanceof CallError) return from
      throw error
    }
  }
}
