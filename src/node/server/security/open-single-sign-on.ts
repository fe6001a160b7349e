// Sets up single sign-on for the HTTP port. Loaded only if `http.oauth.listener` is set.

import { readOidcClientSecret } from '#node/admin/callers/sso/client-secret.ts'
import { SingleSignOn } from '#node/admin/callers/sso/single-sign-on.ts'
import { assert } from '#foundation/base/assert.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { isProtectedUrl } from '#foundation/base/config/security/http-login-configs.ts'
import { DiskError } from '#foundation/env/disk.ts'
import type { Env } from '#foundation/env/env.ts'
import { deriveSessionKey, SESSION_KEY_BYTES } from '#foundation/security/crypto/session-key.ts'
import { type ChronikOptions, OptionsError } from '../options.ts'

/** Sends nothing to the provider, so that a node starts while that is down. Throws OptionsError. */
export async function openSingleSignOn(
  env: Env,
  config: BrokerConfigs,
  { listeners, cluster }: ChronikOptions,
): Promise<SingleSignOn> {
  const listener = listeners?.find(
    ({ name }) => name.toLowerCase() === config['http.oauth.listener'].toLowerCase(),
  )?.name
  assert(listener !== undefined, 'http.oauth.listener was not validated')
  if (config['authorizer.class.name'] === '') {
    env.log.warn(
      'every user of the identity provider, and any anonymous caller, may do everything: set authorizer.class.name',
    )
  }
  if (config['http.oidc.client.id'] === '') return new SingleSignOn({ env, listener })
  await readOidcClientSecret(config, env.disk).catch((error: unknown) => {
    throw error instanceof DiskError ? new OptionsError(`config http.oidc.client.secret.file: ${error.message}`) : error
  })
  const redirectUrl = new URL(config['http.oidc.redirect.url'])
  if (!isProtectedUrl(redirectUrl.href)) {
    env.log.warn('console sessions cross the network unencrypted: use https in http.oidc.redirect.url')
  }
  if (cluster !== undefined && cluster.secret === undefined) {
    env.log.warn('a console login works only on the node that began it: give all nodes the same cluster.secret.file')
  }
  const sessionKey =
    cluster?.secret === undefined ? env.random.bytes(SESSION_KEY_BYTES) : deriveSessionKey(cluster.secret)
  return new SingleSignOn({ env, listener, console: { redirectUrl, sessionKey } })
}
