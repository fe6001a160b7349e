import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkKeyFiles } from './key-files.ts'

const FILES: Readonly<Record<string, string>> = {
  '/open.pem': '-----BEGIN PRIVATE KEY-----',
  '/open.key': '-----BEGIN EC PRIVATE KEY-----',
  '/closed.pem': '-----BEGIN PRIVATE KEY-----',
  '/encrypted.pem': '-----BEGIN ENCRYPTED PRIVATE KEY-----',
  '/tls.crt': '-----BEGIN CERTIFICATE-----',
  '/other': 'sesame',
}
const check = (config: string, file: string): Promise<void> =>
  checkKeyFiles(
    { [config]: file },
    {
      readSecret: (path) => Promise.resolve({ text: FILES[path]!, worldReadable: path !== '/closed.pem' }),
      absolute: (path) => path,
      say: assert.fail,
      ifWorldReadable: 'refuse',
    },
  )

test('a world-readable file is refused if it holds an unencrypted key or a credential', async () => {
  for (const [config, file] of Object.entries({
    'chronik.ssl.key.location': '/open.key',
    'listener.name.a.ssl.keystore.location': '/open.pem',
    'listener.name.a.gssapi.chronik.sasl.kerberos.keytab': '/other',
    'http.oidc.client.secret.file': '/other',
    'chronik.s3.credentials.file': '/other',
  })) {
    await assert.rejects(check(config, file), new RegExp(`chmod 600 ${file}$`))
  }
  for (const file of ['/tls.crt', '/closed.pem', '/encrypted.pem']) await check('ssl.keystore.location', file)
  await check('ssl.truststore.location', '/other')
})
