// Generates random ACLs and authorization queries, for comparison with Kafka's own authorizer. A scenario has a few
// ACLs and 500 queries. Names, principals and hosts come from small, similar sets, so that most queries match several
// ACLs.

import { randomIntBelow, pick, type Random, mulberry32 } from '#foundation/protocol/testing/random.ts'
import { type AclBinding, PatternType, Permission, ACL_WILDCARD } from '../acls/acl-binding.ts'
import { AclIndex } from '../acls/acl-index.ts'
import { ANONYMOUS } from '../identity/principal.ts'
import { AclOperation, AclResource } from '../acls/acl-operations.ts'
import { AclAuthorizer } from '../acls/acl-authorizer.ts'

export const ACL_SCENARIO_COUNT = 200
const QUESTIONS = 500

export interface AuthorizationQuery {
  readonly principal: string
  readonly host: string
  readonly operation: AclOperation
  readonly resourceType: AclResource
  /** The resource name, or null to ask whether the operation is allowed on any resource of the type. */
  readonly name: string | null
}

export interface AclScenario {
  readonly superusers: readonly string[]
  readonly allowsUnruled: boolean
  readonly rules: readonly AclBinding[]
  readonly questions: readonly AuthorizationQuery[]
}

const PRINCIPALS = ['User:a', 'User:b', 'User:c:d', 'Group:a'] as const
const LOOPBACK = '0:0:0:0:0:0:0:1'
const HOSTS = ['10.0.0.1', '10.0.0.2', LOOPBACK] as const
const RESOURCES = Object.values(AclResource) as [AclResource, ...AclResource[]]
const OPERATIONS = Object.values(AclOperation) as [AclOperation, ...AclOperation[]]
const CHARACTERS = ['a', 'a', 'a', 'b', 'b', '.', 'ä', '*'] as const
const NAME_MAX = 6

/**
 * Generates a resource name. Names other than the wildcard never begin with an asterisk, because Kafka's authorizer
 * wrongly skips wildcard ACLs for such names.
 */
function name(random: Random): string {
  const length = 1 + randomIntBelow(random, NAME_MAX)
  const text = Array.from({ length }, () => pick(random, CHARACTERS)).join('')
  return text.replace(/^\*+(?=.)/u, 'a')
}

function rule(random: Random): AclBinding {
  const isForAll = random() < 0.1
  return {
    resourceType: pick(random, RESOURCES),
    resourceName: isForAll ? ACL_WILDCARD : name(random),
    patternType: isForAll || random() < 0.4 ? PatternType.literal : PatternType.prefixed,
    principal: random() < 0.3 ? 'User:*' : pick(random, PRINCIPALS),
    host: random() < 0.6 ? ACL_WILDCARD : pick(random, HOSTS),
    operation: random() < 0.2 ? 2 : pick(random, OPERATIONS),
    permission: random() < 0.25 ? Permission.deny : Permission.allow,
  }
}

export function randomAclScenario(seed: number): AclScenario {
  const random = mulberry32(seed)
  const count = pick(random, [0, 3, 10, 40, 200])
  const rules = Array.from({ length: count }, () => rule(random))
  const names = [...rules.map(({ resourceName }) => resourceName), name(random)]
  const longer = (near: string): string => (near === ACL_WILDCARD ? '' : near) + name(random)
  const question = (): AuthorizationQuery => {
    const near = names[randomIntBelow(random, names.length)]!
    return {
      principal: pick(random, PRINCIPALS),
      host: pick(random, HOSTS),
      operation: pick(random, OPERATIONS),
      resourceType: pick(random, RESOURCES),
      name: pick(random, [near, longer(near), longer(near), name(random), null]),
    }
  }
  return {
    superusers: random() < 0.2 ? ['User:b', 'Group:x'] : [],
    allowsUnruled: random() < 0.4,
    rules,
    questions: Array.from({ length: QUESTIONS }, question),
  }
}

/** Returns Chronik's decisions, one digit per query: 1 for allowed, 0 for denied. */
export function evaluateAclScenario({ superusers, allowsUnruled, rules, questions }: AclScenario): string {
  const known = rules.reduce((all, rule) => all.with(rule), AclIndex.EMPTY)
  const authorizer = new AclAuthorizer({
    rules: () => known,
    superusers: new Set(superusers),
    allowsUnruled,
    onRefused: () => undefined,
  })
  const decide = ({ principal, host, operation, resourceType, name: asked }: AuthorizationQuery): boolean => {
    const colon = principal.indexOf(':')
    const who = { type: principal.slice(0, colon), name: principal.slice(colon + 1) }
    const requester = { ...ASKER, principal: who, clientHost: host === LOOPBACK ? '::1' : host }
    return asked === null
      ? authorizer.allowsAny(requester, operation, resourceType)
      : authorizer.allows(requester, operation, resourceType, asked)
  }
  return questions.map((question) => (decide(question) ? '1' : '0')).join('')
}
const ASKER = { principal: ANONYMOUS, clientHost: '', listener: 'PLAINTEXT' }

/** Packs the binary digits into hexadecimal, four per character. */
export const packBitsAsHex = (digits: string): string =>
  digits.replace(/.{1,4}/g, (four) => Number.parseInt(four.padEnd(4, '0'), 2).toString(16))
