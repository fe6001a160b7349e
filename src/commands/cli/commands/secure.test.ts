// Tests that the files from `chronik secure init` work unchanged and admit authorized clients, and that certificates are renewed for
// the same names.

import assert from 'node:assert/strict'
import { X509Certificate } from 'node:crypto'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import { test } from 'node:test'
import { issuedTo } from '#foundation/env/node/tls/certificate-authority.ts'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import { runProgram } from '../program.ts'
import { createCommandRunner } from '../testing/run-command.ts'
import { command } from './secure.ts'

const folder = temporaryFolder('secure')

const FOR_CLIENTS = '1.3.6.1.5.5.7.3.2'

const textOf = (name: string): string => readFileSync(join(folder, 'secure', name), 'utf8')

async function secure(line: string): Promise<string> {
  const printed: string[] = []
  const world = { workingDirectory: folder, print: (text: string) => printed.push(text) }
  const load = () => Promise.resolve({ command: () => command(() => world) })
  const code = await runProgram(['secure', ...line.split(' ')], [{ name: 'secure', summary: '', load }])
  return code === 0 ? printed.join('\n') : `exit code ${code}`
}

test('each node of a new cluster gets its configuration, its certificate and the shared files', async () => {
  const said = await secure('init --node 10.0.0.1,kafka.example --node ::1:2 --node c.example --target /etc/chronik')
  assert.match(said, /for 3 nodes[^]*chronik start --config \/etc\/chronik\/chronik\.toml/)
  assert.equal(statSync(join(folder, 'secure', 'authority.key')).mode & 0o777, 0o600)
  const config = textOf('node-1/chronik.toml')
  assert.match(config, /^listeners = \["SASL_SSL:\/\/10\.0\.0\.1:9092"\]$/m)
  assert.match(config, /^log\.dirs = "\/var\/lib\/chronik"$/m)
  assert.match(config, /^peers = \["1@10\.0\.0\.1:9192","2@\[::1:2\]:9192","3@c\.example:9192"\]$/m)
  assert.match(config, /^chronik\.cluster\.encryption = "required"$/m)
  assert.match(config, /^http\.encryption = "required"$/m)
  assert.equal(textOf('node-1/http-token'), textOf('node-2/http-token'))
  assert.match(
    textOf('node-3/chronik.toml'),
    /^listeners = \["SASL_SSL:\/\/0\.0\.0\.0:9092"\]\nadvertised\.listeners = \["SASL_SSL:\/\/c\.example:9092"\]$/m,
  )
  assert.equal(textOf('node-1/secret'), textOf('node-3/secret'))
  assert.equal(textOf('node-1/first-user'), textOf('node-2/first-user'))
  const { name, hosts } = issuedTo(textOf('node-1/node.pem'))
  assert.deepEqual([name, ...hosts], ['node-1', '10.0.0.1', 'kafka.example', 'localhost', '127.0.0.1'])
  for (const line of ['init', 'init --node a:1', 'init --dir b --node a --node A', 'client node-7', 'client admin']) {
    assert.equal(await secure(line), 'exit code 2', line)
  }
  assert.match(textOf('admin.properties'), /password=/)
})

test("init keeps an existing cluster's secret, and uses the given ports", async () => {
  writeFileSync(join(folder, 'known'), 'the-secret-of-old-times\n', { mode: 0o600 })
  assert.match(
    await secure(
      'init --dir moved --kafka-port 9093 --raft-port 7000 --http-port 7001 --node a --node b --node c --secret-file known',
    ),
    /secret is weak[^]*moved/,
  )
  const moved = (name: string): string => readFileSync(join(folder, 'moved', name), 'utf8')
  assert.equal(moved('node-2/secret'), 'the-secret-of-old-times\n')
  assert.match(moved('node-1/chronik.toml'), /SASL_SSL:\/\/a:9093/)
  assert.match(moved('node-1/chronik.toml'), /http = "0.0.0.0:7001"\npeers = \["1@a:7000"/)
  assert.match(moved('admin.properties'), /^chronik\.http=https:\/\/a:7001,/m)
  assert.match(moved('admin.properties'), /^bootstrap\.servers=a:9093,b:9093,c:9093$/m)
  assert.equal(await secure('init --dir x --kafka-port 9192'), 'exit code 2')
  assert.equal(await secure('init --dir x --secret-file none'), 'exit code 1')
})

test('a client authenticates with its certificate, also after all certificates are renewed', async () => {
  const node = await Chronik.start({
    listeners: [{ name: 'SSL', securityProtocol: 'SSL', host: '127.0.0.1', port: 0 }],
    config: {
      'ssl.keystore.location': join(folder, 'secure', 'node-1/node.pem'),
      'ssl.truststore.location': join(folder, 'secure', 'authority.pem'),
      'ssl.client.auth': 'required',
    },
  })
  const enter = (file: string) =>
    createCommandRunner(node.bootstrap)(`topic list --command-config ${join(folder, 'secure', file)}`)
  try {
    assert.match(await secure('client orders'), /orders\.pem/)
    assert.equal(await secure('client orders'), 'exit code 2')
    // A client certificate cannot be used to impersonate a node.
    assert.deepEqual(new X509Certificate(textOf('orders.pem')).keyUsage, [FOR_CLIENTS])
    for (const file of ['orders.properties', 'orders.kcat']) {
      const { code, said: why } = await enter(file)
      assert.equal(code, 0, why)
    }
    // Client files are used from other directories, so they must not contain a relative path.
    const ca = join(folder, 'secure', 'authority.pem')
    const relativeCa = textOf('orders.properties').replace(ca, relative(process.cwd(), ca))
    writeFileSync(join(folder, 'relative'), relativeCa)
    const add = `user add dave --client-files ${folder} --command-config ${folder}/relative`
    assert.equal((await createCommandRunner(node.bootstrap)(add)).code, 0)
    assert.ok(readFileSync(join(folder, 'dave.kcat'), 'utf8').includes(`ssl.ca.location=${ca}\n`))
    const foreign = new TestAuthority('another').identity('x').certificates
    writeFileSync(join(folder, 'secure', 'foreign.pem'), foreign)
    const [authority, before] = [textOf('authority.pem'), textOf('node-1/node.pem')]
    assert.match(await secure('renew'), /new certificates for node-1, node-2, node-3, orders\. /)
    assert.equal(textOf('authority.pem'), authority)
    assert.notEqual(textOf('node-1/node.pem'), before)
    assert.equal(textOf('foreign.pem'), Buffer.from(foreign).toString())
    assert.deepEqual(issuedTo(textOf('node-1/node.pem')), issuedTo(before))
    assert.equal((await enter('orders.properties')).code, 0)
  } finally {
    await node.stop()
  }
  assert.equal(await secure('renew --dir none'), 'exit code 1')
})

test('an added node gets the ports, paths and secrets of the others, and joins them', async () => {
  const file = (name: string): string => readFileSync(join(folder, 'grown', name), 'utf8')
  await secure('init --dir grown --node a.example --kafka-port 9093 --target /etc/chronik')
  assert.match(await secure('node 10.0.0.2 --dir grown'), /node-1 was standalone[^]*node-2 to \/etc\/chronik/)
  assert.match(file('node-1/chronik.toml'), /^raft = "0.0.0.0:9192"\nadvertised.raft = "a.example:9192"$/m)
  assert.doesNotMatch(await secure('node c.example,kafka.example --dir grown'), /standalone/)
  const config = file('node-3/chronik.toml')
  assert.match(config, /^join = \["a.example:9192","10.0.0.2:9192"\]$/m)
  assert.match(config, /^advertised.listeners = \["SASL_SSL:\/\/c.example:9093"\]$/m)
  assert.match(config, /^cluster.secret.file = "\/etc\/chronik\/secret"$/m)
  assert.doesNotMatch(config, /node.id|peers/)
  for (const name of ['secret', 'first-user', 'http-token', 'authority.pem']) {
    assert.equal(file(`node-3/${name}`), file(`node-1/${name}`))
  }
  assert.deepEqual(issuedTo(file('node-3/node.pem')).hosts.slice(0, 2), ['c.example', 'kafka.example'])
  assert.equal(await secure('node 10.0.0.2 --dir grown'), 'exit code 2')
  assert.equal(await secure('node 127.0.0.2 --dir grown'), 'exit code 2')
  assert.equal(await secure('node 10.0.0.9 --dir nowhere'), 'exit code 1')
})
