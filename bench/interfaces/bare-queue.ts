// The peer of the HTTP queues: the least that a Node server must do to hand out jobs and store their acknowledgements durably. It has
// no locks or redelivery. Its arguments are a file with a job on each line and its journal, and it prints its port.

import { readFileSync } from 'node:fs'
import { open } from 'node:fs/promises'
import { createServer, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'

const jobs = readFileSync(process.argv[2]!, 'utf8').trimEnd().split('\n')
const journal = await open(process.argv[3]!, 'a')
const nextJobOfGroup = new Map<string, number>()
let waiting: { readonly receipts: readonly string[]; readonly response: ServerResponse }[] = []
let isCommitting = false

const respond = (response: ServerResponse, body: object): void =>
  void response.setHeader('content-type', 'application/json').end(JSON.stringify(body))

async function commit(): Promise<void> {
  isCommitting = true
  while (waiting.length > 0) {
    const group = waiting
    waiting = []
    await journal.write(`${group.flatMap(({ receipts }) => receipts).join()}\n`)
    await journal.datasync()
    for (const { receipts, response } of group)
      respond(response, { results: receipts.map((receipt) => ({ receipt, status: 'done' })) })
  }
  isCommitting = false
}

function receive(group: string, limit: number, response: ServerResponse): void {
  const first = nextJobOfGroup.get(group) ?? 0
  nextJobOfGroup.set(group, first + limit)
  const records = jobs.slice(first, first + limit).map((text, i) => ({ receipt: String(first + i), value: { text } }))
  // No job will arrive, so an idle worker waits until it disconnects.
  if (records.length > 0) respond(response, { records })
}

const server = createServer((request, response) => {
  const chunks: Buffer[] = []
  request.on('data', (chunk: Buffer) => chunks.push(chunk))
  request.on('end', () => {
    const body = JSON.parse(Buffer.concat(chunks).toString()) as { limit: number } | { accept: string[] }
    if ('limit' in body) return receive(request.url!, body.limit, response)
    waiting.push({ receipts: body.accept, response })
    if (!isCommitting) void commit()
  })
})
server.listen(0, '127.0.0.1', () => console.log(`port ${(server.address() as AddressInfo).port}`))
