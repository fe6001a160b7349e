// The OAUTHBEARER settings of a client properties file, in the spellings of Kafka's Java client, librdkafka and
// Strimzi.

import { usageError } from '#foundation/base/failure.ts'
import type { OAuthLogin } from '#clients/client/login.ts'
import { clientCredentialsTokenSource, type TokenSource, unsecuredTokenSource } from '#clients/client/oauth-tokens.ts'
import { NodeClock } from '#foundation/env/node/node-clock.ts'
import { NodeOutgoingHttp } from '#foundation/env/node/http/node-outgoing-http.ts'
import type { SettingLookup } from '#foundation/security/certificates/store-settings.ts'
import {
  type FileReader,
  JAVA_TLS_PROPERTIES,
  TLS_STORE_PROPERTIES,
  tlsFromProperties,
  redactPropertyName,
} from './client-tls.ts'
import { jaasOptions, OAUTH_PROPERTIES, type OAuthSetting } from './login-config.ts'
import { textOfFile } from '../text-encoding.ts'

/** The `sasl.jaas.config` option names accepted for each setting. */
const JAAS_NAMES: Readonly<Partial<Record<OAuthSetting, readonly string[]>>> = {
  url: ['oauth.token.endpoint.uri'],
  clientId: ['clientId', 'oauth.client.id'],
  clientSecret: ['clientSecret', 'oauth.client.secret'],
  scope: ['scope', 'oauth.scope'],
  audience: ['audience', 'oauth.audience'],
}

/** Java classes whose behavior this client implements. */
const BUILT_IN_CLASS =
  /^$|\.(OAuthBearer(Unsecured)?LoginCallbackHandler|JaasClientOauthLoginCallbackHandler|(Default|File|ClientCredentials)JwtRetriever)$/

/** Strimzi's options for SASL extensions, timeouts and token inspection. */
const OTHER_STRIMZI_OPTION =
  /^oauth\.(sasl\.extension\.|(connect|read)\.timeout\.|http\.retr|username\.claim$|access\.token\.is\.jwt$)/

function isUnsupported([option, value]: readonly [string, string]): boolean {
  const name = option.replace(/^oauth\./, '')
  if (name === 'ssl.endpoint.identification.algorithm') return value.toLowerCase() !== 'https'
  if (name.startsWith('ssl.')) return ![...TLS_STORE_PROPERTIES, ...JAVA_TLS_PROPERTIES].includes(name)
  return name !== option && !Object.values(JAAS_NAMES).flat().includes(option) && !OTHER_STRIMZI_OPTION.test(option)
}

interface Settings {
  readonly path: string
  readonly jaas: ReadonlyMap<string, string>
  readonly setting: (name: OAuthSetting) => string
}

/** Builds the OAUTHBEARER login. Throws a usage error (exit code 2) if the file at `path` is invalid. */
export async function oauthLoginFromProperties(
  path: string,
  text: SettingLookup,
  read: FileReader,
): Promise<OAuthLogin> {
  const jaas = jaasOptions(path, text('sasl.jaas.config'))
  const setting = (name: OAuthSetting): string =>
    [...OAUTH_PROPERTIES[name].map(text), ...(JAAS_NAMES[name] ?? []).map((option) => jaas.get(option) ?? '')].find(
      (value) => value !== '',
    ) ?? ''
  const custom = OAUTH_PROPERTIES.classes.find((name) => !BUILT_IN_CLASS.test(text(name)))
  if (custom !== undefined) {
    throw usageError(
      `${path}: ${custom}: this client can't run the Java class ${text(custom)}; ` +
        `keep a current token in a file, and set ${OAUTH_PROPERTIES.url[0]}=file:/PATH instead`,
    )
  }
  const [unsupported] = [...jaas].find(isUnsupported) ?? []
  if (unsupported !== undefined) {
    throw usageError(`${path}: sasl.jaas.config: this client does not support ${redactPropertyName(unsupported)}`)
  }
  const extensions = [
    ...withPrefix(jaas, /^(extension_|unsecuredLoginExtension_|oauth\.sasl\.extension\.)/).map((pair) =>
      pair.join('='),
    ),
    ...setting('extensions')
      .split(/\s*,\s*/)
      .filter((pair) => pair !== ''),
  ]
  if (!extensions.every((pair) => /^(?!auth=)[A-Za-z]+=[ -~]+$/.test(pair))) {
    throw usageError(`${path}: a SASL extension needs a name of letters and a value of ASCII characters`)
  }
  return { mechanism: 'OAUTHBEARER', token: await tokenSource({ path, jaas, setting }, read), extensions }
}

async function tokenSource(settings: Settings, read: FileReader): Promise<TokenSource> {
  const { path, jaas, setting } = settings
  if (setting('url') === '') return unsecuredSource(settings)
  const url = URL.parse(setting('url'))
  if (url?.protocol === 'file:') {
    const file = decodeURIComponent(url.pathname)
    // Re-read the token file for each authentication, because an external program may have renewed the token.
    const token = async (): Promise<string> => textOfFile(await read(file), file).trim()
    await token()
    return token
  }
  if (url === null || !['http:', 'https:'].includes(url.protocol) || url.username + url.password !== '') {
    throw usageError(`${path}: ${OAUTH_PROPERTIES.url[0]} must be an https, http or file URL without credentials`)
  }
  const encoded = setting('urlEncode').toLowerCase() === 'true' ? encodeURIComponent : String
  const [clientId, clientSecret] = [encoded(setting('clientId')), encoded(setting('clientSecret'))]
  if (clientId === '' || clientSecret === '') {
    throw usageError(`${path}: no OAuth client credentials; give clientId and clientSecret in sasl.jaas.config`)
  }
  const { authorities, identity } = await tlsFromProperties(
    path,
    (name) =>
      jaas.get(name) ?? jaas.get(`oauth.${name}`) ?? (name === 'ssl.truststore.location' ? setting('authorities') : ''),
    read,
  )
  if (identity !== undefined) {
    throw usageError(`${path}: sasl.jaas.config: a client certificate for the token endpoint is not supported`)
  }
  if (authorities !== undefined && url.protocol === 'http:') {
    throw usageError(`${path}: a truststore for the token endpoint needs an https URL`)
  }
  return clientCredentialsTokenSource(
    { clock: new NodeClock(), http: new NodeOutgoingHttp() },
    { url: url.href, clientId, clientSecret, scope: setting('scope'), audience: setting('audience'), authorities },
  )
}

function unsecuredSource({ path, jaas }: Settings): TokenSource {
  const claims = [
    ...withPrefix(jaas, /^unsecuredLoginStringClaim_/),
    ...withPrefix(jaas, /^unsecuredLoginNumberClaim_/).map(([name, value]) => [name, Number(value)]),
    // The first character of a list claim is its delimiter.
    ...withPrefix(jaas, /^unsecuredLoginListClaim_/).map(([name, value]) => [
      name,
      value.slice(1).split(value.charAt(0)),
    ]),
  ]
  if (claims.length === 0) throw usageError(`${path}: OAUTHBEARER needs ${OAUTH_PROPERTIES.url[0]}`)
  const lifetimeS = Number(jaas.get('unsecuredLoginLifetimeSeconds') ?? 3600)
  return unsecuredTokenSource(new NodeClock(), Object.fromEntries(claims), lifetimeS)
}

/** Returns the options whose names start with the prefix, with the prefix removed. */
function withPrefix(jaas: Settings['jaas'], prefix: RegExp): (readonly [string, string])[] {
  return [...jaas].filter(([name]) => prefix.test(name)).map(([name, value]) => [name.replace(prefix, ''), value])
}
