// Checks signatures against the examples in the S3 documentation ("Signature Calculations for the Authorization Header").

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isoTimeOf, parseS3Time } from './iso-time.ts'
import { encodedPath, encodedQuery, sha256, signS3RequestHeaders } from './s3-signature.ts'

const signer = {
  keys: { accessKeyId: 'AKIAIOSFODNN7EXAMPLE', secretAccessKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY' },
  region: 'us-east-1',
  nowMs: Date.UTC(2013, 4, 24),
}

const examples = [
  {
    what: 'part of an object',
    request: { method: 'GET', path: '/test.txt', headers: { range: 'bytes=0-9' } },
    signature: 'f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41',
  },
  {
    what: 'a new object',
    request: {
      method: 'PUT',
      path: '/test$file.text',
      headers: { date: 'Fri, 24 May 2013 00:00:00 GMT', 'x-amz-storage-class': 'REDUCED_REDUNDANCY' },
      content: 'Welcome to Amazon S3.',
    },
    signature: '98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd',
  },
  {
    what: 'a question about the bucket',
    request: { method: 'GET', path: '/', query: { lifecycle: '' } },
    signature: 'fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543',
  },
  {
    what: 'a list',
    request: { method: 'GET', path: '/', query: { prefix: 'J', 'max-keys': '2' } },
    signature: '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7',
  },
]

for (const { what, request, signature } of examples) {
  test(`signs ${what} as the documentation does`, () => {
    const { method, path, headers = {}, query = {}, content = '' } = request
    const signed = signS3RequestHeaders(
      {
        method,
        headers,
        host: 'examplebucket.s3.amazonaws.com',
        payload: sha256(content),
        path: encodedPath(path),
        query: encodedQuery(query),
      },
      signer,
    )
    assert.ok(signed['authorization']?.endsWith(`Signature=${signature}`), signed['authorization'])
    assert.equal(signed['x-amz-date'], '20130524T000000Z')
  })
}

test('timestamps are formatted as Date formats them, and parse back', () => {
  for (const timeMs of [0, 951_782_400_000, 4_107_542_400_001]) {
    assert.equal(isoTimeOf(timeMs), new Date(timeMs).toISOString())
    assert.equal(parseS3Time(isoTimeOf(timeMs)), timeMs)
  }
  assert.equal(parseS3Time('Tue, 27 Mar 2007 19:36:42 GMT'), Date.UTC(2007, 2, 27, 19, 36, 42))
  assert.equal(isoTimeOf(Number.MAX_SAFE_INTEGER), '+275760-09-13T00:00:00.000Z')
  assert.equal(parseS3Time(undefined), undefined)
})
