// The authentication methods of each Kafka client, as tested by the `logins` suite of `npm run compat` and listed in
// docs/reference/compatibility.md.

export const CLIENT_AUTH_METHODS = ['certificate', 'PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
export type ClientAuthMethod = (typeof CLIENT_AUTH_METHODS)[number]

export interface ClientAuthSupport {
  readonly client: string
  readonly ways: readonly ClientAuthMethod[]
  /** Whether the client re-authenticates on an open connection (`connections.max.reauth.ms`). */
  readonly again: boolean
}

const withoutTokens = CLIENT_AUTH_METHODS.filter((way) => way !== 'OAUTHBEARER')

export const clientAuthSupport = {
  kcat: { client: 'kcat', ways: withoutTokens, again: false },
  'confluent-1': { client: 'confluent-kafka 1.7', ways: CLIENT_AUTH_METHODS, again: false },
  'confluent-2': { client: 'confluent-kafka 2', ways: CLIENT_AUTH_METHODS, again: true },
  'kafka-python-2': { client: 'kafka-python 2', ways: CLIENT_AUTH_METHODS, again: false },
  'kafka-python-3': { client: 'kafka-python 3', ways: CLIENT_AUTH_METHODS, again: true },
  kafkajs: { client: 'kafkajs', ways: CLIENT_AUTH_METHODS, again: true },
  platformatic: { client: '@platformatic/kafka', ways: CLIENT_AUTH_METHODS, again: true },
  java: { client: 'Java kafka-clients', ways: CLIENT_AUTH_METHODS, again: true },
  'franz-go': { client: 'franz-go', ways: CLIENT_AUTH_METHODS, again: true },
  sarama: { client: 'Sarama', ways: CLIENT_AUTH_METHODS, again: true },
} as const satisfies Readonly<Record<string, ClientAuthSupport>>

export type AuthTestedClientName = keyof typeof clientAuthSupport
