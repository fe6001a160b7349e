// The providers' own libraries, which sign and verify webhooks, and the SDK of CloudEvents. None is a dependency of Chronik.

import { createRequire } from 'node:module'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import type { WebhookScheme } from '#foundation/security/webhooks/webhook.ts'
import { installFromNpm } from '../../../harness/install/provide.ts'

const PACKAGES = ['stripe@23.4.0', 'standardwebhooks@1.4.2', '@octokit/webhooks-methods@6.0.0', 'cloudevents@10.0.0']

export interface Delivery {
  readonly id: string
  readonly body: string
  readonly secret: string
  readonly atMs: number
}

export interface CloudEventMessage {
  readonly headers: Record<string, string>
  readonly body?: unknown
  readonly key?: unknown
  readonly value?: unknown
}

export interface Senders {
  /** Throws unless the request is a Standard Webhook with this secret. */
  readonly verifyStandard: (secret: string, body: string, headers: object) => void
  /** Each returns the headers of a delivery. */
  readonly sign: Readonly<Record<WebhookScheme, (delivery: Delivery) => Promise<Record<string, string>>>>
  readonly cloudEvents: {
    readonly CloudEvent: new (attributes: object) => object
    readonly HTTP: Readonly<Record<'binary' | 'structured', (event: object) => CloudEventMessage>>
    readonly Kafka: { toEvent(message: CloudEventMessage): object }
  }
}

export async function loadSenders(): Promise<Senders> {
  const directory = await installFromNpm('webhook-senders', PACKAGES)
  const require = createRequire(path.join(directory, 'index.js'))
  const stripe = require('stripe') as { webhooks: { generateTestHeaderString(options: object): string } }
  const { Webhook } = require('standardwebhooks') as {
    Webhook: new (secret: string) => {
      sign(id: string, at: Date, body: string): string
      verify(body: string, headers: object): unknown
    }
  }
  const octokitFile = path.join(directory, 'node_modules/@octokit/webhooks-methods/dist-node/index.js')
  const octokit = (await import(pathToFileURL(octokitFile).href)) as {
    sign(secret: string, body: string): Promise<string>
  }
  const secondsOf = (atMs: number): number => Math.floor(atMs / 1000)
  return {
    verifyStandard: (secret, body, headers) => void new Webhook(secret).verify(body, headers),
    cloudEvents: require('cloudevents') as Senders['cloudEvents'],
    sign: {
      github: async ({ id, body, secret }) => ({
        'x-github-delivery': id,
        'x-hub-signature-256': await octokit.sign(secret, body),
      }),
      stripe: async ({ body: payload, secret, atMs }) => ({
        'stripe-signature': stripe.webhooks.generateTestHeaderString({ payload, secret, timestamp: secondsOf(atMs) }),
      }),
      standard: async ({ id, body, secret, atMs }) => ({
        'webhook-id': id,
        'webhook-timestamp': String(secondsOf(atMs)),
        'webhook-signature': new Webhook(secret).sign(id, new Date(atMs), body),
      }),
    },
  }
}
