// `chronik acl`: adds, lists and removes ACLs.

import { Command } from 'commander'
import { coveringDenyNotes } from '#clients/client/admin/acl-reach-notes.ts'
import { addAcls, removeAcls, aclAsJson, distinctAcls, findAclsMatchingAny } from '#clients/client/admin/acls.ts'
import { briefly } from '#clients/client/admin/deletion-amounts.ts'
import {
  type AclBinding,
  type AclBindingFilter,
  ACL_FILTER_ANY,
  PatternType,
  Permission,
  ACL_OPERATIONS,
  ACL_WILDCARD,
} from '#foundation/security/acls/acl-binding.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import {
  principalText,
  HTTP_TOKEN_PRINCIPAL,
  USER_GROUP_PREFIX,
  webhookPrincipal,
} from '#foundation/security/identity/principal.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import {
  type KafkaConnectionOptions,
  addKafkaConnectionOptions,
  collectRepeatedOption,
  withCluster,
} from '#commands/cli-common/connect/cluster-access.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { usageError } from '#foundation/base/failure.ts'
import { realCliContext } from '../real-cli-context.ts'
import {
  checkNewAcls,
  resourcePatternsOf,
  resourcePatternsOfOneType,
  type AclPermissionOptions,
  permissionsOf,
  principalOf,
  type AclResourceOptions,
} from '../acl-options.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'
import { reviewNewAcls } from '#clients/client/admin/acl-review.ts'

interface AclCommandOptions extends KafkaConnectionOptions, AclResourceOptions, AclPermissionOptions {
  readonly user?: readonly string[]
  readonly userGroup?: readonly string[]
  readonly token?: boolean
  readonly webhook?: readonly string[]
  readonly host?: readonly string[]
  readonly producer?: boolean
  readonly consumer?: boolean
}

const EXAMPLES = `
Examples:
  chronik acl add --user alice --allow read,write --topic orders
  chronik acl add --user alice --allow read --group billing- --prefix
  chronik acl add --user alice --producer --topic invoices --transactional-id billing-0
  chronik acl add --user-group contractors --deny all --topic payroll
  chronik acl list --topic orders
  chronik acl remove --user alice`

export function command(getContext: () => CliContext = realCliContext): Command {
  const acl = new Command('acl').description('Adds, lists and removes ACLs.')
  acl.addCommand(add(getContext))
  acl.addCommand(list(getContext))
  acl.addCommand(remove(getContext))
  return acl.addHelpText('after', EXAMPLES)
}

function addAclOptions(command: Command): Command {
  return addKafkaConnectionOptions(command)
    .option('-u, --user <name>', "the principal's user name; '*' matches every user", collectRepeatedOption)
    .option('--user-group <name>', 'the principal is a group of users at the identity provider', collectRepeatedOption)
    .option('--token', 'the principal is any caller with the bearer token of the HTTP API')
    .option('--webhook <topic>', "the principal is the sender of this topic's signed webhooks", collectRepeatedOption)
    .option(
      '--allow <operations>',
      'operations to allow, comma-separated, such as read,write, or all',
      collectRepeatedOption,
    )
    .option('--deny <operations>', 'operations to deny; deny overrides allow', collectRepeatedOption)
    .option('-t, --topic <name>', "a topic; '*' matches every topic", collectRepeatedOption)
    .option('-g, --group <name>', "a consumer group; '*' matches every group", collectRepeatedOption)
    .option('--transactional-id <name>', "a transactional id; '*' matches every id", collectRepeatedOption)
    .option('--cluster', 'the cluster resource')
    .option('--prefix', 'match every resource name with that prefix')
    .option('--host <address>', 'apply only to clients at this IP address or subnet', collectRepeatedOption)
    .addHelpText('after', '\nPrincipals, operations, resources of one type and hosts may be repeated.')
}

function add(getContext: () => CliContext): Command {
  return addAclOptions(new Command('add'))
    .description(
      'Adds one ACL for each principal, resource and operation, or the ACLs that a producer or consumer needs.',
    )
    .option(
      '--producer',
      'allow write on --topic and --transactional-id, and read on a --group whose offsets it commits',
    )
    .option('--consumer', 'allow read on --topic and --group')
    .option('--force', 'add even a Deny that probably misses its target, or an Allow for a subnet with host bits')
    .addHelpText('after', `\nOperations: ${Object.keys(ACL_OPERATIONS).join(', ')}`)
    .action(async (options: AclCommandOptions & { readonly force?: boolean }) => {
      const grants =
        options.producer === true || options.consumer === true ? roleGrants(options) : listedGrants(options)
      const principals = principalsOf(options)
      if (principals.length === 0) throw usageError('give the principal: --user or --token, or --user-group')
      const clients = combine(
        principals,
        (options.host ?? [ACL_WILDCARD]).map((host) => ({ host })),
      )
      const rules = distinctAcls(combine(clients, grants))
      if (rules.length === 0) throw usageError('give the operations: --allow or --deny')
      const context = getContext()
      checkNewAcls(rules, (text) => context.say(text))
      await withCluster(context, options, async (cluster) => {
        const { risks, warnings } = await reviewNewAcls(cluster, rules)
        if (risks.length > 0 && options.force !== true)
          throw usageError([...risks, 'no ACL was added; if you mean it so, add --force'].join('\n'))
        for (const warning of warnings) context.say(`warning: ${warning}`)
        await addAcls(cluster, rules)
      })
      context.say(`added ${plural(rules.length, 'ACL')}`)
    })
}

type Grant = Omit<AclBinding, 'principal' | 'host'>

function listedGrants(options: AclCommandOptions): Grant[] {
  const patterns = resourcePatternsOfOneType(options)
  if (patterns.length === 0) {
    throw usageError('give the resource: --topic, --group, --transactional-id or --cluster')
  }
  return combine(patterns, permissionsOf(options))
}

/**
 * Returns the ACLs for --producer and --consumer. Describe and IdempotentWrite need no ACL, because Read or Write
 * implies them.
 */
function roleGrants(options: AclCommandOptions): Grant[] {
  const { producer = false, consumer = false, topic, group, transactionalId } = options
  if ((options.allow ?? options.deny ?? options.cluster) !== undefined) {
    throw usageError('--producer and --consumer cannot be used with --allow, --deny or --cluster')
  }
  if (topic === undefined) throw usageError('give the topic: --topic')
  if (consumer && group === undefined) throw usageError('--consumer needs --group')
  if (!producer && transactionalId !== undefined) throw usageError('--transactional-id needs --producer')
  if (!consumer && group !== undefined && transactionalId === undefined) {
    throw usageError('a producer uses a --group only in transactions; add --transactional-id or --consumer')
  }
  const { read, write } = AclOperation
  const operations = new Map<number, readonly number[]>([
    [AclResource.topic, [...(consumer ? [read] : []), ...(producer ? [write] : [])]],
    [AclResource.group, [read]],
    [AclResource.transactionalId, [write]],
  ])
  return resourcePatternsOf(options).flatMap((pattern) =>
    (operations.get(pattern.resourceType) ?? []).map((operation) => ({
      ...pattern,
      operation,
      permission: Permission.allow,
    })),
  )
}

function list(getContext: () => CliContext): Command {
  return addAclOptions(new Command('list'))
    .description(
      'Lists ACLs. Given a topic, group or transactional id, lists all that apply to it, including prefixed and wildcard ACLs.',
    )
    .option('--json', 'print JSON lines')
    .action(async (options: AclCommandOptions & { readonly json?: boolean }) => {
      const context = getContext()
      const rules = await withCluster(context, options, async (cluster) => {
        const { match: patternType } = PatternType
        const isExact = options.prefix === true || resourcePatternsOf(options).length === 0
        const filters = filtersOf(options)
        const found = await findAclsMatchingAny(
          cluster,
          isExact ? filters : filters.map((filter) => ({ ...filter, patternType })),
        )
        for (const filter of isExact ? [] : filters) {
          // A Deny on another topic can cover this one too, if this one holds copies of its records.
          const notes = await briefly(cluster, coveringDenyNotes(cluster, filter))
          for (const note of notes ?? []) context.say(`note: ${note}`)
        }
        return found.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1))
      })
      if (options.json === true) {
        for (const rule of rules) await context.output.write(`${JSON.stringify(aclAsJson(rule))}\n`)
        return
      }
      if (rules.length === 0) {
        context.say('no ACLs match; to add one, see "chronik acl add --help"')
        return
      }
      await context.output.write(table(rules))
    })
}

function remove(getContext: () => CliContext): Command {
  return addAclOptions(new Command('remove'))
    .description('Removes the ACLs that match all given options, and any value of a repeated one.')
    .option('-y, --yes', 'do not ask for confirmation')
    .action(async (options: AclCommandOptions & { readonly yes?: boolean }, self: Command) => {
      const filters = filtersOf(options)
      if (filters.every((filter) => isEverything(filter))) {
        throw usageError('select the ACLs to remove: --user, --topic, --group, --allow …')
      }
      const context = getContext()
      await withCluster(context, options, async (cluster) => {
        const rules = await findAclsMatchingAny(cluster, filters)
        if (rules.length === 0) {
          context.say(`no ACLs match; ${suggestedCommand(context, options, 'acl list')} lists all ACLs`)
          return
        }
        if (options.yes !== true) {
          const question = `${table(rules)}Remove ${plural(rules.length, 'ACL')}?`
          await confirm(context, { question, command: self })
        }
        await removeAcls(cluster, rules)
        context.say(`removed ${plural(rules.length, 'ACL')}`)
      })
    })
}

function principalsOf({
  user,
  userGroup = [],
  token,
  webhook = [],
}: AclCommandOptions): Pick<AclBinding, 'principal'>[] {
  if (token === true && user !== undefined) {
    throw usageError('give either --user or --token')
  }
  const callers = token === true ? [principalText(HTTP_TOKEN_PRINCIPAL)] : (user ?? []).map(principalOf)
  const senders = webhook.map((topic) => principalText(webhookPrincipal(topic)))
  return [...callers, ...senders, ...userGroup.map((name) => USER_GROUP_PREFIX + name)].map((principal) => ({
    principal,
  }))
}

/** Returns one filter for each combination of the given values. An option that is not given matches everything. */
function filtersOf(options: AclCommandOptions): AclBindingFilter[] {
  const hosts = (options.host ?? []).map((host) => ({ host }))
  let filters: AclBindingFilter[] = [MATCH_ALL_ACL_FILTER]
  for (const choices of [resourcePatternsOfOneType(options), principalsOf(options), hosts, permissionsOf(options)]) {
    if (choices.length > 0) filters = combine<AclBindingFilter, object>(filters, choices)
  }
  return filters
}

function combine<A extends object, B extends object>(these: readonly A[], those: readonly B[]): (A & B)[] {
  return these.flatMap((first) => those.map((other) => ({ ...first, ...other })))
}

const isEverything = (filter: AclBindingFilter): boolean =>
  Object.values(filter).every((value) => value === null || value === ACL_FILTER_ANY)

const sortKey = (rule: AclBinding): string => JSON.stringify(Object.values(aclAsJson(rule)))

function table(rules: readonly AclBinding[]): string {
  const rows = rules.map((rule) => {
    const { principal, host, permission, operation, resource, name, prefix } = aclAsJson(rule)
    return [principal, host, permission, operation, resource, prefix ? `${name}…` : name]
  })
  return textTable(['principal', 'host', 'permission', 'operation', 'resource', 'name'], rows)
}
