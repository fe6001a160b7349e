// The peer of the HTTP posts: the least that a Node server must do to store them durably. It appends the bodies that arrived during
// the last fsync in one write, and responds after the next. Its argument is the file, and it prints its port.

import { open } from 'node:fs/promises'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

const file = await open(process.argv[2]!, 'a')
let waiting: { readonly value: Buffer; readonly response: ServerResponse }[] = []
let isCommitting = false
let nextOffset = 0

async function commit(): Promise<void> {
  isCommitting = true
  while (waiting.length > 0) {
    const group = waiting
    waiting = []
    await file.writev(group.map(({ value }) => value))
    await file.datasync()
    for (const { response } of group) {
      response.statusCode = 201
      response.setHeader('content-type', 'application/json').end(JSON.stringify({ offset: nextOffset++ }))
    }
  }
  isCommitting = false
}

const server = createServer((request, response) => {
  const chunks: Buffer[] = []
  request.on('data', (chunk: Buffer) => chunks.push(chunk))
  request.on('end', () => {
    const body = Buffer.concat(chunks)
    const isWrapped = request.url!.endsWith('/records')
    waiting.push({
      value: isWrapped ? Buffer.from((JSON.parse(body.toString()) as { value: string }).value) : body,
      response,
    })
    if (!isCommitting) void commit()
  })
})
server.listen(0, '127.0.0.1', () => console.log(`port ${(server.address() as AddressInfo).port}`))
