// Runs Apache Kafka as a server under test, and queries the APIs that a server supports.

import { existsSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import path from 'node:path'
import { SECURITY_PROTOCOLS } from '#foundation/security/security-protocol.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import {
  apiVersionsRequest,
  findDirectory,
  ProcessServer,
  type Server,
  type ServerOptions,
  ChronikServer,
} from '#commands/testbed/processes/server.ts'
import { kafkaClassPath } from '../install/provide.ts'

/** The config that lists Kafka's controller quorum. */
const VOTERS = 'controller.quorum.voters='

/** The JVM flags of Kafka's own start script. */
export const KAFKA_JVM_FLAGS: readonly string[] = [
  '-Xmx1G',
  '-Xms1G',
  '-server',
  '-XX:+UseG1GC',
  '-XX:MaxGCPauseMillis=20',
  '-XX:InitiatingHeapOccupancyPercent=35',
  '-XX:+ExplicitGCInvokesConcurrent',
  '-Djava.awt.headless=true',
]

export interface KafkaServerOptions extends ServerOptions {
  /** Listeners in addition to the plaintext one, as NAME://host:port. */
  readonly moreListeners?: readonly string[]
  /** Default: `KAFKA_JVM_FLAGS`. */
  readonly jvmFlags?: readonly string[]
}

/**
 * An Apache Kafka node in KRaft mode with default configs. It runs alone unless the settings include `controller.quorum.voters`. Its
 * controller listens on `port` + 1.
 */
export class KafkaServer extends ProcessServer implements Server {
  readonly kind = 'kafka'

  private readonly listeners: readonly string[]
  private readonly jvmFlags: readonly string[]

  constructor(options: KafkaServerOptions) {
    super(options)

    this.listeners = [`PLAINTEXT://${this.bootstrap}`, ...(options.moreListeners ?? [])]
    this.jvmFlags = options.jvmFlags ?? KAFKA_JVM_FLAGS
  }

  private get isOneOfSeveral(): boolean {
    return this.options.settings?.some((line) => line.startsWith(VOTERS)) === true
  }

  async start(): Promise<number> {
    const properties = path.join(this.options.directory, 'server.properties')

    if (!existsSync(properties)) {
      writeFileSync(properties, this.properties())
      const format = ['-XX:TieredStopAtLevel=1', '-cp', kafkaClassPath, 'kafka.tools.StorageTool', 'format']
      if (!this.isOneOfSeveral) format.push('--standalone')
      await runOrThrow('java', [...format, '-t', 'MkU3OEVBNTcwNTJENDM2Qg', '-c', properties], {
        env: { JAVA_TOOL_OPTIONS: '' },
        timeoutMs: this.options.startMsMax ?? 60_000,
      })
    }
    return this.launch('java', [...this.jvmFlags, '-cp', kafkaClassPath, 'kafka.Kafka', properties], process.env)
  }

  private properties(): string {
    const controller = `127.0.0.1:${this.port + 1}`
    return [
      'process.roles=broker,controller',
      `node.id=${this.options.nodeId ?? 1}`,
      `listeners=${this.listeners.join(',')},CONTROLLER://${controller}`,
      `advertised.listeners=${this.listeners.join(',')}`,
      'controller.listener.names=CONTROLLER',
      `listener.security.protocol.map=${['CONTROLLER:PLAINTEXT', ...SECURITY_PROTOCOLS.map((one) => `${one}:${one}`)].join(',')}`,
      ...(this.isOneOfSeveral ? [] : [`controller.quorum.bootstrap.servers=${controller}`]),
      `log.dirs=${path.join(this.options.directory, 'data')}`,
      'offsets.topic.replication.factor=1',
      'transaction.state.log.replication.factor=1',
      'transaction.state.log.min.isr=1',
      'share.coordinator.state.topic.replication.factor=1',
      ...(this.options.settings ?? []),
      '',
    ].join('\n')
  }

  partitionDirectory(topic: string, partition: number): string | undefined {
    return findDirectory(path.join(this.options.directory, 'data'), `${topic}-${partition}`, 2)
  }
}

/** Kafka if `kind` is "kafka", otherwise Chronik. `settings` are configs that both know, as name=value. */
export function createServerOfKind(kind: string, options: ServerOptions): Server {
  if (kind === 'kafka') return new KafkaServer(options)
  return new ChronikServer({ ...options, settings: (options.settings ?? []).flatMap((one) => ['--set', one]) })
}

/** The API keys that the server lists, with their version ranges (ApiVersions v0). */
export function supportedApis(port: number): Promise<Map<number, { readonly min: number; readonly max: number }>> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1' })
    let received = Buffer.alloc(0)
    socket.setTimeout(10_000, () => socket.destroy(new Error('no answer to ApiVersions in 10 s')))
    socket.on('connect', () => socket.write(apiVersionsRequest))
    socket.on('error', reject)
    socket.on('data', (chunk: Buffer) => {
      received = Buffer.concat([received, chunk])
      if (received.length < 4 || received.length < 4 + received.readInt32BE(0)) return
      socket.destroy()
      const apis = new Map<number, { min: number; max: number }>()
      const count = received.readInt32BE(10)
      for (let i = 0; i < count; i++) {
        const at = 14 + i * 6
        apis.set(received.readInt16BE(at), { min: received.readInt16BE(at + 2), max: received.readInt16BE(at + 4) })
      }
      resolve(apis)
    })
  })
}
