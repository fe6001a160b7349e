import assert from 'node:assert/strict'
import { test } from 'node:test'
import { validateBrokerConfigs } from '#foundation/base/config/validate.ts'
import { translateServerProperties } from './kafka-file.ts'

/** Parses these server.properties lines, and throws unless a node would start with them. */
function read(lines: Readonly<Record<string, string>>) {
  const properties = Object.entries(lines).map(([name, text], i) => ({ name, text, line: i + 1 }))
  const file = translateServerProperties(properties, 'server.properties')
  assert.equal(validateBrokerConfigs(Object.entries(file.content)), undefined)
  return file
}

test("Kafka's other spellings of group configs are translated", () => {
  const assignor = 'org.apache.kafka.coordinator.group.assignor'
  const file = read({
    'group.consumer.assignors': `${assignor}.RangeAssignor, uniform`,
    'group.share.assignors': `${assignor}.SimpleAssignor`,
    'group.consumer.migration.policy': 'UPGRADE',
    'transaction.max.timeout.ms': '60000',
  })
  const content = {
    'group.consumer.assignors': 'range,uniform',
    'group.share.assignors': 'simple',
    'group.consumer.migration.policy': 'upgrade',
    'transaction.max.timeout.ms': '60000',
  }
  assert.deepEqual(file, { content, places: new Map(), notes: [] })
})

test('a group or transaction setting that cannot be applied is refused like any other', () => {
  for (const [name, text] of Object.entries({
    'group.consumer.assignors': 'com.example.Assignor',
    'group.consumer.session.timeout.ms': '10000',
    'transaction.state.log.segment.bytes': '1024',
    'transaction.state.log.num.partition': '5',
  })) {
    assert.throws(() => read({ [name]: text }), new RegExp(name))
  }
})

test('a name with a no-break space is ignored with that reason, or refused if it is a security setting', () => {
  const read = (name: string) => translateServerProperties([{ name: `${name}\u00a0`, text: '1', line: 3 }], 'file')
  assert.match(read('num.partitions').notes.join(), /^line 3: its name has a no-break space/)
  assert.throws(() => read('ssl.client.auth'), /would not be enforced.*no-break space/)
})
