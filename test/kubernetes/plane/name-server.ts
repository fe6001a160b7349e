// The cluster's DNS server. It never forwards queries, and responds with NXDOMAIN for names outside the cluster.

import { createSocket, type Socket as UdpSocket } from 'node:dgram'
import { createServer, type Server, type Socket } from 'node:net'
import { dnsResponseCodes, parseDnsQuestion, DNS_TYPE_A, encodeDnsResponse, type DnsQuestion } from './dns-message.ts'

export interface DnsZone {
  owns(name: string): boolean
  find(name: string): readonly string[] | undefined
}

export interface NameServerOptions {
  readonly names: DnsZone
  readonly zone: string
  readonly ttlSeconds: number
  readonly address: string
  readonly port: number
}

export class NameServer {
  /** While true, the server drops all queries, which simulates packet loss. */
  silent = false
  readonly #options: NameServerOptions
  readonly #udp: UdpSocket = createSocket('udp4')
  readonly #tcp: Server = createServer((socket) => this.#converse(socket))
  readonly #connections = new Set<Socket>()
  #answers = 0

  constructor(options: NameServerOptions) {
    this.#options = options
  }

  async start(): Promise<void> {
    const { address, port } = this.#options
    await new Promise<void>((resolve, reject) => {
      this.#tcp.once('error', reject)
      this.#tcp.listen(port, address, resolve)
    })
    this.#udp.on('message', (message, from) => {
      const answer = this.answer(message, 'udp')
      if (answer !== undefined) this.#udp.send(answer, from.port, from.address)
    })
    await new Promise<void>((resolve, reject) => {
      this.#udp.once('error', reject)
      this.#udp.bind(port, address, resolve)
    })
    this.#udp.on('error', () => {}) // ignore errors from replying to a deleted pod
  }

  async stop(): Promise<void> {
    for (const socket of this.#connections) socket.destroy()
    await Promise.all([
      new Promise<void>((resolve) => this.#udp.close(resolve)),
      new Promise((resolve) => this.#tcp.close(resolve)),
    ])
  }

  answer(message: Buffer, transport: 'udp' | 'tcp'): Buffer | undefined {
    if (this.silent) return undefined
    const question = parseDnsQuestion(message)
    return question === undefined ? undefined : encodeDnsResponse(question, this.#replyTo(question), transport)
  }

  #replyTo({ name, type }: DnsQuestion): Parameters<typeof encodeDnsResponse>[1] {
    const { names, zone, ttlSeconds } = this.#options
    const found = names.find(name)
    return {
      code: found === undefined ? dnsResponseCodes.noSuchName : dnsResponseCodes.found,
      addresses: found === undefined || type !== DNS_TYPE_A ? [] : this.#inTurn(found),
      ttlSeconds,
      zone: names.owns(name) ? zone : undefined,
    }
  }

  /** Rotates the addresses with each response, because clients use the first one. */
  #inTurn(addresses: readonly string[]): readonly string[] {
    const first = this.#answers++ % Math.max(1, addresses.length)
    return [...addresses.slice(first), ...addresses.slice(0, first)]
  }

  /** Serves a TCP connection, on which each message has a two-byte length prefix. */
  #converse(socket: Socket): void {
    this.#connections.add(socket)
    let rest: Buffer = Buffer.alloc(0)
    socket.on('error', () => socket.destroy())
    socket.on('close', () => this.#connections.delete(socket))
    socket.on('data', (chunk: Buffer) => {
      rest = Buffer.concat([rest, chunk])
      while (rest.length >= 2 && rest.length >= 2 + rest.readUInt16BE(0)) {
        const end = 2 + rest.readUInt16BE(0)
        const answer = this.answer(rest.subarray(2, end), 'tcp')
        rest = rest.subarray(end)
        if (answer === undefined) continue
        const length = Buffer.alloc(2)
        length.writeUInt16BE(answer.length)
        socket.write(Buffer.concat([length, answer]))
      }
    })
  }
}
