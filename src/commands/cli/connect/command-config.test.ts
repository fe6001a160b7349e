// Tests that commands authenticate with a client properties file of Kafka's tools or of librdkafka.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { Chronik } from '#node/server/chronik.ts'
import { readCommandConfig } from '#commands/cli-common/connect/command-config.ts'
import { createCommandRunner } from '../testing/run-command.ts'

const folder = temporaryFolder('command-config')

function file(name: string, ...contents: readonly (string | Uint8Array)[]): string {
  writeFileSync(join(folder, name), Buffer.concat(contents.map((one) => Buffer.from(one))))
  return join(folder, name)
}

const authority = new TestAuthority('authority')
const own = authority.identity('node')
const client = authority.identity('client')
const TRUSTED = file('authority.pem', authority.certificate)

test("a command authenticates with the file's settings, and without the file reports what is missing", async () => {
  const node = await Chronik.start({
    listeners: [{ name: 'SSL', securityProtocol: 'SSL', host: '127.0.0.1', port: 0 }],
    config: {
      'ssl.keystore.location': file('node.pem', own.certificates, own.key),
      'ssl.truststore.location': TRUSTED,
      'ssl.client.auth': 'required',
    },
  })
  const run = createCommandRunner(node.bootstrap)
  const java = file(
    'java.properties',
    `security.protocol=SSL\nssl.truststore.location=${TRUSTED}\n`,
    `ssl.keystore.location=${file('client.pem', client.certificates, client.key)}\n`,
  )
  const librdkafka = file(
    'librdkafka.conf',
    `security.protocol=ssl\nssl.ca.location=${TRUSTED}\nmetadata.broker.list=${node.bootstrap}\n`,
    `ssl.certificate.location=${file('client.crt', client.certificates)}\n`,
    `ssl.key.location=${file('client.key', client.key)}\n`,
  )
  const unknowing = file('unknowing.properties', 'security.protocol=SSL')
  try {
    const created = await run(`topic create sealed --command-config ${java}`)
    assert.equal(created.code, 0, created.said)
    const environment = { CHRONIK_COMMAND_CONFIG: librdkafka }
    assert.match((await run('topic list', { environment })).out, /^sealed/m)
    const plain = await run('topic list --timeout 5')
    assert.match(
      plain.said,
      /if the listener uses TLS, use --command-config FILE with security\.protocol=SSL, or SASL_SSL/,
    )
    const sasl = file('sasl.properties', 'security.protocol=SASL_PLAINTEXT\nsasl.username=a\nsasl.password=b')
    const withPassword = await run(`topic list --timeout 5 --command-config ${sasl}`)
    assert.match(
      withPassword.said,
      /if the listener uses TLS, use --command-config FILE with security\.protocol=SASL_SSL\)/,
    )
    const distrusting = await run(`topic list --timeout 5 --command-config ${unknowing}`)
    assert.match(distrusting.said, /ssl\.truststore\.location in the --command-config/)
  } finally {
    await node.stop()
  }
})

test('errors in the file say what to do', async () => {
  const read = (text: string) =>
    readCommandConfig('client', (path) => Promise.resolve(Buffer.from(path === 'client' ? text : 'nothing')))
  for (const [text, message] of [
    ['security.protocol=TLS', /client: security\.protocol=TLS is not valid; give one of PLAINTEXT, SSL/],
    ['ssl.truststore.loaction=x', /did you mean ssl\.truststore\.location\?/],
    ['security.protocol=SSL\nssl.truststore.location=x', /client: x: it contains no certificate/],
    ['enable.ssl.certificate.verification=false', /does not support it/],
    ['sasl.kerberos.servicename=kafka', /did you mean sasl\.kerberos\.service\.name/],
    ['ssl.endpoint.identification.algorithm=x', /must be https or none/],
  ] as const) {
    await assert.rejects(read(text), message)
  }
  const { connection, bootstrap } = await read(
    'security.protocol=SSL\nssl.endpoint.identification.algorithm=\nssl.protocol=TLS\nlinger.ms=5',
  )
  assert.deepEqual([connection, bootstrap], [{ tls: { anyName: true } }, undefined])
})
