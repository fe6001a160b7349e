// Tests of the config tables: parsing, validation, and the source of each value.

import assert from 'node:assert/strict'
import test from 'node:test'
import * as fc from 'fast-check'
import { allBrokerConfigs, brokerConfigs } from './broker/broker-configs.ts'
import { intConfig, LONG_MAX } from './definition.ts'
import { parseConfig } from './parse.ts'
import {
  ConfigSource,
  describeBrokerConfigs,
  describeTopicConfigs,
  overrideTopicConfigs,
  resolveBrokerConfigs,
  resolveTopicConfigs,
} from './resolve.ts'
import { topicConfigs } from './topic/topic-configs.ts'
import { dynamicBrokerConfigProblem, validateBrokerConfigs, validateTopicConfigs } from './validate.ts'

const map = (entries: Record<string, string>) => new Map(Object.entries(entries))

test('every default is valid and supported', () => {
  for (const table of [topicConfigs, allBrokerConfigs]) {
    for (const [name, definition] of Object.entries(table)) {
      const parsed = parseConfig(name, definition, definition.defaultText)
      assert.deepEqual(parsed, { ok: true, value: definition.default }, name)
      assert.match(definition.documentation, /\.$/, name)
    }
  }
})

test('any 64-bit integer parses and is clamped to a safe integer; other values are rejected', async () => {
  const definition = topicConfigs['retention.bytes']
  await fc.assert(
    fc.property(fc.bigInt({ min: -1n, max: 2n ** 63n - 1n }), (value) => {
      const parsed = parseConfig('retention.bytes', definition, String(value))
      assert.deepEqual(parsed, { ok: true, value: Math.min(Number(value), LONG_MAX) })
    }),
  )
  for (const text of ['', ' ', '1.5', '0x10', '1e3', '9223372036854775808', 'NaN', '１']) {
    assert.equal(parseConfig('retention.bytes', definition, text).ok, false, text)
  }
})

test('the error for an invalid number suggests the correct value', () => {
  const said = (name: string, text: string): string => {
    const refused = validateBrokerConfigs([[name, text]]) ?? ''
    assert.match(refused, new RegExp(`^Invalid value .* for configuration ${name}: `))
    return refused.split(': ').slice(1).join(': ')
  }
  const cases: [string, string, string][] = [
    ['log.retention.hours', '7d', '168'],
    ['log.retention.hours', '2 weeks', '336'],
    ['log.retention.ms', '1.5 h', '5400000'],
    ['log.retention.minutes', '90min', '90'],
    ['log.retention.minutes', '90000 ms', 'such as 10080'],
    ['log.segment.bytes', '512MB', '536870912'],
    ['log.retention.bytes', '10 GiB', '10737418240'],
    ['log.retention.bytes', '1,000,000', '1000000'],
    ['message.max.bytes', '2e6', '2000000'],
    ['num.partitions', '3 of them', 'such as 1'],
    ['num.partitions', '3h', 'such as 1'],
    ['log.segment.bytes', '3h', 'such as 1073741824'],
  ]
  for (const [name, text, instead] of cases) {
    const advice = instead.startsWith('such') ? `, ${instead}` : `; write ${instead}`
    assert.equal(said(name, text), `Expected a whole number${advice}`, `${name}=${text}`)
  }
})

test('range, enum and list are checked, and the message names them', () => {
  const check = (name: string, text: string) => validateTopicConfigs([[name, text]])
  assert.match(check('segment.bytes', '12') ?? '', /segment\.bytes.*at least 4096/)
  assert.match(check('segment.bytes', '2147483648') ?? '', /no more than 2147483647/)
  assert.match(check('message.timestamp.type', 'Never') ?? '', /CreateTime, LogAppendTime/)
  assert.match(check('cleanup.policy', 'shred') ?? '', /delete, compact/)
  assert.match(check('min.cleanable.dirty.ratio', '1.01') ?? '', /no more than 1/)
  assert.match(check('preallocate', 'yes') ?? '', /true or false/)
  assert.equal(check('preallocate', 'False'), undefined)
  assert.equal(check('retention.ms', ' 1000 '), undefined)
})

test('a value that Kafka accepts but Chronik does not support is rejected with a reason', () => {
  const refused: [string, string, RegExp][] = [
    ['unclean.leader.election.enable', 'true', /could lose acknowledged records/],
    ['compression.lz4.level', '12', /one lz4 level/],
    ['chronik.acks1', 'leader', /majority/],
  ]
  for (const [name, text, reason] of refused) {
    assert.match(validateTopicConfigs([[name, text]]) ?? '', reason, name)
  }
  const unclean: [string, string] = ['unclean.leader.election.enable', 'true']
  assert.equal(validateTopicConfigs([unclean], { honoured: false }), undefined)
  assert.match(validateBrokerConfigs([unclean]) ?? '', /could lose acknowledged records/)
})

test("configs that only tune Kafka's files are accepted", () => {
  const ofTopic = {
    'file.delete.delay.ms': '600000',
    preallocate: 'true',
    'segment.index.bytes': '1048576',
    'segment.jitter.ms': '60000',
  }
  assert.equal(validateTopicConfigs(Object.entries(ofTopic)), undefined)
  assert.equal(validateBrokerConfigs([['log.roll.jitter.hours', '1']]), undefined)
})

test('the JWKS URL must point to a secure source', () => {
  const refused = (url: string) =>
    validateBrokerConfigs([['sasl.oauthbearer.jwks.endpoint.url', url]])
      ?.split(': ')
      .at(-1)
  for (const url of [
    'https://id.example.com/a/keys?app=1',
    'http://127.0.0.1:8080/keys',
    'http://[::1]/keys',
    'http://localhost/',
    'file:///a/b.json',
  ]) {
    assert.equal(refused(url), undefined, url)
  }
  assert.match(refused('http://id.example.com/keys') ?? '', /^over http, an attacker/)
  for (const url of ['ftp://a/b', 'keys.json', 'file://host/a', 'https://']) {
    assert.match(refused(url) ?? '', /^(give|use) https/)
  }
  assert.match(refused('https://me:secret@id/keys') ?? '', /^leave out the user/)
})

test('cleanup policies and compaction lags are validated', () => {
  for (const policy of ['compact', 'delete', 'compact,delete', '']) {
    assert.equal(validateTopicConfigs([['cleanup.policy', policy]]), undefined)
  }
  const lags = (min: string, max: string): string | undefined =>
    validateTopicConfigs([
      ['min.compaction.lag.ms', min],
      ['max.compaction.lag.ms', max],
    ])
  assert.equal(lags('5', '5'), undefined)
  assert.match(lags('6', '5') ?? '', /min\.compaction\.lag\.ms \(6\) is greater/)
})

test('unknown names are rejected, including inherited object properties', () => {
  assert.match(validateTopicConfigs([['retention', '1']]) ?? '', /Unknown topic config name/)
  assert.match(validateTopicConfigs([['toString', '1']]) ?? '', /Unknown topic config name/)
  assert.match(validateTopicConfigs([['retention.ms', null]]) ?? '', /Null value/)
  assert.match(validateBrokerConfigs([['retention.ms', '1']]) ?? '', /Unknown broker config name/)
  assert.match(validateBrokerConfigs([['num.io.threads', '8']]) ?? '', /io\.threads .*event loop/)
  assert.match(dynamicBrokerConfigProblem('num.io.threads', true) ?? '', /io\.threads .*event loop/)
})

test('a topic override takes precedence over broker synonyms, and a finer time unit over a coarser one', () => {
  const staticBroker = map({ 'log.retention.hours': '2', 'log.retention.minutes': '3' })
  assert.equal(resolveTopicConfigs({ staticBroker })['retention.ms'], 180_000)
  const dynamic = { staticBroker, dynamicDefaultBroker: map({ 'log.retention.hours': '1' }) }
  assert.equal(resolveTopicConfigs(dynamic)['retention.ms'], 180_000)
  const topic = map({ 'retention.ms': '7' })
  const [entry] = describeTopicConfigs({ ...dynamic, topic }, ['retention.ms'])
  assert.deepEqual(
    [entry?.value, entry?.source, entry?.synonyms],
    [
      '7',
      ConfigSource.topic,
      [
        { name: 'retention.ms', value: '7', source: 1 },
        { name: 'log.retention.minutes', value: '3', source: 4 },
        { name: 'log.retention.hours', value: '1', source: 3 },
        { name: 'log.retention.hours', value: '2', source: 4 },
        { name: 'log.retention.hours', value: '168', source: 5 },
      ],
    ],
  )
})

test('defaults are shown with their source, in the unit of the config', () => {
  const staticBroker = new Map<string, string>()
  const [retention] = describeTopicConfigs({ staticBroker }, ['retention.ms', 'nonsense'])
  assert.deepEqual([retention?.value, retention?.source], ['604800000', ConfigSource.default])
  const [flush] = describeTopicConfigs({ staticBroker }, ['flush.ms'])
  assert.equal(flush?.value, '9223372036854775807')
  assert.equal(resolveTopicConfigs({ staticBroker })['flush.ms'], LONG_MAX)
  const hours = resolveTopicConfigs({ staticBroker: map({ 'log.retention.hours': '-1' }) })
  assert.equal(hours['retention.ms'], -1)
})

test('broker configs: typed values, read-only ones are marked', () => {
  const staticBroker = map({ 'num.partitions': '4', 'auto.create.topics.enable': 'false' })
  const values = resolveBrokerConfigs({ staticBroker })
  assert.equal(values['num.partitions'] satisfies number, 4)
  assert.equal(values['auto.create.topics.enable'] satisfies boolean, false)
  const described = describeBrokerConfigs({ staticBroker }, ['num.partitions', 'log.retention.ms'])
  const readOnly = described.map((entry) => [entry.name, entry.readOnly])
  assert.deepEqual(
    new Map(readOnly as [string, boolean][]),
    new Map([
      ['num.partitions', true],
      ['log.retention.ms', false],
    ]),
  )
  assert.match(dynamicBrokerConfigProblem('num.partitions', true) ?? '', /while the broker runs/)
  assert.equal(dynamicBrokerConfigProblem('log.retention.ms', true), undefined)
})

test("a topic's described configs are valid in Kafka, unless one was set to a Chronik-only value", () => {
  const staticBroker = new Map<string, string>()
  const names = (topic: Record<string, string>) =>
    describeTopicConfigs({ staticBroker, topic: map(topic) })
      .map(({ name }) => name)
      .filter((name) => /^(chronik|confluent)\./.test(name))
  assert.deepEqual(names({}), [])
  assert.deepEqual(names({ 'chronik.acks1': 'majority' }), ['chronik.acks1'])
  assert.equal(describeTopicConfigs({ staticBroker }, ['chronik.acks1']).length, 1)
})

test('a definition cannot be reached by two names with different defaults', () => {
  const derived = Object.entries(allBrokerConfigs).filter(([name]) => !(name in brokerConfigs))
  assert.ok(derived.length > 25)
  assert.deepEqual(
    allBrokerConfigs['message.max.bytes']?.default,
    intConfig({ default: 1_048_588, documentation: '.' }).default,
  )
})

test('applying topic overrides to the resolved defaults gives the same result as resolving every config', () => {
  const staticBroker = new Map([
    ['log.retention.hours', '5'],
    ['log.cleanup.policy', 'compact'],
  ])
  const inherited = resolveTopicConfigs({ staticBroker })
  const none = new Map<string, string>()
  const some = new Map([
    ['retention.ms', '77'],
    ['cleanup.policy', 'delete'],
  ])
  for (const topic of [none, some]) {
    const whole = resolveTopicConfigs({ staticBroker, topic })
    assert.deepEqual(overrideTopicConfigs(inherited, topic), whole)
  }
})

test('an unset broker config shows the value that its synonym sets, as a whole number of its type', () => {
  for (const [name, value, other, shown] of [
    ['log.retention.hours', '24', 'log.retention.ms', '86400000'],
    ['log.retention.hours', '24', 'log.retention.minutes', '1440'],
    ['log.retention.ms', '-1', 'log.retention.hours', '-1'],
    ['log.retention.minutes', '90', 'log.retention.hours', '2'],
    ['log.retention.ms', '1', 'log.retention.minutes', '1'],
    ['log.retention.ms', '9223372036854775807', 'log.retention.hours', '2147483647'],
    ['log.roll.ms', '7200000', 'log.roll.hours', '2'],
  ] as const) {
    const [config] = describeBrokerConfigs({ staticBroker: map({ [name]: value }) }, [other])
    assert.deepEqual([config!.value, config!.source], [shown, ConfigSource.default])
    assert.ok(config!.definition.documentation.includes(`${name}=${value} applies`))
  }
})
