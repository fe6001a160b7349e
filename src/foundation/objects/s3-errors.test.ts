// Tests how S3 error responses are classified and handled.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimAnswer } from '#foundation/env/sim/sim-outgoing-http.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { assertObjectStoreError } from './contract/object-store-contract.ts'
import { objectBody } from './object-body.ts'
import { ObjectStoreError, type ObjectStoreErrorCode } from './object-store.ts'
import { s3FailureOfResponse } from './s3-errors.ts'
import type { StoreFailure } from './store-failure.ts'
import { SimS3 } from './testing/sim-s3.ts'
import { XML_MARKUP_MAX, xmlRootOf } from './xml.ts'

const READ = { doing: 'read a', method: 'GET' }
const PLACE = { bucket: 'bucket', endpoint: 'https://s3', region: 'here' }

const answer = (status: number, text: string, headers = {}): SimAnswer => ({
  status,
  headers,
  body: new TextEncoder().encode(text),
})

const error = (code: string, more = ''): string =>
  `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code><Message>it &amp; that</Message>${more}</Error>`

test('error responses are classified', () => {
  const meanings: readonly [number, string, ObjectStoreErrorCode, StoreFailure['retry']][] = [
    [404, error('NoSuchKey'), 'not-found', 'never'],
    [404, '', 'unavailable', 'soon'],
    [404, '<html>no such page</html>', 'refused', 'never'],
    [404, error('NoSuchBucket'), 'refused', 'never'],
    [403, '', 'refused', 'never'],
    [400, error('SomethingNew'), 'refused', 'never'],
    [501, error('NotImplemented'), 'refused', 'never'],
    [400, error('RequestTimeout'), 'unavailable', 'soon'],
    [400, error('BadDigest'), 'corrupt', 'soon'],
    [500, error('InternalError'), 'unavailable', 'soon'],
    [502, '<html>proxy</html>', 'unavailable', 'soon'],
    [503, error('SlowDown'), 'unavailable', 'slowly'],
    [503, error('SomethingNew'), 'unavailable', 'slowly'],
    [429, '', 'unavailable', 'slowly'],
  ]
  for (const [status, text, code, retry] of meanings) {
    const refusal = s3FailureOfResponse(answer(status, text), READ, PLACE)
    assert.deepEqual([refusal.error.code, refusal.retry], [code, retry], `${status} ${text}`)
  }
  const { error: told } = s3FailureOfResponse(answer(400, error('SomethingNew')), READ, PLACE)
  assert.equal(told.message, 'read a: SomethingNew, it & that (status 400)')
  const moved = s3FailureOfResponse(answer(301, '', { 'x-amz-bucket-region': 'there' }), READ, PLACE)
  assert.match(moved.error.message, /set chronik\.s3\.region=there/)
})

/** Runs against a store whose responses to selected requests are supplied by the test. */
async function answering(
  change: (asked: string, count: number) => SimAnswer | undefined,
  body: (world: { readonly s3: SimS3; readonly simulation: Simulation }) => Promise<void>,
): Promise<void> {
  const simulation = new Simulation(1)
  const s3 = new SimS3(simulation)
  const own = s3.server.answer.bind(s3.server)
  let count = 0
  s3.server.answer = (request) => {
    const asked = `${request.method} ${[...request.url.searchParams.keys()].join()}`
    return change(asked, ++count) ?? own(request)
  }
  await simulation.settle(body({ s3, simulation }))
}

test("the store's own error is passed on, without control characters", () => {
  const xml = '<Error><Code>AccessDenied</Code><Message>no kms:Decrypt&#155;[2J</Message></Error>'
  const { error: told } = s3FailureOfResponse(answer(403, xml, { 'x-amz-request-id': 'R1' }), READ, PLACE)
  assert.match(told.message, /AccessDenied, no kms:Decrypt \[2J \(status 403, request id R1\); check/)
})

test('the client backs off for as long as Retry-After says', () =>
  answering(
    (_, count) => (count === 1 ? answer(503, error('SlowDown'), { 'retry-after': '7' }) : undefined),
    async ({ s3, simulation }) => {
      await s3.storeOf(simulation.host('node').boot()).list('')
      assert.ok(simulation.nowMs >= 7_000 && simulation.nowMs < 8_000, `${simulation.nowMs} ms`)
    },
  ))

test('a multipart completion that fails with a success status is retried', () =>
  answering(
    (asked, count) => (asked === 'POST uploadId' && count < 6 ? answer(200, error('InternalError')) : undefined),
    async ({ s3, simulation }) => {
      const store = s3.storeOf(simulation.host('node').boot(), { partBytes: 1000 })
      await store.put('a', objectBody(new Uint8Array(2000)))
      assert.equal((await store.get('a')).length, 2000)
    },
  ))

test('keys that a bulk deletion reports as failed are deleted singly', () =>
  answering(
    (asked) => {
      const refused = '<Error><Key>b</Key><Code>InternalError</Code></Error>'
      return asked === 'POST delete' ? answer(200, `<DeleteResult>${refused}</DeleteResult>`) : undefined
    },
    async ({ s3, simulation }) => {
      const store = s3.storeOf(simulation.host('node').boot())
      for (const name of ['a', 'b']) await store.put(name, objectBody(new Uint8Array(1)))
      await store.delete(['a', 'b'])
      assert.deepEqual([...s3.server.objects.keys()], ['a'])
    },
  ))

test('a range response with the wrong length or position is rejected', () =>
  answering(
    (asked) => (asked === 'GET ' ? answer(206, 'abc', { 'content-range': 'bytes 2-5/10' }) : undefined),
    async ({ s3, simulation }) => {
      const store = s3.storeOf(simulation.host('node').boot())
      await store.put('a', objectBody(new Uint8Array(10)))
      await assertObjectStoreError('unavailable', store.get('a', { from: 0, to: 3 }))
      await assertObjectStoreError('unavailable', store.get('a', { from: 2, to: 6 }))
    },
  ))

test('a response that is not S3 XML does no harm', () => {
  const rootOf = (text: string) => xmlRootOf(Buffer.from(text))?.name
  assert.equal(rootOf(`\n  ${error('A')}`), 'Error')
  for (const text of [
    error('A').slice(0, -1),
    error('&#x110000;'),
    error('&constructor;'),
    '<!DOCTYPE Error [<!ENTITY a "b">]><Error>&a;</Error>',
    `${'<A>'.repeat(100_000)}${'</A>'.repeat(100_000)}`,
    error('A', '<A/>'.repeat(XML_MARKUP_MAX)),
  ]) {
    assert.equal(rootOf(text), undefined, text.slice(0, 100))
  }
})

test('a large object is written once credentials are available again', () =>
  answering(
    () => undefined,
    async ({ s3, simulation }) => {
      let isAway = true
      const store = s3.storeOf(simulation.host('node').boot(), { partBytes: 1000 }, (keys) => ({
        current: () =>
          isAway ? Promise.reject(new ObjectStoreError('unavailable', 'nobody hands out keys')) : Promise.resolve(keys),
        renew: () => Promise.resolve(false),
      }))
      const put = (): Promise<void> => store.put('a', objectBody(new Uint8Array(2000)))
      await assertObjectStoreError('unavailable', put())
      isAway = false
      await put()
    },
  ))
