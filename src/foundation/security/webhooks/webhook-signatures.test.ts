import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hmacSha256 } from '../crypto/mac.ts'
import {
  isSignatureFresh,
  isSignedWith,
  readWebhookSignature,
  webhookKeyOf,
  webhookSchemeOf,
} from './webhook-signatures.ts'
import { webhookSecretProblem } from './webhook.ts'

interface Vector {
  readonly secret: string
  readonly body: string
  readonly headers: Readonly<Record<string, string>>
}

/** From GitHub's page "Validating webhook deliveries". */
const GITHUB: Vector = {
  secret: "It's a Secret to Everybody",
  body: 'Hello, World!',
  headers: { 'x-hub-signature-256': 'sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17' },
}
/** The vector with which the libraries of Standard Webhooks test their signing. */
const STANDARD_MAC = 'g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE='
const STANDARD: Vector = {
  secret: 'whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw',
  body: '{"test": 2432232314}',
  headers: {
    'webhook-id': 'msg_p5jXN8AQM9LWM0D4loKWxJek',
    'webhook-timestamp': '1614265330',
    'webhook-signature': `v1,${STANDARD_MAC}`,
  },
}
/** Stripe's manual has no vector. This is the result of `generateTestHeaderString` in its library for Node. */
const STRIPE_MAC = '3c5817089d739023dd6190f70a3757e04f7a2fd8b5dab12c2e000f51970dccff'
const STRIPE: Vector = {
  secret: 'whsec_test_secret',
  body: '{"id":"evt_test_webhook","object":"event"}',
  headers: { 'stripe-signature': `t=1614265330,v1=${STRIPE_MAC}` },
}

function verifies(vector: Vector, changed: Readonly<Record<string, string | undefined>> = {}): boolean {
  const headers = { ...vector.headers, ...changed }
  const scheme = webhookSchemeOf(headers)!
  return isSignedWith(
    webhookKeyOf(scheme, vector.secret),
    readWebhookSignature(scheme, headers),
    Buffer.from(vector.body),
  )
}

test("the providers' vectors verify, and fail with another body, secret or header", () => {
  for (const vector of [GITHUB, STANDARD, STRIPE]) {
    assert.equal(webhookSecretProblem(webhookSchemeOf(vector.headers)!, vector.secret), undefined)
    assert.ok(verifies(vector))
    assert.ok(!verifies({ ...vector, body: `${vector.body}\n` }))
    assert.ok(!verifies({ ...vector, secret: `${vector.secret.slice(0, -1)}x` }))
    for (const [name, value] of Object.entries(vector.headers)) {
      for (let at = 0; at < value.length; at++) {
        const altered = value.slice(0, at) + (value[at] === '0' ? '4' : '0') + value.slice(at + 1)
        for (const wrong of [altered, value.slice(0, at)]) assert.ok(!verifies(vector, { [name]: wrong }), wrong)
      }
    }
  }
})

test('one of several signatures suffices, but only of version 1 and with one time', () => {
  const stripe = (text: string): boolean => verifies(STRIPE, { 'stripe-signature': text })
  assert.ok(stripe(`t=1614265330,v1=${'0'.repeat(64)},v1=${STRIPE_MAC},v0=ff`))
  assert.ok(!stripe(`t=1614265330,v0=${STRIPE_MAC}`))
  assert.ok(!stripe(`t=1614265330,t=1914265330,v1=${STRIPE_MAC}`))
  const standard = (text: string): boolean => verifies(STANDARD, { 'webhook-signature': text })
  assert.ok(standard(`v1a,abc v1,${'A'.repeat(43)}= v1,${STANDARD_MAC}`))
  assert.ok(!standard(`v2,${STANDARD_MAC}`))
})

test("Svix's names of the headers work too, but not mixed with the standard ones", () => {
  const svix = Object.entries(STANDARD.headers).map(
    ([name, value]) => [name.replace('webhook', 'svix'), value] as const,
  )
  assert.ok(verifies({ ...STANDARD, headers: Object.fromEntries(svix) }))
  assert.ok(!verifies(STANDARD, { 'webhook-id': undefined, 'svix-id': STANDARD.headers['webhook-id'] }))
})

test('a replay cannot take a later time from the signed body', () => {
  const verifiesAs = (signed: string, id: string, time: string, body: string): boolean => {
    const mac = Buffer.from(hmacSha256(webhookKeyOf('standard', STANDARD.secret), [Buffer.from(signed)]))
    const headers = { 'webhook-id': id, 'webhook-timestamp': time, 'webhook-signature': `v1,${mac.toString('base64')}` }
    return verifies({ ...STANDARD, headers, body })
  }
  assert.ok(verifiesAs('m.7.1614265330.a.1914265330.b', 'm.7', '1614265330', 'a.1914265330.b'))
  assert.ok(!verifiesAs('m.7.1614265330.a.1914265330.b', 'm.7.1614265330.a', '1914265330', 'b'))
  assert.ok(!verifiesAs('m.1614265330.1914265330.b', 'm.1614265330', '1914265330', 'b'))
})

test('a signed time may be five minutes from the clock, in either direction', () => {
  for (const { headers } of [STANDARD, STRIPE]) {
    const signature = readWebhookSignature(webhookSchemeOf(headers)!, headers)
    const fresh = [-301, -300, 0, 300, 301].map((seconds) =>
      isSignatureFresh(signature, (1_614_265_330 + seconds) * 1000),
    )
    assert.deepEqual(fresh, [false, true, true, true, false])
  }
})

test('a secret that no sender could have is refused', () => {
  assert.deepEqual(
    [15, 16, 256, 257].map((length) => webhookSecretProblem('github', 'x'.repeat(length)) === undefined),
    [false, true, true, false],
  )
  assert.match(webhookSecretProblem('github', 'two lines\nof some text')!, /one line/)
  assert.match(webhookSecretProblem('stripe', 'sk_an-api-key-instead')!, /not an API key/)
  assert.match(webhookSecretProblem('standard', 'whsec_this is not base64 at all, is it')!, /base64/)
  assert.match(webhookSecretProblem('standard', 'whsec_AAAAAAAAAAAA')!, /at least 16 bytes/)
})
