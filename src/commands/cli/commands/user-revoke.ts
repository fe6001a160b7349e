// `chronik user revoke`, `reinstate` and `revocations`: ends a person's access on every node and port. A revocation
// makes every node refuse the credentials that a user was issued up to that time.

import { Command } from 'commander'
import { Failure } from '#foundation/base/failure.ts'
import { listRevocations, reinstateUser, revokeKnownUser, revokeUser } from '#clients/client/admin/revocations.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { formatLocalTime } from '#foundation/env/node/dates.ts'
import type { RevocationReport } from '#foundation/security/identity/revocation.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import {
  addKafkaConnectionOptions,
  type KafkaConnectionOptions,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

interface Options extends KafkaConnectionOptions {
  readonly json?: boolean
  readonly yes?: boolean
}

const NAME_HELP = "the user's name, with the identity provider's prefix"

export const revocationSubcommands = (getContext: () => CliContext): Command[] => [
  revoke(getContext),
  reinstate(getContext),
  list(getContext),
]

function revoke(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('revoke'))
    .description(
      "Ends a user's sessions and connections on all nodes, deletes its password and delegation tokens, and refuses its " +
        'current OAuth tokens and certificates.',
    )
    .argument('<name>', NAME_HELP)
    .option('-y, --yes', 'do not ask for confirmation, and revoke even a name that the cluster does not know')
    .option('--json', 'print JSON')
    .action(async (user: string, options: Options, self: Command) => {
      const context = getContext()
      const question = `Revoke ${user}, and delete any password and delegation tokens of this user? [y/N] `
      // With `stops`, a question that nobody answers in time counts as a no.
      if (options.yes !== true && (await context.ask?.(question, 'stops')) === false)
        throw new Failure('nothing was changed')
      const result = await withCluster(context, options, async (cluster) => {
        if (options.yes === true) return revokeUser(cluster, user)
        try {
          return await revokeKnownUser(cluster, user)
        } catch (error) {
          if (!(error instanceof KafkaError) || error.error !== 'RESOURCE_NOT_FOUND') throw error
          context.say(error.explanation)
        }
        await confirm(context, { question: `Revoke ${user} anyway?`, command: self, nothing: 'nobody was revoked' })
        return revokeUser(cluster, user)
      })
      if (options.json === true) return context.output.write(`${JSON.stringify(result)}\n`)
      for (const line of revocationLines(result, suggestedCommand(context, options, 'acl list --user', user)))
        context.say(line)
    })
}

/** Warnings come first, because one may say that the revocation has missed its user. */
export function revocationLines(report: RevocationReport, aclCommand: string): string[] {
  const { revocation, hadPassword, delegationTokens, acls, warnings, otherNames, isUnknown, oauthSkewMs } = report
  const { user, notBeforeMs } = revocation
  const names = [user, ...otherNames].join(' and ')
  const tokens =
    oauthSkewMs === 0 ? '' : `, and OAuth tokens issued up to ${formatLocalTime(notBeforeMs + oauthSkewMs)}`
  const refused = `credentials issued up to ${formatLocalTime(notBeforeMs)} are refused${tokens}`
  const deleted = hadPassword ? 'deleted the password' : 'found no password'
  return [
    ...warnings.map((warning) => `warning: ${warning}`),
    isUnknown ? `stored a revocation for ${names}, which may match nobody: ${refused}` : `revoked ${names}: ${refused}`,
    'any connections, console sessions and streams with such credentials end within a second',
    `${deleted}; ${delegationTokens > 0 ? `deleted ${plural(delegationTokens, 'delegation token')}` : 'found no delegation token'}`,
    ...(acls > 0 ? [`kept ${plural(acls, 'ACL')}; see ${aclCommand}`] : []),
    'a later token or certificate would be accepted, so also disable the user at your identity provider or CA',
    'every Kerberos ticket of this user, even a later one, is refused until you run "chronik user reinstate"',
    `users and ACLs that ${user} created remain; find them in the audit log ` +
      '("What the person leaves behind" in docs/operations/authentication.md)',
  ]
}

function reinstate(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('reinstate'))
    .description("Removes a revocation. The user's sessions, tokens and certificates that have not expired work again.")
    .argument('<name>', NAME_HELP)
    .action(async (user: string, options: Options) => {
      const context = getContext()
      await withCluster(context, options, (cluster) => reinstateUser(cluster, user))
      context.say(`reinstated ${user}: sessions, OAuth tokens and certificates that have not expired work again`)
      context.say('Kerberos tickets of this user, which were all refused, are accepted again')
      context.say(
        `a deleted password and delegation tokens stay deleted; ${suggestedCommand(context, options, 'user add', user)} sets a password`,
      )
    })
}

function list(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('revocations'))
    .description('Lists the revoked users.')
    .option('--json', 'print JSON lines')
    .action(async (options: Options) => {
      const context = getContext()
      const revocations = await withCluster(context, options, listRevocations)
      if (options.json === true) {
        for (const revocation of revocations) await context.output.write(`${JSON.stringify(revocation)}\n`)
      } else if (revocations.length === 0) {
        context.say('no user is revoked')
      } else {
        const rows = revocations.map(({ user, notBeforeMs, by }) => [user, formatLocalTime(notBeforeMs), by])
        await context.output.write(textTable(['user', 'revoked at', 'by'], rows))
      }
    })
}
