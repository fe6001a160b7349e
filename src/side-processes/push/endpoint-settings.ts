// The settings of an *endpoint*: a URL that gets every record of a topic as a webhook.

import { PUSH_GROUP_PREFIX } from '#foundation/base/features/push-terms.ts'
import type { Subnet } from '#foundation/security/acls/subnet.ts'

export interface EndpointSettings {
  readonly name: string
  readonly topic: string
  readonly url: string
  /** Of Standard Webhooks. Each signs every request, so there are two during a rotation. */
  readonly secrets: readonly string[]
  /** Where the endpoint begins when it first gets the topic. */
  readonly from: 'beginning' | 'end'
  /** The most requests at once, of each process. */
  readonly concurrency: number
  /** The most requests a second, of all processes. */
  readonly rate: number | undefined
  readonly timeoutMs: number
  readonly attempts: number
  /** The wait before the first retry. Each further one waits twice as long. */
  readonly backoffMs: number
  readonly allowedSubnets: readonly Subnet[]
  /** PEM CA certificates, in place of the public ones. */
  readonly authorities: string | undefined
}

/** The attempts span almost two days. */
export const ENDPOINT_DEFAULTS = {
  from: 'end',
  concurrency: 16,
  timeoutMs: 15_000,
  attempts: 16,
  backoffMs: 5_000,
} as const

export const pushGroupOf = (name: string): string => PUSH_GROUP_PREFIX + name

/** With an empty name, the prefix that all endpoints of the topic share. */
export const pushDeadLetterTopicOf = (topic: string, name: string): string => `dlq.${topic}.push.${name}`
