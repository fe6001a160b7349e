// Makes one node look like many brokers: listens on a loopback port for each, forwards every connection to the node, and
// rewrites its Metadata responses so that the brokers lead the partitions in turn.

import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { FrameSplitter } from '#foundation/protocol/frames.ts'
import { decodeRequestHeader, peekCorrelationId } from '#foundation/protocol/headers.ts'
import { metadata } from '#foundation/protocol/messages/metadata.ts'
import { decodeResponse, encodeResponse } from '#foundation/protocol/requests.ts'

const HOST = '127.0.0.1'
const FRAME_BYTES_MAX = 100 * 2 ** 20

export async function fanOut(nodePort: number, count: number): Promise<{ bootstrap: string; close: () => void }> {
  const servers = Array.from({ length: count }, () => createServer((client) => forward(client)).listen(0, HOST))
  await Promise.all(servers.map((server) => once(server, 'listening')))
  const brokers = servers.map((server, i) => ({
    nodeId: i + 1,
    host: HOST,
    port: (server.address() as AddressInfo).port,
    rack: null,
  }))

  function rewritten(frame: Uint8Array, version: number): Uint8Array[] {
    const { correlationId, body } = decodeResponse(metadata, version, frame)
    const topics = body.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((partition) => {
        const leaderId = 1 + (partition.partitionIndex % count)
        return { ...partition, leaderId, replicaNodes: [leaderId], isrNodes: [leaderId] }
      }),
    }))
    return encodeResponse(metadata, version, correlationId, { ...body, brokers, topics })
  }

  function forward(client: Socket): void {
    const node = connect(nodePort, HOST)
    const metadataVersions = new Map<number, number>()
    const [requests, responses] = [0, 1].map(() => new FrameSplitter({ frameBytesMax: FRAME_BYTES_MAX }))
    client.on('data', (chunk: Buffer) => {
      for (const { header } of requests!.push(chunk).map((frame) => decodeRequestHeader(frame))) {
        if (header.apiKey === metadata.key) metadataVersions.set(header.correlationId, header.apiVersion)
      }
      node.write(chunk)
    })
    node.on('data', (chunk: Buffer) => {
      for (const frame of responses!.push(chunk)) {
        const version = metadataVersions.get(peekCorrelationId(frame))
        const size = Buffer.alloc(4)
        size.writeInt32BE(frame.length)
        client.write(Buffer.concat(version === undefined ? [size, frame] : rewritten(frame, version)))
      }
    })
    // Clients are killed after each measurement, which resets their connections.
    client.on('error', () => node.destroy()).on('close', () => node.destroy())
    node.on('error', () => client.destroy()).on('close', () => client.destroy())
  }

  return { bootstrap: `${HOST}:${brokers[0]!.port}`, close: () => servers.forEach((server) => server.close()) }
}
