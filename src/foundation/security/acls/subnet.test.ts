import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AclBinding, PatternType, Permission } from './acl-binding.ts'
import { normalizeAclHost } from './acl-host.ts'
import { AclIndex, MATCH_ALL_ACL_FILTER } from './acl-index.ts'
import { AclOperation, AclResource } from './acl-operations.ts'
import { AclDecision } from './operation-sets.ts'
import { parseIpAddress, parseSubnet, subnetContains } from './subnet.ts'

test('a subnet contains its first and last address, and no neighbour or address of the other family', () => {
  const cases: readonly (readonly [subnet: string, inside: string, outside: string])[] = [
    ['10.0.0.0/8', '10.0.0.0 10.255.255.255', '9.255.255.255 11.0.0.0 ::a00:1'],
    ['192.168.1.200/25', '192.168.1.128 192.168.1.255', '192.168.1.127 192.168.2.0'],
    ['10.1.2.3/32', '10.1.2.3', '10.1.2.2 10.1.2.4'],
    ['0.0.0.0/0', '0.0.0.0 255.255.255.255', '::1'],
    ['::/0', '::1 ffff:ffff:ffff:ffff:ffff:ffff:ffff:ffff', '0.0.0.1'],
    ['2001:DB8::/33', '2001:db8:: 2001:db8:7fff:ffff:ffff:ffff:ffff:ffff', '2001:db8:8000:: 2001:db7::1'],
    ['fe80::/10', 'fe80:0:0:0:0:0:0:1%eth0', 'fec0::'],
    ['::1/128', '0:0:0:0:0:0:0:1', ':: ::2'],
    ['64:ff9b::10.0.0.0/104', '64:ff9b::a01:203', '64:ff9b::b00:0 10.0.0.1'],
  ]
  for (const [text, inside, outside] of cases) {
    // Earlier versions stored the normalized spelling.
    for (const spelling of [text, normalizeAclHost(text)]) {
      const contains = (address: string): boolean => subnetContains(parseSubnet(spelling)!, parseIpAddress(address)!)
      assert.deepEqual(`${inside} ${outside}`.split(' ').filter(contains), inside.split(' '), spelling)
    }
  }
})

test('malformed subnets are rejected', () => {
  const ipv4 =
    '10.0.0.0 10.0.0.0/ 10.0.0.0/33 10.0.0.0/-1 10.0.0/8 010.0.0.0/8 256.0.0.0/8 10.0.0.0/8/8 example.com/8 /8'
  const ipv6 = '::/129 1::2::3/64 1:2:3/64 1:2:3:4::5:6:7:8/64 12345::/16 :::/0 fe80::%eth0/10 ::ffff:10.0.0.0/104'
  assert.deepEqual(`${ipv4} ${ipv6} inactive-10.0.0.0/8`.split(' ').filter(parseSubnet), [])
})

test('a Deny for a subnet always counts, and an Allow only when the address is known', () => {
  const acl = (host: string, permission: number): AclBinding => ({
    resourceType: AclResource.topic,
    resourceName: 't',
    patternType: PatternType.literal,
    principal: 'User:a',
    host,
    operation: AclOperation.write,
    permission,
  })
  const deny = acl('10.1.0.0/16', Permission.deny)
  const allows = ['10.0.0.0/8', '10.1.2.0/24', 'fd00::/8'].map((host) => acl(host, Permission.allow))
  const index = [deny, ...allows].reduce((all, one) => all.with(one), AclIndex.EMPTY)
  const decisions = (rules: AclIndex): number[] =>
    ['10.2.0.1', '10.1.2.3', '11.0.0.1', 'fd00:0:0:0:0:0:0:1', ''].map((host) => {
      const requester = { principal: 'User:a', host }
      const decision = rules.decide(requester, AclOperation.write, AclResource.topic, 't')
      assert.equal(rules.allowsAny(requester, AclOperation.write, AclResource.topic), decision === AclDecision.allowed)
      return decision
    })
  const { allowed, denied, none } = AclDecision
  assert.deepEqual(decisions(index), [allowed, denied, none, allowed, denied])
  assert.deepEqual(decisions(index.without(deny)), [allowed, allowed, none, allowed, none])
  const filter = { ...MATCH_ALL_ACL_FILTER, host: normalizeAclHost('fd00::/8') }
  assert.deepEqual([...index.matching(filter)], [allows[2]])
})
