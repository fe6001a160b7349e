import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readCommandConfig } from './command-config.ts'

const jaas = (options: string): string =>
  `sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required ${options};`

async function loginOf(...lines: string[]) {
  const text = ['security.protocol=SASL_PLAINTEXT', ...lines].join('\n')
  const read = async (path: string) => (path === 'file' ? Buffer.from(text) : assert.fail(`there is no ${path}`))
  return (await readCommandConfig('file', read)).connection.login
}

test('a file names a keytab or a ticket cache in the spelling of Java or of librdkafka', async () => {
  const cache = { principal: '', keytab: '', usesTicketCache: true, ticketCache: '' }
  const keytab = { ...cache, principal: 'ann', keytab: '/k', usesTicketCache: false }
  for (const [lines, identity, service = 'kafka'] of [
    [['sasl.mechanism=GSSAPI'], cache],
    [['sasl.kerberos.service.name=broker', 'sasl.kerberos.kinit.cmd=/usr/bin/kinit'], cache, 'broker'],
    [['sasl.kerberos.principal=ann', 'sasl.kerberos.keytab=/k', 'sasl.kerberos.min.time.before.relogin=0'], keytab],
    [[jaas('useKeyTab=true storeKey=true keyTab="file:/k" principal="ann" serviceName="broker"')], keytab, 'broker'],
    [[jaas('useTicketCache=true ticketCache="/c" keyTab="/unused"')], { ...cache, ticketCache: '/c' }],
    [[jaas('useTicketCache=true useKeyTab=true keyTab="/k" principal="ann"')], { ...keytab, usesTicketCache: true }],
  ] as const) {
    const login = await loginOf(...lines)
    assert.ok(login?.mechanism === 'GSSAPI')
    assert.deepEqual([login.identity, login.service], [identity, service], lines.join())
  }
})

test('a password wins over a service name that is left in the file', async () => {
  const login = await loginOf('sasl.kerberos.service.name=kafka', 'sasl.username=ann', 'sasl.password=secret')
  assert.equal(login?.mechanism, 'SCRAM-SHA-512')
})

test('settings that are incomplete or contradictory are refused', async () => {
  for (const [lines, message] of [
    [['sasl.kerberos.keytab=/k'], /a keytab needs a principal/],
    [[jaas('keyTab="/k" principal="ann"')], /give useTicketCache=true, or useKeyTab=true/],
    [[jaas('useKeytab=true')], /did you mean useKeyTab/],
    [[jaas('useTicketCache=true serviceName="a"'), 'sasl.kerberos.service.name=b'], /differs from serviceName/],
    [[jaas('useTicketCache=true'), 'sasl.kerberos.principal=ann'], /contradicts sasl\.kerberos\.principal/],
    [['sasl.mechanism=GSSAPI', 'sasl.jaas.config=PlainLoginModule required;'], /needs .*Krb5LoginModule/],
    [['sasl.mechanism=GSSAPI', 'sasl.login.callback.handler.class=Own'], /handler\.class/],
    [['sasl.mechanism=GSSAPI', 'chronik.sasl.kerberos.config.file=/krb5.conf'], /there is no \/krb5\.conf/],
  ] as const) {
    await assert.rejects(loginOf(...lines), message)
  }
})
