// Generates client config files for a cluster: one for Java clients and tools, and one for librdkafka, because their
// property names differ. Chronik's commands read both.

import { HTTP_ADDRESSES_PROPERTY } from '#commands/cli-common/connect/command-config.ts'
import type { SecurityProtocol } from '#foundation/security/security-protocol.ts'

export interface ClientConnectionSettings {
  /** Comma-separated `host:port` addresses. If absent, the user of the files must supply them. */
  readonly bootstrap?: string
  /** The nodes' HTTP addresses, for Chronik's own commands. */
  readonly http?: string
  readonly protocol: SecurityProtocol
  /** The path of the truststore. Undefined means that the well-known public CAs are trusted. */
  readonly authorities: string | undefined
  readonly login?: { readonly user: string; readonly password: string }
  /** A file with the client's certificate and its key. */
  readonly certificate?: string
}

export interface NamedFile {
  readonly name: string
  readonly text: string
}

export function clientFiles(name: string, access: ClientConnectionSettings): readonly NamedFile[] {
  return [
    { name: `${name}.properties`, text: forJava(name, access) },
    { name: `${name}.kcat`, text: forLibrdkafka(name, access) },
  ]
}

type Lines = readonly (readonly [name: string, value: string])[]

const when = <T>(value: T | undefined, lines: (value: T) => Lines): Lines => (value === undefined ? [] : lines(value))

const clientProperties = (access: ClientConnectionSettings): Lines => [
  ...when(access.bootstrap, (text) => [['bootstrap.servers', text]]),
  ...when(access.http, (text) => [[HTTP_ADDRESSES_PROPERTY, text]]),
  ['security.protocol', access.protocol],
  ...when(access.authorities, (path) => [
    ['ssl.truststore.type', 'PEM'],
    ['ssl.truststore.location', path],
  ]),
  ...when(access.certificate, (path) => [
    ['ssl.keystore.type', 'PEM'],
    ['ssl.keystore.location', path],
  ]),
  ...when(access.login, ({ user, password }) => [
    ['sasl.mechanism', 'SCRAM-SHA-512'],
    [
      'sasl.jaas.config',
      `org.apache.kafka.common.security.scram.ScramLoginModule required username=${quoted(user)} password=${quoted(password)};`,
    ],
  ]),
]

const forJava = (name: string, access: ClientConnectionSettings): string =>
  [
    `# For Kafka's tools and those of Chronik: --command-config ${name}.properties`,
    ...clientProperties(access).map(([key, value]) => `${key}=${escaped(value)}`),
    '',
  ].join('\n')

function forLibrdkafka(name: string, access: ClientConnectionSettings): string {
  const lines: Lines = [
    ...when(access.bootstrap, (text) => [['bootstrap.servers', text]]),
    ['security.protocol', access.protocol.toLowerCase()],
    ...when(access.authorities, (path) => [['ssl.ca.location', path]]),
    ...when(access.certificate, (path) => [
      ['ssl.certificate.location', path],
      ['ssl.key.location', path],
    ]),
    ...when(access.login, ({ user, password }) => [
      ['sasl.mechanism', 'SCRAM-SHA-512'],
      ['sasl.username', user],
      ['sasl.password', password],
    ]),
  ]
  return [
    `# For kcat and other clients with librdkafka: kcat -F ${name}.kcat`,
    ...lines.map(([key, value]) => `${key}=${value}`),
    '',
  ].join('\n')
}

/** Quotes a value for a JAAS configuration. */
const quoted = (text: string): string => `"${text.replaceAll(/["\\]/g, '\\$&')}"`

/** Escapes a value for a Java properties file, which is Latin-1 with backslash escapes. */
const escaped = (text: string): string =>
  text
    .replaceAll('\\', '\\\\')
    .replace(/^ /, '\\ ')
    .replaceAll(/[^ -~]/g, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
