// What the Kerberos suites share: a KDC, a Java client, and a server that gets Kafka's own settings.

import { mkdtempSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import type { TestContext } from 'node:test'
import { ChronikServer, type Server, type ServerOptions } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { javaClasses } from '../../harness/install/compile.ts'
import { install } from '../../harness/install/provide.ts'
import { KafkaServer } from '../../harness/kafka/kafka-server.ts'
import { ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment, Program } from '../../harness/program.ts'
import { Kdc, REALM } from './kdc.ts'

/** CHRONIK_BIN selects an installed Chronik. */
export const CHRONIK = process.env['CHRONIK_BIN'] ?? path.join(ROOT, 'bin/chronik')
export const SERVICE = `kafka/localhost@${REALM}`
export const ALICE = `alice@${REALM}`
const NAME_RULES = 'RULE:[1:$1@$0](.*@PARTNER.TEST)s/@.*/-partner/L,DEFAULT'

export class KerberosRig {
  readonly kdc: Kdc
  readonly directory: string
  readonly #stops: (() => Promise<unknown>)[] = []
  #java: { readonly program: Program; readonly nextLine: () => Promise<string> } | undefined

  constructor(directory: string) {
    this.directory = directory
    this.kdc = new Kdc(directory)
  }

  async start(): Promise<void> {
    await install('java')
    const classPath = await javaClasses('kerberos-client', path.join(import.meta.dirname, 'java')).build()
    this.#stops.push(() => this.kdc.stop())
    await this.kdc.start()
    for (const principal of [SERVICE, ALICE]) await this.kdc.add(principal)
    writeFileSync(path.join(this.directory, 'hosts'), '127.0.0.1 localhost\n')
    const program = new Program('java', [...this.#jvmFlags(), '-cp', classPath, 'Client'])
    this.#stops.push(() => program.kill())
    this.#java = { program, nextLine: program.lineReader() }
    await this.javaKinit(ALICE)
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops.toReversed()) await stop()
  }

  /** Runs a command of java/Client.java. */
  java(...words: readonly (string | number)[]): Promise<string> {
    this.#java!.program.write(`${words.join('\t')}\n`)
    return this.#java!.nextLine()
  }

  /** Replaces the tickets that the Java client has for the principal. */
  async javaKinit(principal: string): Promise<void> {
    await this.java('kinit', principal, this.kdc.keytabOf(principal))
  }

  jaasOf(principal: string, keytab = this.kdc.keytabOf(principal)): string {
    const options = `useKeyTab=true storeKey=true keyTab="${keytab}" principal="${principal}"`
    return `com.sun.security.auth.module.Krb5LoginModule required ${options};`
  }

  /** Returns the server and its Kerberos port. Both kinds get the same lines of a server.properties. */
  async startServer(
    kind: Server['kind'],
    options: Pick<ServerOptions, 'program'> = {},
    moreSettings: readonly string[] = [],
  ): Promise<{ readonly server: Server; readonly port: number }> {
    const base = { ...options, directory: path.join(this.directory, kind), port: await freePorts(3) }
    const port = base.port + 2
    const listener = `SASL_PLAINTEXT://localhost:${port}`
    const settings = [
      `listener.name.sasl_plaintext.gssapi.sasl.jaas.config=${this.jaasOf(SERVICE)}`,
      'sasl.kerberos.service.name=kafka',
      `sasl.kerberos.principal.to.local.rules=${NAME_RULES}`,
      'connection.failed.authentication.delay.ms=0',
      ...moreSettings,
      'delegation.token.secret.key=shows the name of a user',
    ]
    const file = path.join(this.directory, 'server.properties')
    writeFileSync(file, [...settings, `chronik.sasl.kerberos.config.file=${this.kdc.configFile}`].join('\n'))
    const server =
      kind === 'kafka'
        ? new KafkaServer({ ...base, settings, moreListeners: [listener], jvmFlags: this.#jvmFlags() })
        : new ChronikServer({ ...base, settings: ['--kafka', listener, '--config', file] })
    this.#stops.push(() => server.stop())
    await server.start()
    return { server, port }
  }

  /** Starts a node from the variables of Kafka's images, with `module` in its JAAS file. */
  async startNode(t: TestContext, module: string, variables: NodeJS.ProcessEnv = {}) {
    const directory = mkdtempSync(path.join(this.directory, 'node-'))
    const port = await freePorts(8)
    writeFileSync(`${directory}.jaas`, `KafkaServer { ${module} };`)
    const env = childProcessEnvironment({
      CHRONIK_BIN: undefined,
      CHRONIK_KAFKA_ENV: 'true',
      KAFKA_LISTENERS: `SASL_PLAINTEXT://127.0.0.1:${port}`,
      KAFKA_ADVERTISED_LISTENERS: `SASL_PLAINTEXT://localhost:${port}`,
      KAFKA_OPTS: `-Djava.security.auth.login.config=${directory}.jaas -Djava.security.krb5.conf=${this.kdc.configFile}`,
      ...variables,
    })
    const addresses = ['--http', `127.0.0.1:${port + 2}`]
    const node = new Program(CHRONIK, ['start', '--data-dir', directory, ...addresses], { env })
    t.after(() => node.stop())
    return { node, port, http: `127.0.0.1:${port + 2}` }
  }

  /** With a hosts file, the JVM asks no DNS server. */
  #jvmFlags(): string[] {
    const files = [`-Djava.security.krb5.conf=${this.kdc.configFile}`, `-Djdk.net.hosts.file=${this.directory}/hosts`]
    // Without this, Kafka can't read Kerberos's error codes, and takes a replay for a failed authentication.
    const exports = '--add-exports=java.security.jgss/sun.security.krb5=ALL-UNNAMED'
    return ['-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC', '-Xmx512M', exports, ...files]
  }
}
