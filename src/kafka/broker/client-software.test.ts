import assert from 'node:assert/strict'
import { test } from 'node:test'
import { identifySoftware, unknownSoftware } from './client-software.ts'

function isLibrdkafka(client: string): boolean {
  const [name = '', version = ''] = client.split(' ')
  const software = unknownSoftware()
  identifySoftware(software, { name, version })
  return software.isLibrdkafka
}

test('librdkafka is recognized under the names of its bindings, and by a version that mentions it', () => {
  const clients = [
    'librdkafka 2.16.0',
    'confluent-kafka-python 2.16.2-rdkafka-2.16.0',
    'confluent-kafka-go 2.16.0',
    'confluent-kafka-dotnet 2.16.0',
    'confluent-kafka-javascript 1.8.0-librdkafka-2.16.0',
    'karafka v2.5.0-rdkafka-ruby-v0.22.0-librdkafka-v2.8.0',
    'ClickHouse v25.8.1.1-lts',
    'another-binding 1.0-librdkafka-2.16.0',
  ]
  for (const client of clients) assert.ok(isLibrdkafka(client), client)
})

test('clients with a protocol implementation of their own are not taken for librdkafka', () => {
  for (const name of ['apache-kafka-java', 'kafka-python', 'aiokafka', 'kafka-go', 'kgo', 'sarama', 'chronik']) {
    assert.ok(!isLibrdkafka(`${name} 2.16.0`), name)
  }
  assert.ok(!unknownSoftware().isLibrdkafka)
})
