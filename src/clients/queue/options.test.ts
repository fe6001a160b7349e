import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { jobRecordOf } from './job-record.ts'
import { queueSettingsOf, workerSettingsOf } from './options.ts'

const bootstrap = 'a:1'

test('options of a queue or a worker that are not valid are refused, without showing a secret', () => {
  const refused: [object, RegExp][] = [
    [{ bootstrap: undefined }, /bootstrap must be a broker's address/],
    [{ bootstrap: 'localhost' }, /has no port/],
    [{ concurency: 2 }, /did you mean concurrency\?/],
    [{ connection: {} }, /unknown property "connection".*use bootstrap/],
    [{ ssl: true }, /use tls$/],
    [{ deadLetterTopic: 'dlq:q' }, /deadLetterTopic must be a topic's name/],
    [{ concurrency: 0 }, /concurrency must be an integer from 1/],
    [{ attempts: 1001 }, /attempts must be an integer from 1 to 1000/],
    [{ group: '' }, /group must be a string that is not empty/],
    [{ deadLetterTopic: 'q' }, /must not be the queue's own topic/],
    [{ encoding: 'xml' }, /json, text or bytes/],
    [{ tls: { rejectUnauthorized: false } }, /unknown property "rejectUnauthorized"/],
    [{ tls: { ca: 'ca.pem' } }, /contents of a PEM file/],
    [{ tls: { key: 'hunter2' } }, /must be given together/],
    [{ sasl: 'alice:hunter2' }, /sasl must be an object/],
    [{ sasl: { mechanism: 'aws', password: 'hunter2' } }, /SCRAM-SHA-512 or OAUTHBEARER/],
    [{ sasl: { mechanism: 'gssapi', password: 'hunter2' } }, /unknown property "password"/],
    [{ sasl: { mechanism: 'GSSAPI', keytab: 'file' } }, /needs sasl.principal/],
    [{ sasl: { mechanism: 'plain', username: 'alice' } }, /sasl.password/],
    [{ sasl: { mechanism: 'oauthbearer', token: 'hunter2' } }, /must be a function/],
  ]
  for (const [options, message] of refused) {
    const isExpected = (error: Error): boolean =>
      error instanceof TypeError && message.test(error.message) && !error.message.includes('hunter2')
    assert.throws(() => workerSettingsOf('q', { bootstrap, ...options }), isExpected, String(message))
  }
  assert.throws(() => queueSettingsOf(undefined, { bootstrap }), /the queue's name must be a string/)
  assert.throws(() => queueSettingsOf('a:b', { bootstrap }), /ASCII letters, digits, .* not 'a:b'/)
  assert.equal(queueSettingsOf('q', { bootstrap: ['a:1, b:2', '[::1]:3'] }).connection.bootstrap.length, 3)
})

test('options of a job that are not valid are refused', () => {
  const env = new Simulation(1).host('program').boot()
  const recordOf = (options: unknown) => jobRecordOf(env, Buffer.from('1'), options)
  const refused: [unknown, RegExp][] = [
    [{ to: 'a@example.com' }, /the call is add\(data, options\)/],
    [{ attempts: 0 }, /attempts must be an integer from 1 to 1000/],
    [{ backoff: 2 ** 32 }, /backoff must be an integer/],
    [{ backoff: { type: 'custom', delay: 1 } }, /fixed or exponential/],
    [{ backoff: { type: 'fixed', delay: 1, jitter: NaN } }, /jitter must be/],
    [{ timeout: 0 }, /timeout must be/],
    [{ priority: -1 }, /priority/],
    [{ priority: 2 ** 21 + 1 }, /priority/],
    [{ repeat: {} }, /either every or pattern/],
    [{ repeat: { every: 99 } }, /every must be an integer from 100/],
    [{ repeat: { every: 100 }, delay: 1 }, /startDate instead/],
    [{ repeat: { every: 100 }, deduplication: {} }, /not both/],
    [{ deduplication: {} }, /deduplication.id must be a string/],
    [{ deduplication: { id: 'a', ttl: null } }, /ttl must be an integer/],
    [{ deduplication: { id: 'a', extend: true, replace: true } }, /only together/],
    [{ deduplication: { id: 'a'.repeat(513), ttl: 1 } }, /at most 512 bytes/],
    [{ deduplication: { id: 'a', ttl: 1, replace: true } }, /only together/],
    [{ jobId: 7 }, /jobId must be a string/],
    [{ jobId: 'a'.repeat(979) }, /at most 978 bytes/],
    [{ delay: 1, at: new Date() }, /not both/],
    [{ delay: -1 }, /delay must be/],
    [{ delay: '10' }, /delay must be/],
    [{ at: new Date(NaN) }, /at must be a valid Date/],
    [{ at: 1_900_000_000 }, /^at: /],
    [{ at: '2031-01-01 10:00' }, /^at: /],
    [{ delay: 1, jobId: 'ü'.repeat(513) }, /at most 1024 bytes/],
    [{ delay: 1, jobId: '\ud800' }, /lone surrogates/],
    [{ headers: { 'chronik-deliver-at': '1' } }, /reserved/],
    [{ headers: { count: 1 } }, /header count must be a string/],
  ]
  for (const [options, message] of refused) assert.throws(() => recordOf(options), { name: 'TypeError', message })
  assert.equal(recordOf({ delay: 0 }).scheduleId, undefined)
})
