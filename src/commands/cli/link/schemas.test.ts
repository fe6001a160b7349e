// Tests that each registry security setting in --from-config is either applied or rejected, and that no error reveals a secret.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import type { LinkCommandOptions, LinkCliContext } from './options.ts'
import { openSourceRegistry } from './schemas.ts'

const { certificate } = new TestAuthority('authority')

function open(properties: string) {
  const readFile = async (path: string): Promise<Uint8Array> => (path === 'ca' ? certificate : Buffer.from(properties))
  const given = { fromConfig: 'source', fromRegistry: 'https://127.0.0.1' }
  return openSourceRegistry({ readFile } as LinkCliContext, given as LinkCommandOptions)
}

const oauth = (options: string, url = 'https://127.0.0.1'): string =>
  `security.protocol=SASL_SSL\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url=${url}\n` +
  `sasl.jaas.config=Module required oauth.client.id="a" clientSecret="hunter2" ${options};`

test('supported settings are accepted', async () => {
  await open('basic.auth.credentials.source=USER_INFO\nbasic.auth.user.info=a:b')
  await open('schema.registry.url=unused\nschema.registry.ssl.truststore.location=ca')
  await open(oauth('oauth.ssl.truststore.location="ca" oauth.read.timeout.seconds="5"'))
})

test('a setting that would have no effect is refused', async () => {
  for (const [properties, expected] of Object.entries({
    'ssl.truststore.location=ca': /no effect without security.protocol/,
    'ssl.trustore.passwordhunter2': /password…/,
    'schema.registry.ssl.ca.location=ca': /ca.location is not supported/,
    'schema.registry.ssl.key.passwordhunter2': /password… is not supported/,
    'bearer.auth.token=hunter2': /token is not supported/,
    'basic.auth.credentials.source=SASL_INHERIT': /must be USER_INFO/,
    [oauth('ssl.enabled.protocols="TLSv1.3"')]: /not support ssl.enabled.protocols/,
    [oauth('oauth.refresh.token="a"')]: /not support oauth.refresh.token/,
    [oauth('ssl.truststore.location="ca"', 'http://127.0.0.1')]: /needs an https URL/,
    [oauth('', 'https://:hunter2@127.0.0.1')]: /without credentials/,
  })) {
    await assert.rejects(
      open(properties),
      ({ message }: Error) => expected.test(message) && !message.includes('hunter2'),
      properties,
    )
  }
})
