// The settings of an external REST catalog, under the property names of Iceberg's own clients. No message quotes a
// value, because any of them may be a secret in the wrong place.

import { usageError } from '#foundation/base/failure.ts'
import { looksLikeConfigName } from '#foundation/base/text/redaction.ts'

export interface RestCatalogSettings {
  /** Without a trailing slash. */
  readonly url: string
  readonly namespace: readonly string[]
  /** The catalog's name for a warehouse, which `/v1/config` takes. */
  readonly warehouse: string | undefined
  readonly prefix: string | undefined
  readonly headers: Readonly<Record<string, string>>
  readonly token: string | undefined
  /** The token request of OAuth2's client credentials flow. */
  readonly oauth: { readonly url: string; readonly form: string } | undefined
}

const NAMES = [
  'audience',
  'credential',
  'namespace',
  'oauth2-server-uri',
  'prefix',
  'resource',
  'scope',
  'token',
  'warehouse',
] as const
const HEADER = /^header\.([\w-]+)$/

export const isHeaderValue = (text: string): boolean => /^[ -~]+$/.test(text)

/** Throws a usage error. */
export function parseRestCatalogSettings(
  address: string,
  properties: Readonly<Record<string, string>>,
): RestCatalogSettings {
  const headers: Record<string, string> = {}
  for (const [name, value] of Object.entries(properties)) {
    const header = HEADER.exec(name)?.[1]
    if (header === undefined && !(NAMES as readonly string[]).includes(name)) {
      const which = looksLikeConfigName(name) ? `The catalog property ${name}` : 'A catalog property'
      throw usageError(`${which} is not supported. The properties are ${NAMES.join(', ')} and header.NAME.`)
    }
    if (value === '') throw usageError(`The catalog property ${name} is empty.`)
    if ((header !== undefined || name === 'token') && !isHeaderValue(value)) {
      throw usageError(`The catalog property ${name} must consist of printable ASCII characters.`)
    }
    if (header !== undefined) headers[header.toLowerCase()] = value
  }
  const { credential, token, warehouse, prefix, namespace = 'chronik' } = properties
  if ([credential, token, headers['authorization']].filter((credential) => credential !== undefined).length > 1) {
    throw usageError('Set only one of the catalog properties credential, token and header.Authorization.')
  }
  if (namespace.split('.').includes('')) throw usageError('The catalog property namespace has an empty level.')
  const url = webUrlOf(address, "The catalog's URL").replace(/\/+$/, '')
  const tokenUrl = webUrlOf(properties['oauth2-server-uri'] ?? `${url}/v1/oauth/tokens`, 'oauth2-server-uri')
  const oauth = credential === undefined ? undefined : { url: tokenUrl, form: tokenRequestOf(credential, properties) }
  return { url, namespace: namespace.split('.'), warehouse, prefix, headers, token, oauth }
}

/** `credential` is `id:secret`, or only a secret. */
function tokenRequestOf(credential: string, properties: Readonly<Record<string, string>>): string {
  const { scope = 'catalog', audience, resource } = properties
  const colon = credential.indexOf(':')
  return new URLSearchParams({
    grant_type: 'client_credentials',
    ...(colon >= 0 && { client_id: credential.slice(0, colon) }),
    client_secret: credential.slice(colon + 1),
    scope,
    ...(audience !== undefined && { audience }),
    ...(resource !== undefined && { resource }),
  }).toString()
}

function webUrlOf(text: string, what: string): string {
  const url = URL.parse(text)
  if (url?.protocol !== 'http:' && url?.protocol !== 'https:') {
    throw usageError(`${what} must begin with http:// or https://.`)
  }
  if (`${url.username}${url.password}${url.search}${url.hash}` !== '') {
    throw usageError(
      `${what} must have no credentials, query or fragment. Put credentials in the catalog's properties.`,
    )
  }
  return url.origin + url.pathname
}
