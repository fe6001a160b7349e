// `chronik whoami`: shows the principal and the groups that the cluster sees in the command's credentials.

import { Command } from 'commander'
import type { HttpAuthMethod } from '#node/admin/callers/auth-methods.ts'
import { Failure } from '#foundation/base/failure.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import {
  addAdminConnectionOptions,
  AdminClient,
  type AdminCliContext,
  type AdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { LOGIN_HINT } from '#commands/cli-common/connect/admin-credentials.ts'
import { commandConfigOf } from '#commands/cli-common/connect/cluster-access.ts'
import { realAdminCliContext } from '../real-admin-context.ts'

const CREDENTIALS: Readonly<Record<HttpAuthMethod, string>> = {
  nothing: 'none',
  certificate: 'client certificate',
  token: 'the token of http.token.file',
  password: 'password',
  session: 'console session',
  oauth: 'OAuth token',
  kerberos: 'Kerberos ticket',
}

export function command(getContext: () => AdminCliContext = realAdminCliContext): Command {
  return addAdminConnectionOptions(new Command('whoami'))
    .description("Shows your principal and groups as ACLs name them. It asks the cluster's HTTP API.")
    .option('--json', 'print JSON')
    .action(async (options: AdminConnectionOptions & { readonly json?: boolean }) => {
      const context = getContext()
      const {
        principal,
        groups = [],
        by,

        expiresMs = null,
      } = await (await AdminClient.open(context, options)).session()
      if (by !== 'oauth' && (await commandConfigOf(context, options))?.connection.login?.mechanism === 'OAUTHBEARER') {
        context.say(
          'warning: the HTTP port did not get your OAuth token, which Kafka requests use (see http.oauth.listener)',
        )
      }
      if (principal === null) throw new Failure(LOGIN_HINT)
      if (options.json === true)
        return context.output.write(`${JSON.stringify({ principal, groups, by, expiresMs })}\n`)
      const lines = [
        `principal    ${principal}`,
        `groups       ${groups.join(', ') || 'none'}`,
        `credentials  ${CREDENTIALS[by]}`,
      ]
      await context.output.write(lines.map((line) => `${escapeControlCharacters(line)}\n`).join(''))
    })
}
