// Test support: reads a tail's bytes as EventSource does.

import type { RecordGap } from '../api/record-gaps.ts'
import type { RecordJson } from '../api/record-json.ts'

export type TailEvent = { readonly id: string | undefined } & (
  | { readonly type: 'message'; readonly data: RecordJson & { readonly records?: readonly RecordJson[] } }
  | { readonly type: 'gaps'; readonly data: { readonly gaps: readonly RecordGap[] } }
  | { readonly type: 'ready'; readonly data: { readonly partitions: number } }
  | { readonly type: 'problem'; readonly data: { readonly code: string; readonly message: string } }
  | { readonly type: 'position'; readonly data: object }
  /** A heartbeat, for which EventSource has no event. */
  | { readonly type: 'none'; readonly data: undefined }
)

export class TailEventParser {
  readonly #decoder = new TextDecoder()
  #rest = ''

  push(bytes: Uint8Array): TailEvent[] {
    const blocks = (this.#rest + this.#decoder.decode(bytes, { stream: true })).split(/\n\n|(?<=^:)\n/m)
    this.#rest = blocks.pop()!
    return blocks.map((block) => {
      const lines = block.split(/\r\n|\r|\n/)
      const field = (name: string) => lines.findLast((line) => line.startsWith(`${name}: `))?.slice(name.length + 2)
      const json = field('data')
      const type = json === undefined ? 'none' : (field('event') ?? 'message')
      return {
        type,
        id: field('id'),
        data: json === undefined ? undefined : (JSON.parse(json) as unknown),
      } as TailEvent
    })
  }
}
