// `kafka-acls`, with the output of Kafka's AclCommand.

import { type Command, Option } from 'commander'
import { principalProblem } from '#foundation/base/config/security/superusers.ts'
import { usageError } from '#foundation/base/failure.ts'
import { addAcls, findAcls, removeAcls, findAclsMatchingAny } from '#clients/client/admin/acls.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import {
  ACL_FILTER_ANY,
  ACL_OPERATION_ALL,
  ACL_OPERATIONS,
  ACL_WILDCARD,
  type AclBinding,
  aclOperationName,
  aclResourceTypeName,
  PatternType,
  Permission,
} from '#foundation/security/acls/acl-binding.ts'
import {
  ACL_OPERATIONS_BY_RESOURCE,
  AclOperation,
  AclResource,
  CLUSTER_RESOURCE_NAME,
} from '#foundation/security/acls/acl-operations.ts'
import { operationOf } from '#commands/cli/acl-options.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { collectRepeatedOption } from '#commands/cli-common/connect/cluster-access.ts'
import { linesOf } from '#commands/cli/produce/lines.ts'
import { MATCH_ALL_ACL_FILTER } from '#foundation/security/acls/acl-index.ts'
import { addToolConnectionOptions, type ToolConnectionOptions, withToolConnection } from './connection.ts'
import { exactlyOneOf, refuseWith, toolWithoutOperands } from './options.ts'
import { exceptionText, printLines } from './output.ts'

const ACTIONS = ['list', 'add', 'remove'] as const
const PATTERN_TYPES: Readonly<Record<string, number>> = { any: ACL_FILTER_ANY, ...PatternType }
const ZOOKEEPER_AUTHORIZERS = ['kafka.security.authorizer.AclAuthorizer', 'kafka.security.auth.SimpleAclAuthorizer']

type Lists = 'topic' | 'group' | 'transactionalId' | 'delegationToken' | 'userPrincipal' | 'principal' | 'operation'
type Subjects = `${'allow' | 'deny'}${'Principal' | 'Host'}`

interface Flags
  extends
    ToolConnectionOptions,
    Partial<Record<(typeof ACTIONS)[number] | 'producer' | 'consumer' | 'idempotent' | 'force', boolean>>,
    Partial<Record<Lists | Subjects | 'authorizerProperties', readonly string[]>> {
  readonly cluster?: string | true
  readonly resourcePatternType: string
}

type Pattern = Pick<AclBinding, 'resourceName' | 'patternType'> & { readonly resourceType: AclResource }
type Entry = Omit<AclBinding, keyof Pattern>

export function aclsTool(context: CliContext): Command {
  const command = addToolConnectionOptions(toolWithoutOperands(context))
  for (const action of ACTIONS) command.option(`--${action}`, `${action} ACLs`)
  const repeated = {
    '--topic <name>': 'a resource; * is every one',
    '--group <id>': 'a resource',
    '--transactional-id <id>': 'a resource',
    '--delegation-token <id>': 'a resource',
    '--user-principal <principal>': 'a resource',
    '--allow-principal <principal>': 'such as User:alice',
    '--deny-principal <principal>': 'such as User:alice',
    '--allow-host <address>': 'default: every address',
    '--deny-host <address>': 'default: every address',
    '--operation <name>': 'default: All',
    '--principal <principal>': "with --list: only this principal's ACLs",
    '--authorizer-properties <name=value>': 'zookeeper.connect=…, as with --zookeeper',
  }
  for (const [flags, help] of Object.entries(repeated)) command.option(flags, help, collectRepeatedOption)
  return command
    .option('--cluster [kafka-cluster]', 'the cluster resource')
    .option(
      '--resource-pattern-type <type>',
      'literal or prefixed; with --list and --remove also any or match',
      'literal',
    )
    .option('--producer', 'the operations that a producer needs')
    .option('--idempotent', 'with --producer: also IdempotentWrite on the cluster')
    .option('--consumer', 'the operations that a consumer needs')
    .option('--force', 'remove without asking')
    .addOption(new Option('--authorizer <class>').choices(ZOOKEEPER_AUTHORIZERS).hideHelp())
    .action(async (options: Flags) => {
      const action = exactlyOneOf(options, ACTIONS)
      checkOptions(options)
      const patterns = patternsOf(context, options)
      if (action !== 'list' && patterns.length === 0) {
        throw usageError(
          'give a resource: --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal',
        )
      }
      const plan = patterns.flatMap((pattern) => {
        const operations = operationsOf(options, pattern.resourceType)
        if (operations.length > 0) return [{ pattern, entries: entriesOf(options, operations) }]
        context.say(`warning: as in Kafka, this role has no operation on ${patternText(pattern)}`)
        return []
      })
      if (action === 'add' && plan.some(({ entries }) => entries.length === 0))
        throw usageError('--add needs --allow-principal or --deny-principal')
      const zookeeper = options.authorizerProperties
        ?.find((pair) => pair.startsWith('zookeeper.connect='))
        ?.split('=')[1]
      await withToolConnection(context, { zookeeper, ...options }, async ({ cluster }) => {
        try {
          if (action === 'list') await printLines(context, await listing(cluster, patterns, options.principal))
          else if (action === 'remove') await remove(context, cluster, plan, options.force === true)
          else for (const { pattern, entries } of plan) await add(context, cluster, pattern, entries)
        } catch (error) {
          if (error instanceof KafkaError)
            await printLines(context, [`Error while executing ACL command: ${exceptionText(error)}`])
          throw error
        }
      })
    })
}

function checkOptions(options: Flags): void {
  const denied = ['denyPrincipal', 'denyHost'] as const
  refuseWith(options, 'list', ['producer', 'consumer', 'allowPrincipal', 'allowHost', 'operation', ...denied])
  for (const role of ['producer', 'consumer'] as const) refuseWith(options, role, ['operation', ...denied])
  for (const action of ['add', 'remove'] as const) refuseWith(options, action, ['principal'])
  if (options.producer && !options.topic) throw usageError('--producer needs --topic')
  if (options.consumer && !(options.topic && options.group)) throw usageError('--consumer needs --topic and --group')
  if (!options.producer) refuseWith(options, 'consumer', ['cluster', 'transactionalId'])
  if (options.idempotent && !options.producer) throw usageError('--idempotent needs --producer')
  if (options.add && /^(any|match)$/i.test(options.resourcePatternType))
    throw usageError('--add needs the pattern type literal or prefixed')
  // Kafka would remove every ACL of the resource here, whatever its operation or host.
  for (const side of ['allow', 'deny'] as const) {
    if (options[`${side}Host`] && !options[`${side}Principal`])
      throw usageError(`--${side}-host needs --${side}-principal`)
  }
  if ((options.operation ?? options.producer ?? options.consumer) && !options.allowPrincipal && !options.denyPrincipal)
    throw usageError('give --allow-principal or --deny-principal')
  for (const principal of [options.allowPrincipal, options.denyPrincipal, options.principal].flatMap(
    (list) => list ?? [],
  )) {
    const problem = principalProblem(principal.trim())
    if (problem !== undefined) throw usageError(problem)
  }
  const other = options.authorizerProperties?.find((pair) => !pair.startsWith('zookeeper.connect='))
  if (other !== undefined) throw usageError('--authorizer-properties supports only zookeeper.connect')
}

const distinct = (names: readonly string[] = []): string[] => [...new Set(names.map((name) => name.trim()))]

function patternsOf(context: CliContext, options: Flags): Pattern[] {
  const patternType = PATTERN_TYPES[options.resourcePatternType.toLowerCase()]
  if (typeof patternType !== 'number')
    throw usageError(`--resource-pattern-type must be one of ${Object.keys(PATTERN_TYPES).join(', ')}`)
  const named = [
    [AclResource.topic, options.topic],
    [AclResource.group, options.group],
    [AclResource.transactionalId, options.transactionalId],
    [AclResource.delegationToken, options.delegationToken],
    [AclResource.user, options.userPrincipal],
  ] as const
  const patterns = named.flatMap(([resourceType, names]): Pattern[] =>
    distinct(names).map((resourceName) => ({ resourceType, resourceName, patternType })),
  )
  if (!options.idempotent && (options.cluster === undefined || patternType !== PatternType.literal)) {
    if (options.cluster !== undefined)
      context.say('warning: as in Kafka, --cluster has an effect only with the pattern type literal')
    return patterns
  }
  return [
    ...patterns,
    { resourceType: AclResource.cluster, resourceName: CLUSTER_RESOURCE_NAME, patternType: PatternType.literal },
  ]
}

function operationsOf(options: Flags, resourceType: AclResource): number[] {
  if (!options.producer && !options.consumer) {
    const valid: readonly number[] = [
      ACL_OPERATION_ALL,
      ...ACL_OPERATIONS_BY_RESOURCE[resourceType],
      ...(resourceType === AclResource.transactionalId ? [ACL_OPERATIONS['twoPhaseCommit']!] : []),
    ]
    const operations = (options.operation ?? ['all']).map((word) => operationOf(word.trim(), '--operation'))
    if (operations.every((operation) => valid.includes(operation))) return operations
    throw usageError(
      `ResourceType ${constantCase(aclResourceTypeName(resourceType))} only supports operations ${valid.map(aclOperationName).join(', ')}`,
    )
  }
  const { read, write, describe, create, idempotentWrite } = AclOperation
  const roles: readonly [boolean | undefined, AclResource, readonly number[]][] = [
    [options.producer, AclResource.topic, [write, describe, create]],
    [options.producer, AclResource.transactionalId, [write, describe]],
    [options.idempotent, AclResource.cluster, [idempotentWrite]],
    [options.consumer, AclResource.topic, [read, describe]],
    [options.consumer, AclResource.group, [read]],
  ]
  return roles.flatMap(([isGiven, type, operations]) => (isGiven && type === resourceType ? operations : []))
}

function entriesOf(options: Flags, operations: readonly number[]): Entry[] {
  return (['allow', 'deny'] as const).flatMap((side) =>
    distinct(options[`${side}Principal`]).flatMap((principal) =>
      distinct(options[`${side}Host`] ?? [ACL_WILDCARD]).flatMap((host) =>
        [...new Set(operations)].map((operation) => ({ principal, host, operation, permission: Permission[side] })),
      ),
    ),
  )
}

const constantCase = (name: string): string => name.replaceAll(/[A-Z]/g, '_$&').toUpperCase()

function patternText({ resourceType, resourceName, patternType }: Pick<AclBinding, keyof Pattern>): string {
  const type = Object.keys(PATTERN_TYPES).find((name) => PATTERN_TYPES[name] === patternType) ?? 'unknown'
  const resource = constantCase(aclResourceTypeName(resourceType))
  return `ResourcePattern(resourceType=${resource}, name=${resourceName}, patternType=${constantCase(type)})`
}

const entryText = ({ principal, host, operation, permission }: Entry): string =>
  `(principal=${principal}, host=${host}, operation=${constantCase(aclOperationName(operation))}, ` +
  `permissionType=${permission === Permission.allow ? 'ALLOW' : 'DENY'})`

const entryList = (entries: readonly Entry[]): string =>
  entries
    .map((entry) => `\t${entryText(entry)}`)
    .toSorted()
    .join('\n')

const EVERY_ENTRY = { principal: null, host: null, operation: ACL_FILTER_ANY, permission: ACL_FILTER_ANY }

async function listing(
  cluster: Cluster,
  patterns: readonly Pattern[],
  principals: readonly string[] | undefined,
): Promise<string[]> {
  const filters = patterns.map((pattern) => ({ ...pattern, ...EVERY_ENTRY }))
  const all = await findAclsMatchingAny(cluster, filters.length > 0 ? filters : [MATCH_ALL_ACL_FILTER])
  const blocks = (acls: readonly AclBinding[]): string[] =>
    [...Map.groupBy(acls, patternText)]
      .map(([pattern, entries]) => `Current ACLs for resource \`${pattern}\`:\n${entryList(entries)}\n`)
      .toSorted()
  if (principals === undefined) return blocks(all)
  return distinct(principals).flatMap((name) => [
    `ACLs for principal \`${name}\``,
    ...blocks(all.filter(({ principal }) => principal === name)),
  ])
}

async function add(context: CliContext, cluster: Cluster, pattern: Pattern, entries: readonly Entry[]): Promise<void> {
  const existing = new Set((await findAcls(cluster, { ...pattern, ...EVERY_ENTRY })).map(entryText))
  const repeated = entries.map(entryText).filter((text) => existing.has(text))
  await printLines(
    context,
    repeated.map((text) => `Acl (pattern=${patternText(pattern)}, entry=${text}) already exists.`),
  )
  const added = entries.filter((entry) => !existing.has(entryText(entry)))
  if (added.length === 0) return
  await printLines(context, [`Adding ACLs for resource \`${patternText(pattern)}\`: \n ${entryList(added)}\n`])
  await addAcls(
    cluster,
    added.map((entry) => ({ ...pattern, ...entry })),
  )
}

async function remove(
  context: CliContext,
  cluster: Cluster,
  plan: readonly { readonly pattern: Pattern; readonly entries: readonly Entry[] }[],
  isForced: boolean,
): Promise<void> {
  const answers = answersOf(context)
  try {
    for (const { pattern, entries } of plan) {
      if (!isForced) {
        const what = entries.length === 0 ? 'delete all ACLs for' : `remove ACLs: \n ${entryList(entries)}\n from`
        await printLines(context, [
          `Are you sure you want to ${what} resource filter \`${patternText(pattern)}\`? (y/n)`,
        ])
        const { value: answer } = await answers.next()
        if (answer === undefined) throw usageError('the input has no answer; add --force to remove ACLs without asking')
        if (answer.toLowerCase() !== 'y') continue
      }
      await removeAcls(
        cluster,
        (entries.length > 0 ? entries : [EVERY_ENTRY]).map((entry) => ({ ...pattern, ...entry })),
      )
    }
  } finally {
    if (!isForced) context.stopInput()
  }
}

async function* answersOf({ input }: CliContext): AsyncGenerator<string, undefined> {
  for await (const lines of linesOf(input)) yield* lines.map((line) => Buffer.from(line).toString().trim())
}
