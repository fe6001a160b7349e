// A node that requires authentication, set up as an operator would: `chronik secure init`, then `chronik user add` and `chronik
// secure client` for every client. Each client may access only the resources prefixed with its name.

import kafkajs from 'kafkajs'
import { mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { packageRoot } from '#foundation/env/node/files/package-files.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import type { ClientAuthMethod } from '../../../harness/docs/client-logins.ts'
import type { ClientAuthSettings } from './access.ts'
import { AUDIENCE, ISSUER, TokenIssuer } from './token-issuer.ts'

/** Port offsets. The harness checks readiness on the first listener, which has no authentication and grants no access. */
const PORTS = { harness: 0, http: 1, passwords: 2, certificates: 3, count: 4 } as const

const SETTINGS = [
  'group.initial.rebalance.delay.ms=0',
  'ssl.client.auth=required',
  'ssl.principal.mapping.rules=RULE:^CN=([^,]*).*$/$1/,DEFAULT',
  `sasl.oauthbearer.expected.issuer=${ISSUER}`,
  `sasl.oauthbearer.expected.audience=${AUDIENCE}`,
  // Each user has a password and a token.
  'chronik.oauth.shared.names=*',
]

export class SecuredNode {
  static readonly portCount = PORTS.count
  readonly directory: string
  readonly tokens = new TokenIssuer()
  readonly #port: number
  #server: ChronikServer | undefined

  constructor(directory: string, port: number) {
    this.directory = directory
    this.#port = port
  }

  /** Creates a CA, the administrator's files, and a client for each name. */
  async prepare(names: readonly string[]): Promise<void> {
    rmSync(this.directory, { recursive: true, force: true })
    mkdirSync(this.directory, { recursive: true })
    await this.tokens.start()
    writeFileSync(this.#file('keys.json'), this.tokens.provider.published)
    await this.chronik('secure', 'init')
    await this.start([
      'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER',
      `sasl.oauthbearer.jwks.endpoint.url=file://${this.#file('keys.json')}`,
    ])
    for (const name of names) {
      await Promise.all([this.chronik('secure', 'client', name), this.#addUser(name)])
    }
    await this.chronik('secure', 'client', 'stranger', '--dir', 'elsewhere')
  }

  #addUser(name: string): Promise<string> {
    const rights = ['--allow', 'read,write', '--prefix', '--topic', name, '--group', name]
    return this.administer('user', 'add', name, ...rights, '--client-files', 'clients')
  }

  async createTopics(names: readonly string[]): Promise<void> {
    const { user: username = '', password = '' } = this.accessOf('admin', 'SCRAM-SHA-512')
    const client = new kafkajs.Kafka({
      brokers: [this.bootstrap],
      logLevel: kafkajs.logLevel.NOTHING,
      ssl: { ca: readFileSync(this.authorities) },
      sasl: { mechanism: 'scram-sha-512', username, password },
    })
    const admin = client.admin()
    await admin.connect()
    await admin.createTopics({ topics: names.map((topic) => ({ topic, numPartitions: 1 })) })
    await admin.disconnect()
  }

  /** Starts the node with these settings, stopping it first if it is running. */
  async start(settings: readonly string[]): Promise<void> {
    await this.#server?.stop()
    const listeners = [`SASL_SSL://${this.bootstrap}`, `SSL://${this.bootstrapForCertificates}`]
    this.#server = new ChronikServer({
      directory: this.directory,
      port: this.#port + PORTS.harness,
      httpPort: this.#port + PORTS.http,
      settings: [
        '--config',
        'secure/node-1/chronik.toml',
        ...listeners.flatMap((one) => ['--kafka', one]),
        ...[...SETTINGS, `ssl.truststore.location=${this.authorities}`, ...settings].flatMap((one) => ['--set', one]),
      ],
    })
    await this.#server.start()
  }

  async stop(): Promise<void> {
    this.tokens.close()
    await this.#server?.stop()
  }

  /** Runs `chronik` with these arguments and returns its output. */
  async chronik(...args: readonly string[]): Promise<string> {
    const program = process.env['CHRONIK_BIN'] ?? path.join(packageRoot(), 'bin/chronik')
    const { stdout } = await runOrThrow(program, args, { cwd: this.directory })
    return stdout.toString()
  }

  administer(...args: readonly string[]): Promise<string> {
    const access = ['--bootstrap', this.bootstrap, '--command-config', 'secure/admin.properties']
    return this.chronik(...args, ...access)
  }

  get bootstrap(): string {
    return `127.0.0.1:${this.#port + PORTS.passwords}`
  }

  get bootstrapForCertificates(): string {
    return `127.0.0.1:${this.#port + PORTS.certificates}`
  }

  get authorities(): string {
    return this.#file('secure/authority.pem')
  }

  /** An unrelated CA and a certificate issued by it. */
  get elsewhere(): { readonly authorities: string; readonly certificate: string } {
    return { authorities: this.#file('elsewhere/authority.pem'), certificate: this.#file('elsewhere/stranger.pem') }
  }

  /** Returns the path of a client config file that the `chronik` commands generated. */
  settingsFile(name: string, way: ClientAuthMethod, kind: 'properties' | 'kcat'): string {
    const folder = way === 'certificate' || name === 'admin' ? 'secure' : 'clients'
    return this.#file(`${folder}/${name}.${kind}`)
  }

  accessOf(name: string, way: ClientAuthMethod): ClientAuthSettings {
    const { authorities, bootstrap } = this
    if (way === 'certificate') {
      const certificate = this.#file(`secure/${name}.pem`)
      return { bootstrap: this.bootstrapForCertificates, authorities, certificate }
    }
    const settings = readFileSync(this.settingsFile(name, way, 'kcat'), 'utf8')
    const password = /^sasl\.password=(.*)$/m.exec(settings)?.[1] ?? ''
    const access = { bootstrap, authorities, mechanism: way, user: name, password }
    if (way !== 'OAUTHBEARER') return access
    const { tokens } = this
    return { ...access, token: tokens.tokenFor(name), tokenEndpoint: tokens.tokenUrl }
  }

  /** The node's log output. */
  get log(): string {
    return readFileSync(this.#file('server.out'), 'utf8')
  }

  #file(name: string): string {
    return path.join(this.directory, name)
  }
}
