import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeOutgoingHttp } from '#foundation/env/node/http/node-outgoing-http.ts'
import type { OutgoingRequest } from '#foundation/env/outgoing-http.ts'
import { readCommandConfig } from './command-config.ts'

test('the token request has the audience, in each of its spellings', async (t) => {
  t.mock.method(NodeOutgoingHttp.prototype, 'send', async ({ body }: OutgoingRequest) => {
    const audience = new URLSearchParams(String(body)).get('audience')
    const response = audience === null ? { error: 'access_denied' } : { access_token: `for ${audience}` }
    return { status: audience === null ? 403 : 200, headers: {}, body: Buffer.from(JSON.stringify(response)) }
  })
  async function tokenOf(option: string, line = ''): Promise<string> {
    const text = `security.protocol=SASL_PLAINTEXT
      sasl.mechanism=OAUTHBEARER
      sasl.oauthbearer.token.endpoint.url=http://127.0.0.1/token
      sasl.jaas.config=Module required clientId="a" clientSecret="b" ${option};
      ${line}`
    const { login } = (await readCommandConfig('file', async () => Buffer.from(text))).connection
    assert.ok(login?.mechanism === 'OAUTHBEARER')
    return login.token()
  }
  assert.equal(await tokenOf('', 'sasl.oauthbearer.audience=https://a/?b&c'), 'for https://a/?b&c')
  assert.equal(await tokenOf('audience="java"'), 'for java')
  assert.equal(await tokenOf('oauth.audience="strimzi"'), 'for strimzi')
  await assert.rejects(tokenOf(''), /access_denied.*sasl\.oauthbearer\.audience/)
})
