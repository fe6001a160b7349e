// Tries a new token at the cluster before it is stored, so that a wrong address or audience shows at the login. A
// login's target is the cluster's addresses and TLS settings. The cluster's fingerprint identifies it without revealing
// its id.

import { decodeJwt } from 'jose'
import { messageOfError } from '#foundation/base/error-text.ts'
import { Failure } from '#foundation/base/failure.ts'
import { isLoopback } from '#foundation/base/hosts.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { ClientError } from '#clients/client/client-error.ts'
import { clusterFingerprint } from '#foundation/security/crypto/node-fingerprint.ts'
import { TOKEN_FILE_ENV_VAR } from '#commands/cli-common/connect/access-variables.ts'
import {
  AdminClient,
  type AdminCliContext,
  type AdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { parseHttpAddresses } from '#commands/cli-common/connect/admin-credentials.ts'
import { withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import { TLS_LISTENER_HINT, truststoreHint } from '#commands/cli-common/connect/cluster-errors.ts'
import { loginAddressKey, type LoginTarget, type StoredLogin } from '#commands/cli-common/login/stored-logins.ts'

/** SASL gives every failure the same message, whereas the HTTP port names the reason. */
const WHERE_TO_LOOK =
  "if these are right, its name or groups are at fault. The node's log has the reason, and so does a login with --http alone"

/** The login can't be used, whatever else works. */
class UnsafeLogin extends Failure {}

export function checkLoginClientId(clientId: string, audiences: readonly string[]): void {
  if (!audiences.includes(clientId)) return
  throw new UnsafeLogin(
    `--client-id: ${clientId} is also the cluster's audience, so its ID tokens would pass as access tokens; ` +
      'register a client with another id, or set chronik.oauth.id.tokens.enable=true on the nodes and leave out --audience',
    { exitCode: 2 },
  )
}

/**
 * Connects up to the point where the listener asks for a token, so that a wrong address fails before the user opens a
 * browser.
 */
export async function checkLoginAddress(
  context: AdminCliContext,
  options: AdminConnectionOptions,
  target: LoginTarget,
): Promise<void> {
  if (target.bootstrap.length === 0) return
  let wasAsked = false
  const token = (): Promise<string> => {
    wasAsked = true
    return Promise.reject(new ClientError('refused', 'there is no token yet'))
  }
  const trying = { ...context, trialLogin: { target, token } }
  await withCluster(trying, options, () => Promise.resolve()).catch((error: unknown) => {
    if (wasAsked) return
    const lacksCa =
      error instanceof Failure && [truststoreHint(), TLS_LISTENER_HINT].some((hint) => error.message.includes(hint))
    if (!lacksCa) throw error
    throw new Failure(`${messageOfError(error.cause)}; ${TLS_LISTENER_HINT}, name the cluster's CA with --ca-file`)
  })
}

interface AcceptedLogin {
  /** See `clusterFingerprint`. */
  readonly cluster: string
  /** Null if only the Kafka listener was reached, which does not tell. */
  readonly principal: string | null
}

/**
 * Throws Failure unless the cluster accepts the token. An HTTP port that the user has not named only causes a warning.
 */
export async function tryLogin(
  context: AdminCliContext,
  options: AdminConnectionOptions,
  login: StoredLogin,
): Promise<AcceptedLogin> {
  const { target, tokens, provider } = login
  const trying = (at: LoginTarget) => ({
    ...context,
    environment: { ...context.environment, [TOKEN_FILE_ENV_VAR]: undefined },
    trialLogin: { target: at, token: () => Promise.resolve(tokens.access) },
  })
  if (target.bootstrap.length === 0) return tryOverHttp(trying(target), options, provider.clientId)
  const { clusterId } = await withCluster(trying(target), options, (client) => client.refresh([])).catch(
    (error: unknown) => {
      const isRefused =
        error instanceof Failure && error.cause instanceof ClientError && error.message.includes('OAuth token')
      if (!isRefused) throw error
      const { iss, aud = 'none' } = decodeJwt(tokens.access)
      throw new Failure(`the cluster refused the token (issuer ${iss}, audience ${aud}); ${WHERE_TO_LOOK}`)
    },
  )
  const cluster = clusterFingerprint(clusterId ?? '')
  try {
    return await tryOverHttp(trying({ ...target, cluster }), options, provider.clientId)
  } catch (error) {
    if (!(error instanceof Failure) || error instanceof UnsafeLogin || target.http.length > 0) throw error
    context.say(`warning: the login works only for the Kafka protocol: ${error.message}`)
    return { cluster, principal: null }
  }
}

/**
 * A login with `--http` also covers the bootstrap servers of the variable or the properties file, if they are the same
 * cluster's. They may be another's, so only the hosts of `--http` get the token. Returns the login's target.
 */
export async function withImpliedBootstrap(
  context: AdminCliContext,
  options: AdminConnectionOptions,
  { target, tokens }: Pick<StoredLogin, 'target' | 'tokens'>,
  implied: readonly Address[],
): Promise<LoginTarget> {
  if (implied.length === 0) return target
  const wider = { ...target, bootstrap: implied.map(loginAddressKey) }
  const leaveOut = (why: string): LoginTarget => {
    const servers = wider.bootstrap.join()
    context.say(
      `warning: commands that use ${servers} don't get this login, because ${why}; to include them, add --bootstrap ${servers}`,
    )
    return target
  }
  const named = parseHttpAddresses(options.http ?? '', '--http').addresses
  const isNamed = ({ host }: Address): boolean =>
    named.some((address) => address.host === host || (isLoopback(address.host) && isLoopback(host)))
  if (!implied.every(isNamed)) return leaveOut('--http names other hosts')
  const trying = { ...context, trialLogin: { target: wider, token: () => Promise.resolve(tokens.access) } }
  try {
    const { clusterId } = await withCluster(trying, options, (client) => client.refresh([]))
    return clusterFingerprint(clusterId ?? '') === target.cluster ? wider : leaveOut('that is another cluster')
  } catch (error) {
    if (!(error instanceof Failure)) throw error
    return leaveOut(`it failed there (${error.message})`)
  }
}

async function tryOverHttp(
  context: AdminCliContext,
  options: AdminConnectionOptions,
  clientId: string,
): Promise<AcceptedLogin> {
  const client = await AdminClient.open(context, options)
  const { oauth } = await client.identity()
  if (oauth === undefined)
    throw new Failure('the HTTP port accepts no OAuth tokens; set http.oauth.listener on the nodes')
  if (oauth.acceptsIdTokens !== true) checkLoginClientId(clientId, oauth.audiences)
  return { cluster: oauth.cluster, principal: (await client.session()).principal }
}
