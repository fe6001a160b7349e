// Authenticates the sender of a webhook by its signature (decision 0222). The sender becomes the principal
// `Webhook:TOPIC`, and only for a POST to that topic's events route.

import type { Counter, LabelledMetric, Metrics } from '#foundation/base/metrics/registry.ts'
import type { Env } from '#foundation/env/env.ts'
import type { HttpRequest, HttpResponse } from '#foundation/env/http.ts'
import { SeldomLog } from '#foundation/env/seldom-log.ts'
import { auditActorLogFields, FailedLoginLog } from '#foundation/security/audit.ts'
import { principalText, webhookPrincipal } from '#foundation/security/identity/principal.ts'
import {
  challengeResponseOf,
  isSignatureFresh,
  isSignedWith,
  readWebhookSignature,
  WEBHOOK_TOLERANCE_MS,
  webhookKeyOf,
  type WebhookSignature,
} from '#foundation/security/webhooks/webhook-signatures.ts'
import {
  liveSecretsOf,
  type Webhook,
  type WebhookScheme,
  type WebhookSecret,
} from '#foundation/security/webhooks/webhook.ts'
import type { MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import { pathParams } from '../api/path-params.ts'
import { API_PATH, EVENTS_ROUTE } from '../api-path.ts'
import { ApiError } from '../errors.ts'
import type { IdentifiedCaller } from './callers.ts'
import { HTTP_LISTENER } from './credentials.ts'

export interface WebhookCallersOptions {
  readonly env: Pick<Env, 'clock' | 'log'>
  readonly metrics: Metrics
  readonly image: () => Pick<MetadataImage, 'topics' | 'webhooks'>
}

/** It has no headers if it was refused while its body was being read. */
type RefusedPost = Pick<HttpRequest, 'path' | 'query'> & Partial<Pick<HttpRequest, 'headers'>>

const ROUTE_SEGMENTS = `${API_PATH}${EVENTS_ROUTE}`.split('/')
const SECRETS_MAX = 2
const LOGGED_RESPONSE_LENGTH_MAX = 300
/** Stands in for a missing secret. What it verifies is never accepted. */
const DECOY_KEY = new Uint8Array(32)
/** The same for every cause, so that nobody learns which topics exist or have a secret. */
const REFUSED =
  "the signature does not match a webhook secret of this topic, or that secret has expired; the node's log says why"

export class WebhookCallers {
  readonly #options: WebhookCallersOptions
  readonly #failedLogins: FailedLoginLog
  readonly #logins: SeldomLog
  readonly #signatures: LabelledMetric<Counter>
  readonly #refusalLog: SeldomLog
  readonly #refusals: LabelledMetric<Counter>
  /** The headers of the requests whose signatures were made with a secret of their topic. */
  readonly #authentic = new WeakSet<HttpRequest['headers']>()

  constructor(options: WebhookCallersOptions) {
    this.#options = options
    this.#failedLogins = new FailedLoginLog(options.env)
    this.#logins = new SeldomLog(options.env)
    this.#signatures = options.metrics.counters(SIGNATURES)
    for (const result of ['valid', 'wrong', 'expired', 'stale']) this.#signatures.of(result)
    this.#refusalLog = new SeldomLog(options.env)
    this.#refusals = options.metrics.counters(REFUSALS)
    for (const reason of REFUSAL_REASONS) this.#refusals.of(reason)
  }

  /** The scheme of the secret of the topic whose events route this is, if it has one. */
  schemeAt(path: string, query = ''): WebhookScheme | undefined {
    const { topics, webhooks } = this.#options.image()
    return webhooks.get(topics.get(topicAt(path, query))?.id ?? '')?.scheme
  }

  /** Call for a post that gets an error, because its sender may never send it again. */
  refused(request: RefusedPost, status: number, response: string): void {
    const { path, query, headers } = request
    if (this.schemeAt(path, query) === undefined) return
    const isAuthentic = headers !== undefined && this.#authentic.has(headers)
    const [topic, reason] = [topicAt(path, query), refusalReasonOf(status, isAuthentic)]
    this.#refusals.of(reason).add()
    // The audit log has the cause of a wrong signature.
    if (status === 401) return
    const fields = { topic, status, response: response.slice(0, LOGGED_RESPONSE_LENGTH_MAX).trimEnd() }
    this.#refusalLog.write('warn', `${topic} ${status}`, 'a webhook delivery was refused', fields)
  }

  /** Responds to the endpoint verification of Standard Webhooks, which is no delivery. Throws ApiError. */
  answerChallenge(request: HttpRequest, challenge: string): HttpResponse {
    const key = webhookKeyOf('standard', this.#verify(request, 'standard').secret.text)
    const headers = { 'webhook-challenge-response': challengeResponseOf(key, challenge) }
    return { status: 204, contentType: 'application/json', body: '', headers }
  }

  /** The request must be a POST to the events route, with a signature header of the scheme. Throws ApiError. */
  identify(request: HttpRequest, scheme: WebhookScheme): IdentifiedCaller {
    return this.#verify(request, scheme).caller
  }

  #verify(request: HttpRequest, scheme: WebhookScheme): { caller: IdentifiedCaller; secret: WebhookSecret } {
    const { env, image } = this.#options
    const name = pathParams(ROUTE_SEGMENTS, request.path.split('/'), request.query).params['name'] ?? ''
    const topicId = image().topics.get(name)?.id ?? ''
    const webhook = image().webhooks.get(topicId)
    const signature = readWebhookSignature(scheme, request.headers)
    const nowMs = env.clock.nowMs()
    const secrets = webhook?.scheme === scheme ? [webhook.current, ...(webhook.previous ? [webhook.previous] : [])] : []
    const secret = matchingSecret(secrets, signature, request.bytes ?? new Uint8Array())
    const principal = webhookPrincipal(name)
    const from = {
      host: request.remoteHost,
      listener: HTTP_LISTENER,
      via: 'http',
      mechanism: `webhook-${scheme}`,
    } as const
    const refusal = (result: string, reason: string, message: string): ApiError => {
      this.#signatures.of(result).add()
      this.#failedLogins.record({ ...from, user: topicId === '' ? undefined : principalText(principal), reason })
      return new ApiError('UNAUTHORIZED', message)
    }
    if (webhook === undefined || secret === undefined) {
      throw refusal('wrong', topicId === '' ? 'there is no such topic' : whyWrong(webhook, signature), REFUSED)
    }
    this.#authentic.add(request.headers)
    if (!liveSecretsOf(webhook, nowMs).includes(secret)) {
      throw refusal('expired', 'the sender still uses the previous secret, which has expired', REFUSED)
    }
    if (!isSignatureFresh(signature, nowMs)) {
      const reason = `the signature's time is more than ${WEBHOOK_TOLERANCE_MS / 60_000} minutes from the node's clock`
      throw refusal('stale', reason, reason)
    }
    this.#signatures.of('valid').add()
    const used = secret === webhook.current ? 'current' : 'previous'
    this.#logins.write('info', `${topicId} ${secret.createdMs} ${used}`, 'a webhook signature was accepted', {
      ...auditActorLogFields({ principal, clientHost: from.host, listener: from.listener, via: from.via }),
      action: 'login',
      outcome: 'done',
      mechanism: from.mechanism,
      signedWith: used,
    })
    const holds = (): boolean => {
      const now = image().webhooks.get(topicId)
      return now?.scheme === scheme && liveSecretsOf(now, env.clock.nowMs()).some(({ text }) => text === secret.text)
    }
    return { caller: { principal, by: 'token', holds }, secret }
  }
}

/** Empty if the path is malformed. */
function topicAt(path: string, query: string): string {
  try {
    return pathParams(ROUTE_SEGMENTS, path.split('/'), query).params['name'] ?? ''
  } catch (error) {
    if (error instanceof ApiError) return ''
    throw error
  }
}

const REFUSAL_REASONS = ['signature', 'denied', 'content', 'unavailable', 'unverified'] as const

/** Anybody can cause `unverified`. `unavailable` is a fault of the node, whoever has sent the post. */
function refusalReasonOf(status: number, isAuthentic: boolean): (typeof REFUSAL_REASONS)[number] {
  if (!isAuthentic && status < 500) return 'unverified'
  if (status === 401) return 'signature'
  if (status === 403) return 'denied'
  return status === 429 || status >= 500 ? 'unavailable' : 'content'
}

/** A refusal always costs the same number of HMACs, so that its time does not show whether the topic has secrets. */
function matchingSecret(
  secrets: readonly WebhookSecret[],
  signature: WebhookSignature,
  body: Uint8Array,
): WebhookSecret | undefined {
  for (let i = 0; i < SECRETS_MAX; i++) {
    const secret = secrets[i]
    const key = secret === undefined ? DECOY_KEY : webhookKeyOf(signature.scheme, secret.text)
    if (isSignedWith(key, signature, body) && secret !== undefined) return secret
  }
  return undefined
}

function whyWrong(webhook: Webhook | undefined, { scheme, macs }: WebhookSignature): string {
  if (webhook === undefined) return 'the topic has no webhook secret'
  if (webhook.scheme !== scheme) return `the topic's secret is for the scheme ${webhook.scheme}`
  return macs.length === 0
    ? 'the signature headers are malformed or incomplete'
    : 'the sender has another secret, or the body was changed on its way'
}

const SIGNATURES = {
  name: 'chronik_webhook_signatures_total',
  help: 'Signed webhook requests by result: valid, wrong, expired (a secret that a rotation has ended) or stale',
  labels: ['result'],
}

const REFUSALS = {
  name: 'chronik_webhook_refusals_total',
  help:
    'Refused posts to a topic with a webhook secret, by reason: unverified, signature (expired or stale), denied, ' +
    'content or unavailable',
  labels: ['reason'],
}
