// Checks that sealed secrets open only with the same passphrase and context, and only if they are unmodified.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SEAL_SALT_AND_NONCE_BYTES, SecretSealer, WrongKey } from './sealed.ts'

const content = new TextEncoder().encode('what users log in by')
const random = (first: number): Uint8Array => new Uint8Array(SEAL_SALT_AND_NONCE_BYTES).fill(first)

test('sealed data opens with the same passphrase, even in another process', () => {
  const sealer = new SecretSealer('a text')
  const [one, other] = [1, 2].map((first) => sealer.seal(content, 'a cluster', random(first)))
  assert.notDeepEqual(one, other)
  for (const sealed of [one!, other!]) {
    assert.equal(Buffer.from(sealed).includes('users'), false)
    assert.deepEqual(new SecretSealer('a text').open(sealed, 'a cluster'), content)
  }
})

test('a wrong passphrase, a wrong context, and modified or truncated bytes all fail to open', () => {
  const sealer = new SecretSealer('a text')
  const sealed = sealer.seal(content, 'a cluster', random(1))
  assert.throws(() => new SecretSealer('another text').open(sealed, 'a cluster'), WrongKey)
  assert.throws(() => sealer.open(sealed, 'another cluster'), WrongKey)
  for (const at of [0, 20, 29, sealed.length - 1]) {
    const changed = sealed.with(at, sealed[at]! ^ 1)
    assert.throws(() => sealer.open(changed, 'a cluster'), WrongKey, `byte ${at}`)
  }
  assert.throws(() => sealer.open(sealed.subarray(0, 40), 'a cluster'), WrongKey)
})
