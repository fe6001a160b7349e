// `kafka-acls`, with the output of Kafka's AclCommand.

import { type Command, Option } from 'commander'
import { principalProblem } from '../../base/config/superusers.ts'
import { usageError } from '../../base/failure.ts'
import { addAcls, findAcls, removeAcls } from '../../client/admin/acls.ts'
import { KafkaError } from '../../client/client-error.ts'
import type { Cluster } from '../../client/cluster.ts'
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
} from '../../security/acl-binding.ts'
import {
  ACL_OPERATIONS_BY_RESOURCE,
  AclOperation,
  AclResource,
  CLUSTER_RESOURCE_NAME,
} from '../../security/acl-operations.ts'
import { operationOf } from '../acl-options.ts'
import type { CliContext } from '../cli-context.ts'
import { collectRepeatedOption } from '../connect/cluster-access.ts'
import { linesOf } from '../produce/lines.ts'
import { addToolConnectionOptions, type ToolConnectionOptions, withToolConnection } from './connection.ts'
import { exactlyOneOf, refuseWith, toolWithoutOperands } from './options.ts'
import { exceptionText, printLines } from './output.ts'

const ACTIONS = ['list', 'add', 'remove'] as const
const PATTERN_TYPES: Readonly<Record<string, number>> = { any: ACL_FILTER_ANY, ...PatternType }
const ZOOKEEPER_AUTHORIZERS = ['kafka.security.authorizer.AclAuthorizer', 'kafka.security.auth.SimpleAclAuthorizer']

type Lists = 'topic' | 'group' | 'transactionalId' | 'delegationToken' | 'userPrincipal' | 'principal' | 'operation'
type Subjects = `${'allow' | 'deny'}${'Principal' | 'Host'}`

interface Given
  extends
    ToolConnectionOptions,
    Partial<Record<(typeof ACTIONS)[number] | 'producer' | 'consumer' | 'idempotent' | 'force', boolean>>,
    Partial<Record<Lists | Subjects | 'authorizerProperties', readonly string[]>> {
  readonly cluster?: string | true
  readonly resourcePatternType: string
}

type Pattern = Pick<AclBinding, 'resourceName' | 'patternType'> & { readonly resourceType: AclResource }
type Entry = Omit<AclBinding, keyof Pattern>

export function aclsTool(world: CliContext): Command {
  const command = addToolConnectionOptions(toolWithoutOperands(world))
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
    .action(async (given: Given) => {
      const action = exactlyOneOf(given, ACTIONS)
      checkOptions(given)
      const patterns = patternsOf(world, given)
      if (action !== 'list' && patterns.length === 0) {
        throw usageError(
          'give a resource: --topic, --group, --cluster, --transactional-id, --delegation-token or --user-principal',
        )
      }
      const plan = patterns.flatMap((pattern) => {
        const operations = operationsOf(given, pattern.resourceType)
        if (operations.length > 0) return [{ pattern, entries: entriesOf(given, operations) }]
        world.say(`warning: as in Kafka, this role has no operation on ${patternText(pattern)}`)
        return []
      })
      if (action === 'add' && plan.some(({ entries }) => entries.length === 0))
        throw usageError('--add needs --allow-principal or --deny-principal')
      const zookeeper = given.authorizerProperties?.find((pair) => pair.startsWith('zookeeper.connect='))?.split('=')[1]
      await withToolConnection(world, { zookeeper, ...given }, async ({ cluster }) => {
        try {
          if (action === 'list') await printLines(world, await listing(cluster, patterns, given.principal))
          else if (action === 'remove') await remove(world, cluster, plan, given.force === true)
          else for (const { pattern, entries } of plan) await add(world, cluster, pattern, entries)
        } catch (error) {
          if (error instanceof KafkaError)
            await printLines(world, [`Error while executing ACL command: ${exceptionText(error)}`])
          throw error
        }
      })
    })
}

function checkOptions(given: Given): void {
  const denied = ['denyPrincipal', 'denyHost'] as const
  refuseWith(given, 'list', ['producer', 'consumer', 'allowPrincipal', 'allowHost', 'operation', ...denied])
  for (const role of ['producer', 'consumer'] as const) refuseWith(given, role, ['operation', ...denied])
  for (const action of ['add', 'remove'] as const) refuseWith(given, action, ['principal'])
  if (given.producer && !given.topic) throw usageError('--producer needs --topic')
  if (given.consumer && !(given.topic && given.group)) throw usageError('--consumer needs --topic and --group')
  if (!given.producer) refuseWith(given, 'consumer', ['cluster', 'transactionalId'])
  if (given.idempotent && !given.producer) throw usageError('--idempotent needs --producer')
  if (given.add && /^(any|match)$/i.test(given.resourcePatternType))
    throw usageError('--add needs the pattern type literal or prefixed')
  // Kafka would remove every ACL of the resource here, whatever its operation or host.
  for (const side of ['allow', 'deny'] as const) {
    if (given[`${side}Host`] && !given[`${side}Principal`]) throw usageError(`--${side}-host needs --${side}-principal`)
  }
  if ((given.operation ?? given.producer ?? given.consumer) && !given.allowPrincipal && !given.denyPrincipal)
    throw usageError('give --allow-principal or --deny-principal')
  for (const principal of [given.allowPrincipal, given.denyPrincipal, given.principal].flatMap((list) => list ?? [])) {
    const problem = principalProblem(principal.trim())
    if (problem !== undefined) throw usageError(problem)
  }
  const other = given.authorizerProperties?.find((pair) => !pair.startsWith('zookeeper.connect='))
  if (other !== undefined) throw usageError('--authorizer-properties supports only zookeeper.connect')
}

const distinct = (names: readonly string[] = []): string[] => [...new Set(names.map((name) => name.trim()))]

function patternsOf(world: CliContext, given: Given): Pattern[] {
  const patternType = PATTERN_TYPES[given.resourcePatternType.toLowerCase()]
  if (typeof patternType !== 'number')
    throw usageError(`--resource-pattern-type must be one of ${Object.keys(PATTERN_TYPES).join(', ')}`)
  const named = [
    [AclResource.topic, given.topic],
    [AclResource.group, given.group],
    [AclResource.transactionalId, given.transactionalId],
    [AclResource.delegationToken, given.delegationToken],
    [AclResource.user, given.userPrincipal],
  ] as const
  const patterns = named.flatMap(([resourceType, names]): Pattern[] =>
    distinct(names).map((resourceName) => ({ resourceType, resourceName, patternType })),
  )
  if (!given.idempotent && (given.cluster === undefined || patternType !== PatternType.literal)) {
    if (given.cluster !== undefined)
      world.say('warning: as in Kafka, --cluster has an effect only with the pattern type literal')
    return patterns
  }
  return [
    ...patterns,
    { resourceType: AclResource.cluster, resourceName: CLUSTER_RESOURCE_NAME, patternType: PatternType.literal },
  ]
}

function operationsOf(given: Given, resourceType: AclResource): number[] {
  if (!given.producer && !given.consumer) {
    const valid: readonly number[] = [
      ACL_OPERATION_ALL,
      ...ACL_OPERATIONS_BY_RESOURCE[resourceType],
      ...(resourceType === AclResource.transactionalId ? [ACL_OPERATIONS['twoPhaseCommit']!] : []),
    ]
    const operations = (given.operation ?? ['all']).map((word) => operationOf(word.trim(), '--operation'))
    if (operations.every((operation) => valid.includes(operation))) return operations
    throw usageError(
      `ResourceType ${constantCase(aclResourceTypeName(resourceType))} only supports operations ${valid.map(aclOperationName).join(', ')}`,
    )
  }
  const { read, write, describe, create, idempotentWrite } = AclOperation
  const roles: readonly [boolean | undefined, AclResource, readonly number[]][] = [
    [given.producer, AclResource.topic, [write, describe, create]],
    [given.producer, AclResource.transactionalId, [write, describe]],
    [given.idempotent, AclResource.cluster, [idempotentWrite]],
    [given.consumer, AclResource.topic, [read, describe]],
    [given.consumer, AclResource.group, [read]],
  ]
  return roles.flatMap(([isGiven, type, operations]) => (isGiven && type === resourceType ? operations : []))
}

function entriesOf(given: Given, operations: readonly number[]): Entry[] {
  return (['allow', 'deny'] as const).flatMap((side) =>
    distinct(given[`${side}Principal`]).flatMap((principal) =>
      distinct(given[`${side}Host`] ?? [ACL_WILDCARD]).flatMap((host) =>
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

const EVERY_PATTERN = { resourceType: ACL_FILTER_ANY, resourceName: null, patternType: ACL_FILTER_ANY }
const EVERY_ENTRY = { principal: null, host: null, operation: ACL_FILTER_ANY, permission: ACL_FILTER_ANY }

const aclsOf = (cluster: Cluster, pattern: Pattern | typeof EVERY_PATTERN): Promise<AclBinding[]> =>
  findAcls(cluster, { ...pattern, ...EVERY_ENTRY })

async function listing(
  cluster: Cluster,
  patterns: readonly Pattern[],
  principals: readonly string[] | undefined,
): Promise<string[]> {
  const found = await Promise.all((patterns.length > 0 ? patterns : [EVERY_PATTERN]).map((one) => aclsOf(cluster, one)))
  const all = [...new Map(found.flat().map((acl) => [patternText(acl) + entryText(acl), acl])).values()]
  const blocks = (acls: readonly AclBinding[]): string[] =>
    [...Map.groupBy(acls, patternText)]
      .map(([pattern, entries]) => `Current ACLs for resource \`${pattern}\`:\n${entryList(entries)}\n`)
      .toSorted()
  if (principals === undefined) return blocks(all)
  return distinct(principals).flatMap((one) => [
    `ACLs for principal \`${one}\``,
    ...blocks(all.filter(({ principal }) => principal === one)),
  ])
}

async function add(world: CliContext, cluster: Cluster, pattern: Pattern, entries: readonly Entry[]): Promise<void> {
  const existing = new Set((await aclsOf(cluster, pattern)).map(entryText))
  const repeated = entries.map(entryText).filter((text) => existing.has(text))
  await printLines(
    world,
    repeated.map((text) => `Acl (pattern=${patternText(pattern)}, entry=${text}) already exists.`),
  )
  const added = entries.filter((entry) => !existing.has(entryText(entry)))
  if (added.length === 0) return
  await printLines(world, [`Adding ACLs for resource \`${patternText(pattern)}\`: \n ${entryList(added)}\n`])
  await addAcls(
    cluster,
    added.map((entry) => ({ ...pattern, ...entry })),
  )
}

async function remove(
  world: CliContext,
  cluster: Cluster,
  plan: readonly { readonly pattern: Pattern; readonly entries: readonly Entry[] }[],
  isForced: boolean,
): Promise<void> {
  const answers = answersOf(world)
  try {
    for (const { pattern, entries } of plan) {
      if (!isForced) {
        const what = entries.length === 0 ? 'delete all ACLs for' : `remove ACLs: \n ${entryList(entries)}\n from`
        await printLines(world, [`Are you sure you want to ${what} resource filter \`${patternText(pattern)}\`? (y/n)`])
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
    if (!isForced) world.stopInput()
  }
}

async function* answersOf({ input }: CliContext): AsyncGenerator<string, undefined> {
  for await (const lines of linesOf(input)) yield* lines.map((line) => Buffer.from(line).toString().trim())
}
