import assert from 'node:assert/strict'
import { test } from 'node:test'
import { passwordLoginFromProperties } from './login-config.ts'

const read = (settings: Readonly<Record<string, string>>) =>
  passwordLoginFromProperties('client.properties', (name) => settings[name] ?? '')
const SCRAM = 'org.apache.kafka.common.security.scram.ScramLoginModule required'

test('parses SASL credentials in the Java and librdkafka formats', () => {
  const login = { mechanism: 'SCRAM-SHA-256', user: 'alice', password: 'a "b" \\; =' }
  const mechanism = { 'sasl.mechanism': 'SCRAM-SHA-256' }
  const jaas = `${SCRAM} username="alice" password="a \\"b\\" \\\\; =";`
  assert.deepEqual(read({ ...mechanism, 'sasl.jaas.config': jaas }), login)
  const simple = { 'sasl.username': 'alice', 'sasl.password': login.password }
  assert.deepEqual(read({ ...mechanism, ...simple }), login)
  assert.deepEqual(read({ 'sasl.jaas.config': `${SCRAM}\n  username=a\n  password='b c' ;` }), {
    mechanism: 'SCRAM-SHA-512',
    user: 'a',
    password: 'b c',
  })
})

test('error messages do not contain the password', () => {
  const refused = (settings: Readonly<Record<string, string>>, reason: RegExp) =>
    assert.throws(
      () => read(settings),
      (error: Error) => {
        assert.match(error.message, reason)
        assert.doesNotMatch(error.message, /secret/)
        return true
      },
    )
  refused({}, /no SASL credentials/)
  refused({ 'sasl.username': 'a' }, /no SASL credentials/)
  refused({ 'sasl.mechanism': 'AWS_MSK_IAM' }, /supports only PLAIN, SCRAM-SHA-256, SCRAM-SHA-512/)
  for (const jaas of [
    `${SCRAM} username="a" password="secret"`,
    `${SCRAM} username="a" password="secret;`,
    'username="a" password="secret";',
    `${SCRAM} username="a" password="secret"more;`,
  ]) {
    refused({ 'sasl.jaas.config': jaas }, /not of the form/)
  }
})
