// The connection to an external Iceberg REST catalog, which all tables of a process share: its path prefix and its
// access token. Credentials go only to the configured URLs. Redirects are not followed, and the server's config cannot
// name another address.

import { tryParseJson } from '#foundation/base/try-parse.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import type { OutgoingAnswer, OutgoingRequest } from '#foundation/env/outgoing-http.ts'
import { json } from '#foundation/protocol/json.ts'
import { printIcebergJson } from '../../table/metadata.ts'
import { IcebergTableError } from '../../table/table-error.ts'
import { isHeaderValue, parseRestCatalogSettings, type RestCatalogSettings } from './rest-properties.ts'

export interface RestCatalogClientOptions {
  readonly env: Pick<Env, 'clock' | 'outgoingHttp'>
  readonly url: string
  readonly properties?: Readonly<Record<string, string>>
  /** The PEM CA certificates that verify the catalog and its token endpoint. Default: the well-known public CAs. */
  readonly authorities?: Uint8Array | undefined
}

const TIMEOUT_MS = 60_000
const RESPONSE_BYTES_MAX = 64 * 1024 * 1024
const QUOTED_LENGTH_MAX = 300
/** A token is replaced after this share of its lifetime. */
const TOKEN_USE_SHARE = 0.9
/** 419 is the REST specification's status for an expired token. */
const UNAUTHENTICATED: readonly number[] = [401, 419]

const configResponse = json.object({
  defaults: json.optional(json.object({ prefix: json.optional(json.string) })),
  overrides: json.optional(json.object({ prefix: json.optional(json.string) })),
})
const tokenResponse = json.object({
  access_token: json.where<string>('a token', (value) => typeof value === 'string' && isHeaderValue(value)),
  expires_in: json.optional(json.nullable(json.number)),
})
const errorResponse = json.object({ error: json.object({ message: json.string }) })

export class RestCatalogClient {
  readonly #options: RestCatalogClientOptions
  readonly #settings: RestCatalogSettings
  /** The URL below which the namespaces are. */
  #root: string | undefined
  #token: { readonly text: string; readonly renewAtMs: number } | undefined
  #tokenRequest: Promise<string> | undefined

  /** Throws a usage error for an invalid URL or property. It sends no request. */
  constructor(options: RestCatalogClientOptions) {
    this.#options = options
    this.#settings = parseRestCatalogSettings(options.url, options.properties ?? {})
  }

  get url(): string {
    return this.#settings.url
  }

  get namespace(): readonly string[] {
    return this.#settings.namespace
  }

  /**
   * Sends a GET, or a POST if there is a body. Returns the NetError if no response arrives: the request may then have
   * taken effect. Throws IcebergTableError if the request cannot be sent.
   */
  async request(path: string, body?: unknown): Promise<OutgoingAnswer | NetError> {
    this.#root ??= await this.#fetchRoot()
    return this.#sendAuthenticated(`${this.#root}/${path}`, body === undefined ? undefined : printIcebergJson(body))
  }

  /** `action` completes "could not …". */
  errorOf(answer: OutgoingAnswer | NetError, action: string): IcebergTableError {
    const start = `The catalog ${this.url} could not ${action}`
    if (answer instanceof NetError) return new IcebergTableError('unavailable', `${start}: ${answer.message}.`)
    const { status } = answer
    const message = bodyOf(answer, errorResponse)?.error.message
    const quoted =
      message === undefined ? '' : `, ${escapeControlCharacters(this.#redacted(message).slice(0, QUOTED_LENGTH_MAX))}`
    const isTransient = status >= 500 || status === 408 || status === 429
    return new IcebergTableError(
      isTransient ? 'unavailable' : 'refused',
      `${start}: HTTP ${status}${quoted}.${adviceFor(status)}`,
    )
  }

  /** A server may repeat the request's credentials in its error, and the message ends up in the table's status. */
  #redacted(message: string): string {
    const { token, oauth, headers } = this.#settings
    const secret = new URLSearchParams(oauth?.form).get('client_secret')
    return [token, this.#token?.text, oauth?.form, secret, ...Object.values(headers)].reduce<string>(
      (text, credential) => (credential ? text.replaceAll(credential, '[hidden]') : text),
      message,
    )
  }

  async #fetchRoot(): Promise<string> {
    const { url, warehouse } = this.#settings
    const query = warehouse === undefined ? '' : `?${new URLSearchParams({ warehouse }).toString()}`
    const answer = await this.#sendAuthenticated(`${url}/v1/config${query}`, undefined)
    const config = answer instanceof NetError || answer.status !== 200 ? undefined : bodyOf(answer, configResponse)
    if (config === undefined) throw this.errorOf(answer, 'return its config')
    const prefix = config.overrides?.prefix ?? this.#settings.prefix ?? config.defaults?.prefix ?? ''
    // Catalogs send the prefix as it belongs in the path, with its slashes and escapes.
    const root = `${url}/v1/${prefix}`.replace(/\/+$/, '')
    if (!/[?#]/.test(prefix) && `${new URL(root).href}/`.startsWith(`${url}/v1/`)) return root
    throw new IcebergTableError('refused', `The prefix of the catalog ${url} is not a path below it.`)
  }

  async #sendAuthenticated(url: string, body: string | undefined): Promise<OutgoingAnswer | NetError> {
    const send = async () => {
      const token = this.#settings.token ?? (await this.#accessToken())
      const headers = {
        accept: 'application/json',
        ...(body !== undefined && { 'content-type': 'application/json' }),
        ...this.#settings.headers,
        ...(token !== undefined && { authorization: `Bearer ${token}` }),
      }
      return this.#send({ url, headers, ...(body !== undefined && { method: 'POST', body }) })
    }
    const answer = await send()
    if (answer instanceof NetError || !UNAUTHENTICATED.includes(answer.status)) return answer
    if (this.#settings.oauth === undefined) return answer
    // The token may have been revoked. The request was rejected, so it is safe to repeat.
    this.#token = undefined
    return send()
  }

  async #accessToken(): Promise<string | undefined> {
    const { oauth } = this.#settings
    if (oauth === undefined) return undefined
    if (this.#token !== undefined && this.#options.env.clock.monotonicMs() < this.#token.renewAtMs) {
      return this.#token.text
    }
    this.#tokenRequest ??= this.#fetchToken(oauth).finally(() => (this.#tokenRequest = undefined))
    return this.#tokenRequest
  }

  async #fetchToken({ url, form }: NonNullable<RestCatalogSettings['oauth']>): Promise<string> {
    const startMs = this.#options.env.clock.monotonicMs()
    const isCatalog = new URL(url).origin === new URL(this.url).origin
    const headers = { ...(isCatalog && this.#settings.headers), 'content-type': 'application/x-www-form-urlencoded' }
    const answer = await this.#send({ url, method: 'POST', headers, body: form })
    const token = answer instanceof NetError || answer.status !== 200 ? undefined : bodyOf(answer, tokenResponse)
    if (token === undefined) throw this.errorOf(answer, `exchange the credential for a token at ${url}`)
    const lifetimeMs = 1000 * (token.expires_in ?? Infinity)
    this.#token = { text: token.access_token, renewAtMs: startMs + TOKEN_USE_SHARE * lifetimeMs }
    return token.access_token
  }

  async #send(
    request: Pick<OutgoingRequest, 'url' | 'method' | 'headers' | 'body'>,
  ): Promise<OutgoingAnswer | NetError> {
    const { env, authorities } = this.#options
    try {
      return await env.outgoingHttp.send({
        ...request,
        ...(authorities !== undefined && { authorities }),
        timeoutMs: TIMEOUT_MS,
        bytesMax: RESPONSE_BYTES_MAX,
        usesProxy: true,
        keepsConnection: true,
      })
    } catch (error) {
      if (error instanceof NetError) return error
      throw error
    }
  }
}

function bodyOf<Value>({ body }: OutgoingAnswer, type: json.Type<Value>): Value | undefined {
  const value = tryParseJson(new TextDecoder().decode(body))
  return type(value) === undefined ? (value as Value) : undefined
}

function adviceFor(status: number): string {
  if (UNAUTHENTICATED.includes(status)) return ' Check the catalog property token or credential.'
  if (status === 403) return " Allow the writer's principal to create, load and update tables in the namespace."
  return status < 400 || status === 404
    ? " Check the catalog's URL, which ends before /v1, and its property warehouse."
    : ''
}
