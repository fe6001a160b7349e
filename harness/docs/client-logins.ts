// The authentication methods of each Kafka client, as tested by the `logins` suite of `npm run compat` and listed in
// docs/reference/compatibility.md.

export const LOGIN_WAYS = ['certificate', 'PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
export type LoginWay = (typeof LOGIN_WAYS)[number]

export interface ClientLogins {
  readonly client: string
  readonly ways: readonly LoginWay[]
  /** Whether the client re-authenticates on an open connection (`connections.max.reauth.ms`). */
  readonly again: boolean
}

const withoutTokens = LOGIN_WAYS.filter((way) => way !== 'OAUTHBEARER')

export const clientLogins = {
  kcat: { client: 'kcat', ways: withoutTokens, again: false },
  'confluent-1': { client: 'confluent-kafka 1.7', ways: LOGIN_WAYS, again: false },
  'confluent-2': { client: 'confluent-kafka 2', ways: LOGIN_WAYS, again: true },
  'kafka-python-2': { client: 'kafka-python 2', ways: LOGIN_WAYS, again: false },
  'kafka-python-3': { client: 'kafka-python 3', ways: LOGIN_WAYS, again: true },
  kafkajs: { client: 'kafkajs', ways: LOGIN_WAYS, again: true },
  platformatic: { client: '@platformatic/kafka', ways: LOGIN_WAYS, again: true },
  java: { client: 'Java kafka-clients', ways: LOGIN_WAYS, again: true },
  'franz-go': { client: 'franz-go', ways: LOGIN_WAYS, again: true },
  sarama: { client: 'Sarama', ways: LOGIN_WAYS, again: true },
} as const satisfies Readonly<Record<string, ClientLogins>>

export type LoginClientName = keyof typeof clientLogins
