// Measures the CPU time of one authorization decision with many ACLs, for several ACL patterns.
//   node bench/access.ts [--rules 10000]

import { type AclBinding, PatternType, Permission } from '#foundation/security/acls/acl-binding.ts'
import { AclIndex } from '#foundation/security/acls/acl-index.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { AclAuthorizer } from '#foundation/security/acls/acl-authorizer.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { formatMachineStatus } from './machine.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: { rules: { type: 'string', default: '10000' } },
})

const count = Number(options.rules)
const DECISIONS = 500_000
const USERS_ASKED = 1_000

type Shape = (i: number) => Pick<AclBinding, 'resourceName' | 'patternType' | 'principal'>

const shapes: Readonly<Record<string, Shape>> = {
  'a topic for each user': (i) => ({
    resourceName: `team-${i}.orders`,
    patternType: PatternType.literal,
    principal: `User:user-${i}`,
  }),
  'a prefix for each user': (i) => ({
    resourceName: `team-${i}.`,
    patternType: PatternType.prefixed,
    principal: `User:user-${i}`,
  }),
  'all users on one topic': (i) => ({
    resourceName: 'orders',
    patternType: PatternType.literal,
    principal: `User:user-${i}`,
  }),
  'a prefix each for everybody': (i) => ({
    resourceName: `team-${i}.`,
    patternType: PatternType.prefixed,
    principal: 'User:*',
  }),
  'prefixes of prefixes': (i) => ({
    resourceName: `team-${i % 100}.${'x'.repeat(1 + Math.floor(i / 100))}`,
    patternType: PatternType.prefixed,
    principal: `User:user-${i}`,
  }),
}

function measure(shape: Shape): string {
  let startedMs = performance.now()
  let rules = AclIndex.EMPTY
  for (let i = 0; i < count; i++) {
    rules = rules.with({
      ...shape(i),
      resourceType: AclResource.topic,
      host: '*',
      operation: AclOperation.write,
      permission: Permission.allow,
    })
  }
  const builtMs = performance.now() - startedMs
  let refused = 0
  const authorizer = new AclAuthorizer({
    rules: () => rules,
    superusers: new Set(['User:admin']),
    allowsUnruled: false,
    onRefused: () => refused++,
  })
  const asked = Array.from({ length: USERS_ASKED }, (_, i) => {
    const at = Math.floor((i * count) / USERS_ASKED)
    const { resourceName } = shape(at)
    const principal = { type: 'User', name: `user-${at}` }
    const requester = { principal, clientHost: '10.0.0.1', listener: 'PLAINTEXT' }
    return { requester, names: [`${resourceName}orders`, resourceName, `team-${at + 1}.orders`] }
  })
  const decide = (): void => {
    for (let i = 0; i < DECISIONS; i++) {
      const { requester, names } = asked[i % asked.length]!
      authorizer.allows(requester, AclOperation.write, AclResource.topic, names[i % names.length]!)
    }
  }
  decide()
  const before = process.cpuUsage()
  decide()
  const spent = process.cpuUsage(before)
  startedMs = performance.now()
  for (const { requester } of asked) {
    authorizer.allowsAny(requester, AclOperation.read, AclResource.topic)
  }
  const anyUs = ((performance.now() - startedMs) * 1_000) / asked.length
  const us = (spent.user + spent.system) / DECISIONS
  return `${us.toFixed(2)} µs a decision, ${anyUs.toFixed(0)} µs for "any topic", built in ${builtMs.toFixed(0)} ms`
}

console.log(formatMachineStatus())
for (const [name, shape] of Object.entries(shapes)) console.log(`${name}: ${measure(shape)}`)
