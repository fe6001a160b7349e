// `chronik user`: adds, lists and deletes SASL users, and revokes any user. Revoking makes every node refuse the
// credentials that the user was issued until then.

import { Command } from 'commander'
import { addAcls, readAcls } from '#clients/client/admin/acls.ts'
import { listUsers, removeUser, setPassword, findUser } from '#clients/client/admin/users.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { type AclBinding, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { userNameProblem } from '#foundation/security/user-names.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { protocolUsesTls } from '#foundation/security/security-protocol.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  type KafkaConnectionOptions,
  resolveBootstrapServers,
  commandConfigOf,
  addKafkaConnectionOptions,
  collectRepeatedOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { realCliContext } from '../real-cli-context.ts'
import {
  checkNewAcls,
  resourcePatternsOf,
  permissionsOf,
  principalOf,
  type AclResourceOptions,
} from '../acl-options.ts'
import { clientFiles } from '../secure/client-files.ts'
import { readSecret, secretFromInput, USER_PASSWORD_SECRET_KIND } from '#commands/cli-common/secret.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { revocationSubcommands } from './user-revoke.ts'

const helpEnd = `
Users authenticate with SCRAM or PLAIN on SASL_SSL and SASL_PLAINTEXT listeners. Users are stored in the cluster's metadata.

Examples:
  chronik user add alice                               # asks for the password
  chronik user add alice --password-file alice.txt     # - is standard input
  chronik user add alice --client-files . --allow read,write --topic orders --group billing
  chronik user list
  chronik user revoke sso:alice                        # ends all sessions, connections and tokens`

export function command(getContext: () => CliContext = realCliContext): Command {
  const user = new Command('user')
    .description('Lists, adds and deletes SASL users, and revokes any user.')
    .addHelpText('after', helpEnd)
  user.addCommand(add(getContext))
  user.addCommand(list(getContext))
  user.addCommand(remove(getContext))
  for (const subcommand of revocationSubcommands(getContext)) user.addCommand(subcommand)
  return user
}

interface Add extends KafkaConnectionOptions, Pick<AclResourceOptions, 'topic' | 'group' | 'prefix'> {
  readonly replace?: boolean
  readonly passwordFile?: string
  readonly clientFiles?: string
  readonly allow?: readonly string[]
}

function add(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('add'))
    .description('Adds a user, or changes the password of an existing user.')
    .argument('<name>')
    .option('--replace', 'if the user exists, replace its password, which disconnects its clients')
    .option('--password-file <path>', 'read the password from this file; - is standard input')
    .option(
      '--client-files <dir>',
      'write client configuration files to this directory; generates a password unless you give one',
    )
    .option('--allow <operations>', 'add ACLs for these operations, such as read,write', collectRepeatedOption)
    .option('-t, --topic <name>', 'a topic that --allow applies to; may be repeated', collectRepeatedOption)
    .option('-g, --group <name>', 'a consumer group that --allow applies to; may be repeated', collectRepeatedOption)
    .option('--prefix', 'treat --topic and --group as name prefixes')
    .action(async (name: string, options: Add, self: Command) => {
      const context = getContext()
      if (name === ACL_WILDCARD) throw usageError('in ACLs, * means every user; give another name')
      const rules = rulesFor(name, options)
      checkNewAcls(rules, (text) => context.say(text))
      const { clientFiles: directory } = options
      if (directory !== undefined) checkFileName(name)
      await checkName(context, name, options, self)
      const password = await passwordFor(name, options, context)
      if (directory !== undefined && /\p{Cc}/u.test(password)) {
        throw usageError('--client-files: the password must not contain line breaks, tabs or other control characters')
      }
      const isNew = await withCluster(context, options, async (cluster) => {
        const before = await findUser(cluster, name)
        if (rules.length > 0) await addAcls(cluster, rules)
        await setPassword(cluster, name, password)
        return before === undefined
      })
      context.say(isNew ? `added ${name}` : `changed the password of ${name}`)
      if (rules.length > 0) context.say(`added ${plural(rules.length, 'ACL')}`)
      if (directory !== undefined) {
        await writeClientFiles(context, options, { directory, user: name, password })
      }
    })
}

/** Throws if the name is a mistake for a new user, or if the user exists and a new password is not confirmed. */
async function checkName(context: CliContext, name: string, options: Add, self: Command): Promise<void> {
  const problem = userNameProblem(name)
  if (options.replace === true && problem === undefined) return
  const exists = (await withCluster(context, options, (cluster) => findUser(cluster, name))) !== undefined
  if (!exists && problem !== undefined) throw usageError(problem)
  if (!exists || options.replace === true) return
  const nothing = `nothing was changed; to add only ACLs, use ${suggestedCommand(context, options, 'acl add --user', name)}`
  if (context.ask === undefined) {
    throw usageError(`user ${name} exists; --replace sets a new password and disconnects its clients\n${nothing}`)
  }
  const question = `User ${name} already exists. Replace its password, and disconnect its clients?`
  await confirm(context, { question, command: self, nothing })
}

function rulesFor(name: string, options: Add): readonly AclBinding[] {
  const patterns = resourcePatternsOf(options)
  const permissions = permissionsOf(options)
  if ((patterns.length === 0) !== (permissions.length === 0)) {
    throw usageError('an ACL needs both operations (--allow) and a resource (--topic or --group)')
  }
  const about = { principal: principalOf(name), host: ACL_WILDCARD }
  return patterns.flatMap((pattern) =>
    permissions
      // Groups have no Write operation.
      .filter(({ operation }) => pattern.resourceType !== GROUP || operation !== WRITE)
      .map((permission) => ({ ...pattern, ...about, ...permission })),
  )
}

const { group: GROUP } = AclResource
const { write: WRITE } = AclOperation

/** The client files are named after the user, so the name must be a safe file name. */
function checkFileName(name: string): void {
  if (/^[\w@+-][\w.@+-]*$/.test(name)) return
  throw usageError(`--client-files: ${name} cannot be used as a file name; omit this option`)
}

async function writeClientFiles(
  context: CliContext,
  options: Add,
  { directory, user, password }: { readonly directory: string; readonly user: string; readonly password: string },
): Promise<void> {
  const config = await commandConfigOf(context, options)
  const isEncrypted = config !== undefined && protocolUsesTls(config.protocol)
  const files = clientFiles(user, {
    bootstrap: resolveBootstrapServers(context, options, config).map(hostPort).join(','),
    ...(config?.http === undefined ? {} : { http: config.http }),
    protocol: isEncrypted ? 'SASL_SSL' : 'SASL_PLAINTEXT',
    // The path is absolute because the files are used from other directories.
    authorities: config?.authorities ? context.absolute(config.authorities) : undefined,
    login: { user, password },
  })
  try {
    for (const { name, text } of files) await context.writeSecret(`${directory}/${name}`, text)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new Failure(
      `user ${user} was saved, but writing the client files failed: ${error.message}; run the command again with --replace`,
      { cause: error },
    )
  }
  context.say(`wrote ${files.map(({ name }) => `${directory}/${name}`).join(' and ')}`)
}

async function passwordFor(
  name: string,
  { passwordFile, clientFiles: directory }: Add,
  context: CliContext,
): Promise<string> {
  if (passwordFile === '-') return checked(await secretFromInput(context.input))
  if (passwordFile !== undefined) return readSecret(passwordFile, USER_PASSWORD_SECRET_KIND, context)
  if (directory !== undefined) return Buffer.from(context.env.random.bytes(20)).toString('hex')
  const { askSecret } = context
  if (askSecret === undefined) {
    throw usageError(`there is no terminal to prompt for the password; give the password with --password-file <path>`)
  }
  const password = checked(await askSecret(`Password for ${name}: `))
  if ((await askSecret('Repeat the password: ')) === password) return password
  throw new Failure('the passwords do not match; nothing was changed')
}

function checked(password: string): string {
  if (password === '') throw new Failure('the password is empty; nothing was changed')
  return password
}

function list(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('list'))
    .description('Lists the users.')
    .option('--json', 'print JSON lines')
    .action(async (options: KafkaConnectionOptions & { readonly json?: boolean }) => {
      const context = getContext()
      const users = await withCluster(context, options, listUsers)
      if (options.json === true) {
        for (const user of users) await context.output.write(`${JSON.stringify(user)}\n`)
      } else if (users.length === 0) {
        context.say('there are no users')
      } else {
        const rows = users.map(({ name, mechanisms }) => [name, mechanisms.join(', ')])
        await context.output.write(textTable(['user', 'mechanisms'], rows))
      }
    })
}

function remove(getContext: () => CliContext): Command {
  return addKafkaConnectionOptions(new Command('delete'))
    .description('Deletes a user and closes its connections. Its ACLs and quotas are kept.')
    .argument('<name>')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (name: string, options: KafkaConnectionOptions & { readonly yes?: boolean }, self: Command) => {
      const context = getContext()
      if (options.yes !== true) {
        const question = `Delete user ${name}?`
        await confirm(context, { question, command: self })
      }
      const kept = await withCluster(context, options, async (cluster) => {
        // Look first, because a user who deletes itself loses its connections.
        const acls = await countAclsOf(cluster, name)
        await removeUser(cluster, name)
        return acls
      })
      context.say(`deleted ${name}`)
      if (kept === 0) return
      const removal = suggestedCommand(context, options, 'acl remove --user', name)
      context.say(
        `warning: anybody who later authenticates as ${name} gets its ${plural(kept, 'ACL')}; to prevent that, run ${removal}`,
      )
    })
}

/** Returns 0 if the caller may not list ACLs, which must not prevent a deletion. */
async function countAclsOf(cluster: Cluster, name: string): Promise<number> {
  const acls = await readAcls(cluster).catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'CLUSTER_AUTHORIZATION_FAILED') return undefined
    throw error
  })
  return acls?.filter(({ principal }) => principal === `User:${name}`).length ?? 0
}
