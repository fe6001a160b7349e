// Third-party clients connect over TLS and authenticate with client certificates.

import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { TestAuthority } from '#foundation/env/node/testing/certificates.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import { Chronik } from '#node/server/chronik.ts'

const TOPIC = 'sealed'

test('kafkajs produces and @platformatic/kafka consumes, each with its own client certificate', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'chronik-encryption-'))
  const file = (name: string, ...contents: readonly Uint8Array[]): string => {
    writeFileSync(join(directory, name), Buffer.concat(contents))
    return join(directory, name)
  }
  const authority = new TestAuthority('authority')
  const own = authority.identity('node')
  const requesters = new Set<string>()
  const allows = ({ principal, listener }: Requester): boolean => {
    requesters.add(`${listener} ${principal.type}:${principal.name}`)
    return true
  }
  const node = await Chronik.start({
    listeners: [{ name: 'LAN', securityProtocol: 'SSL', host: '127.0.0.1', port: 0 }],
    config: {
      'group.initial.rebalance.delay.ms': '0',
      'listener.name.lan.ssl.keystore.location': file('node.pem', own.certificates, own.key),
      'ssl.truststore.location': file('authority.pem', authority.certificate),
      'ssl.client.auth': 'required',
      'ssl.principal.mapping.rules': 'RULE:^CN=(.*)$/$1/U',
    },
    authorizer: { allows, allowsAny: allows },
  })
  const tlsOf = (name: string) => {
    const { certificates, key } = authority.identity(name)
    const [ca, cert] = [authority.certificate, certificates].map((pem) => Buffer.from(pem))
    return { ca: ca!, cert: cert!, key: Buffer.from(key) }
  }
  try {
    const kafka = new Kafka({
      brokers: [node.bootstrap],
      ssl: { ...tlsOf('writer'), servername: 'localhost' },
      logLevel: logLevel.ERROR,
    })
    const producer = kafka.producer()
    await producer.connect()
    await producer.send({ topic: TOPIC, messages: [{ value: 'from kafkajs' }] })
    await producer.disconnect()

    const base = {
      clientId: 'reader',
      bootstrapBrokers: [node.bootstrap],
      tls: { ...tlsOf('reader'), servername: 'localhost' },
    }
    const other = new Producer({ ...base, serializers: stringSerializers })
    await other.send({ messages: [{ topic: TOPIC, value: 'from platformatic' }] })
    await other.close()
    const consumer = new Consumer({ ...base, groupId: 'readers', deserializers: stringDeserializers })
    const stream = await consumer.consume({ topics: [TOPIC], mode: 'earliest' })
    const read: string[] = []
    for await (const { value } of stream) {
      read.push(value)
      if (read.length === 2) break
    }
    await consumer.close(true)
    assert.deepEqual(read, ['from kafkajs', 'from platformatic'])
    assert.deepEqual([...requesters].toSorted(), ['LAN User:READER', 'LAN User:WRITER'])
  } finally {
    await node.stop()
    rmSync(directory, { recursive: true })
  }
})
