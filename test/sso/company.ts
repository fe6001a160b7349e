// The set-up of docs/operations/single-sign-on.md, taken from that page: Keycloak, and three secured nodes behind a round-robin proxy.
// The provider is on `localhost` and the console on `127.0.0.1`, which browsers treat as different sites.

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { createServer } from 'node:https'
import path from 'node:path'
import { pipeline } from 'node:stream'
import { CHRONIK, ROOT } from '../../harness/paths.ts'
import { childProcessEnvironment, Program } from '../../harness/program.ts'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { startKeycloak } from './keycloak-server.ts'

/** The password of every user, and the secret of every client. */
export const SECRET = 'only-on-this-machine'
export const NODE_HOSTS = ['127.0.0.1', '127.0.0.2', '127.0.0.3']

const MANY_GROUPS = ['staff', ...Array.from({ length: 199 }, (_, i) => String(i).padStart(36, 'g'))]
const PEOPLE = { pat: ['platform'], alice: ['staff'], bob: ['staff', 'contractors'], many: MANY_GROUPS }
const PROGRAMS = { app: ['apps'], vendor: ['apps', 'contractors'] }

function realmOf([consoleClient, cliClient]: readonly { protocolMappers?: unknown }[]) {
  const { protocolMappers } = consoleClient!
  return {
    realm: 'company',
    enabled: true,
    groups: [...new Set(Object.values({ ...PEOPLE, ...PROGRAMS }).flat())].map((name) => ({ name })),
    clients: [
      { ...consoleClient, secret: SECRET },
      { ...cliClient, protocolMappers },
      ...Object.keys(PROGRAMS).map((clientId) => ({
        clientId,
        secret: SECRET,
        serviceAccountsEnabled: true,
        protocolMappers,
      })),
    ],
    users: [
      ...Object.entries(PEOPLE).map(([username, groups]) => ({
        username,
        groups,
        enabled: true,
        firstName: username,
        lastName: 'Test',
        email: `${username}@company.invalid`,
        credentials: [{ type: 'password', value: SECRET }],
      })),
      ...Object.entries(PROGRAMS).map(([id, groups]) => ({
        username: `service-account-${id}`,
        serviceAccountClientId: id,
        groups,
        enabled: true,
      })),
    ],
  }
}

/** Terminates TLS, and sends each request to the next node, whether that is up or not. */
function startProxy(pem: Buffer, port: number, nodePort: number) {
  const maxHeaderSize = 65_536
  let turn = 0
  return createServer({ cert: pem, key: pem, maxHeaderSize }, (incoming, outgoing) => {
    const { method, url, headers } = incoming
    const host = NODE_HOSTS[turn++ % NODE_HOSTS.length]
    const upstream = request(
      { host, port: nodePort, method, path: url, headers, maxHeaderSize, agent: false },
      (response) => {
        if (outgoing.destroyed) return void upstream.destroy()
        pipeline(response, outgoing.writeHead(response.statusCode!, response.headers), () => upstream.destroy())
      },
    )
    incoming
      .pipe(upstream)
      .on('error', () => (outgoing.headersSent ? outgoing.destroy() : outgoing.writeHead(502).end()))
  }).listen(port, '127.0.0.1')
}

export type Company = Awaited<ReturnType<typeof startCompany>>

export async function startCompany(directory: string) {
  const base = await freePorts(7)
  const ports = { kafka: base, http: base + 1, raft: base + 2, proxy: base + 3, connect: base + 4, keycloak: base + 5 }
  const file = (name: string): string => path.join(directory, name)
  const consoleUrl = `https://127.0.0.1:${ports.proxy}`
  const page = readFileSync(path.join(ROOT, 'docs/operations/single-sign-on.md'), 'utf8')
    .replaceAll('id.example.com', `localhost:${ports.keycloak}`)
    .replaceAll('https://chronik.example.com', consoleUrl)
    .replaceAll('/etc/chronik', directory)
    // The tests refer to users by their readable names.
    .replace(/^chronik\.oauth\.groups\.claim = /m, 'sasl.oauthbearer.sub.claim.name = "preferred_username"\n$&')
  const blocks = (language: string) =>
    page
      .split(`\`\`\`${language}\n`)
      .slice(1)
      .map((rest) => rest.split('```')[0]!)

  const init = `secure init --kafka-port ${ports.kafka} --http-port ${ports.http} --raft-port ${ports.raft}`.split(' ')
  await runOrThrow(CHRONIK, [...init, ...NODE_HOSTS.flatMap((host) => ['--node', `${host},localhost`])], {
    cwd: directory,
  })
  const [authority, identity] = [file('secure/authority.pem'), file('secure/node-1/node.pem')]
  const realm = realmOf(blocks('json').map((text) => JSON.parse(text) as object))
  const keycloak = await startKeycloak({ directory, port: ports.keycloak, identity, realm })

  writeFileSync(file('oidc-secret'), `${SECRET}\n`, { mode: 0o600 })
  mkdirSync(file('warehouse'))
  const added = `${blocks('toml')[0]}
chronik.sasl.oauthbearer.jwks.endpoint.ca.file = "${authority}"
chronik.iceberg.warehouse = "${file('warehouse')}"
offsets.topic.num.partitions = 3
`
  const configs = NODE_HOSTS.map((_, i) => file(`secure/node-${i + 1}/chronik.toml`))
  for (const config of configs)
    writeFileSync(config, readFileSync(config, 'utf8').replace(/^super\.users.*/m, '') + added)
  const startNode = (i: number) => new Program(CHRONIK, ['start', '--config', configs[i]!], { cwd: directory }).ready()
  const nodes = await Promise.all(configs.map((_, i) => startNode(i)))
  const bootstrap = `127.0.0.1:${ports.kafka}`
  return {
    file,
    ports,
    authority,
    bootstrap,
    consoleUrl,
    keycloak,
    issuer: `https://localhost:${ports.keycloak}/realms/company`,
    proxy: startProxy(readFileSync(identity), ports.proxy, ports.http),
    /** The commands with which the page opens. */
    commands: blocks('sh')[0]!
      .split('\n')
      .filter((line) => line.startsWith('chronik ')),
    /** Starts a shell script with the person's own stored logins. */
    shell(person: string, script: string): Program {
      const env = childProcessEnvironment({ XDG_CONFIG_HOME: file(person), CHRONIK_BOOTSTRAP: bootstrap })
      env['PATH'] = `${path.dirname(CHRONIK)}:${env['PATH']}`
      return new Program('bash', ['-ec', script], { env, cwd: directory, group: true })
    },
    async restart(i: number): Promise<void> {
      await nodes[i]!.kill()
      nodes[i] = await startNode(i)
    },
  }
}
