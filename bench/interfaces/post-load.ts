// Sends prepared HTTP posts over raw sockets, because an HTTP client would cost more than the server that it measures.

import { once } from 'node:events'
import { connect } from 'node:net'

export interface PostLoad {
  readonly port: number
  readonly route: string
  readonly contentType: string
  readonly bodies: readonly Buffer[]
  /** Each has one post in flight. */
  readonly connections: number
}

/** Sends every body once. Throws unless each response has status 201. */
export async function postAll({ port, route, contentType, bodies, connections }: PostLoad): Promise<void> {
  const head = `POST /api/v1${route} HTTP/1.1\r\nhost: 127.0.0.1:${port}\r\ncontent-type: ${contentType}\r\ncontent-length: `
  let [sent, answered] = [0, 0]
  const runConnection = async (): Promise<void> => {
    const socket = connect({ host: '127.0.0.1', port, noDelay: true })
    const sendNext = (): void => {
      const body = bodies[sent++]
      if (body === undefined) socket.end()
      else socket.write(Buffer.concat([Buffer.from(`${head}${body.length}\r\n\r\n`), body]))
    }
    let response = ''
    socket.on('connect', sendNext).on('data', (bytes: Buffer) => {
      response += bytes.toString('latin1')
      if (!isWholeResponse(response)) return
      if (!response.startsWith('HTTP/1.1 201')) return void socket.destroy(new Error(response))
      response = ''
      answered++
      sendNext()
    })
    await once(socket, 'close')
  }
  await Promise.all(Array.from({ length: connections }, runConnection))
  if (answered !== bodies.length) throw new Error(`${answered} of ${bodies.length} posts got a response`)
}

function isWholeResponse(text: string): boolean {
  const headEnd = text.indexOf('\r\n\r\n')
  if (headEnd < 0) return false
  const length = /content-length: (\d+)/i.exec(text.slice(0, headEnd))?.[1]
  return length === undefined ? text.endsWith('\r\n0\r\n\r\n') : text.length >= headEnd + 4 + Number(length)
}
