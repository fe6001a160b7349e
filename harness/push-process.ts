// Runs `chronik push run` against a receiver on this machine.

import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { mkdirSync, writeFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import path from 'node:path'
import { CHRONIK } from './paths.ts'
import { Program } from './program.ts'

export type PushHandler = (request: IncomingMessage, body: string, response: ServerResponse) => void

export class PushReceiver implements Disposable {
  readonly secret = `whsec_${randomBytes(24).toString('base64')}`
  readonly #server: Server

  private constructor(handle: PushHandler) {
    this.#server = createServer((request, response) => {
      const chunks: Buffer[] = []
      request.on('data', (chunk: Buffer) => chunks.push(chunk))
      request.on('end', () => handle(request, Buffer.concat(chunks).toString(), response))
    })
  }

  static async start(handle: PushHandler): Promise<PushReceiver> {
    const receiver = new PushReceiver(handle)
    await once(receiver.#server.listen({ port: 0, host: '127.0.0.1', backlog: 4096 }), 'listening')
    return receiver
  }

  get origin(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  /** `endpoints` has each one's own settings. Its URL's path is its name. */
  startPusher(directory: string, bootstrap: string, endpoints: Readonly<Record<string, object>>): Program {
    const file = path.join(directory, 'push.yaml')
    const entries = Object.entries(endpoints).map(([name, settings]) => [
      name,
      { url: `${this.origin}/${name}`, secretFile: 'secret', from: 'beginning', ...settings },
    ])
    mkdirSync(directory, { recursive: true })
    writeFileSync(path.join(directory, 'secret'), this.secret, { mode: 0o600 })
    writeFileSync(
      file,
      JSON.stringify({ allow: [this.origin], allowSubnets: ['127.0.0.1/32'], endpoints: Object.fromEntries(entries) }),
    )
    return new Program(CHRONIK, ['push', 'run', '--file', file, '--bootstrap', bootstrap])
  }

  [Symbol.dispose](): void {
    this.#server.close().closeAllConnections()
  }
}
