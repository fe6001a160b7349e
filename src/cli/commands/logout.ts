// `chronik logout`: deletes the tokens of `chronik login`, and revokes them at the identity provider.

import { Command } from 'commander'
import { Failure } from '../../base/failure.ts'
import {
  addAdminConnectionOptions,
  type AdminCliContext,
  type AdminConnectionOptions,
} from '../connect/admin-client.ts'
import { namedCommandConfig } from '../connect/cluster-access.ts'
import { loginAddresses, loginTargetOf, loginTargetsOverlap, requireStoredLoginsPath } from '../login/login-target.ts'
import { changeStoredLogins, type StoredLogin } from '../login/stored-logins.ts'
import { realAdminCliContext } from '../real-admin-context.ts'

interface Options extends AdminConnectionOptions {
  readonly all?: boolean
}

export function command(world: () => AdminCliContext = realAdminCliContext): Command {
  const logout = new Command('logout')
    .description(
      'Ends the login to a cluster: deletes its tokens, and revokes the refresh token at the identity provider.',
    )
    .option('--all', 'log out of every cluster')
  return addAdminConnectionOptions(logout).action((given: Options) => logOut(world(), given))
}

async function logOut(world: AdminCliContext, given: Options): Promise<void> {
  const target = given.all === true ? undefined : loginTargetOf(world, given, await namedCommandConfig(world, given))
  const ended = await changeStoredLogins(requireStoredLoginsPath(world), async (logins, save) => {
    const kept = logins.filter((one) => target !== undefined && !loginTargetsOverlap(one.target, target))
    if (kept.length < logins.length) await save(kept)
    else if (kept.length === 0) world.say('you are not logged in')
    else {
      const others = kept.flatMap((one) => loginAddresses(one.target)).join(', ')
      world.say(`you are not logged in to this cluster, but to ${others}; give that address, or --all`)
    }
    return logins.filter((one) => !kept.includes(one))
  })
  for (const login of ended) {
    world.say(`logged out of ${loginAddresses(login.target).join(', ')}`)
    await revoke(world, login)
  }
}

async function revoke({ say }: AdminCliContext, { provider, tokens }: StoredLogin): Promise<void> {
  if (tokens.refresh === undefined) return
  const { revokeRefreshToken } = await import('../login/grants.ts')
  const { OpenIdError } = await import('../../client/openid.ts')
  await revokeRefreshToken(provider, tokens.refresh).catch((error: unknown) => {
    if (!(error instanceof OpenIdError) && !(error instanceof Failure)) throw error
    say(`warning: the refresh token was deleted, but not revoked: ${error.message}`)
  })
}
