// Parses server-sent events from chunks of text. The browser's EventSource is not used because it can't send a token.

export interface StreamEvent {
  readonly event: string
  readonly data: string
  readonly id?: string
}

/** `push` returns the complete events and buffers the incomplete remainder. */
export class EventStreamParser {
  #rest = ''

  push(text: string): StreamEvent[] {
    const blocks = (this.#rest + text).split('\n\n')
    this.#rest = blocks.pop() ?? ''
    return blocks.flatMap((block) => {
      const lines = block.split('\n')
      const valuesOf = (field: string): string[] =>
        lines
          .filter((line) => line.startsWith(`${field}:`))
          .map((line) => line.slice(field.length + 1).replace(/^ /, ''))
      const data = valuesOf('data')
      const [id] = valuesOf('id')
      return data.length === 0
        ? []
        : [{ event: valuesOf('event')[0] ?? 'message', data: data.join('\n'), ...(id && { id }) }]
    })
  }
}
