import assert from 'node:assert/strict'
import { test } from 'node:test'
import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { COMMAND_OK } from '#kafka/controller/commands.ts'
import { applyRecord, EMPTY_METADATA } from '#kafka/controller/metadata/metadata-state.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import type { SeenGroups } from '#foundation/security/identity/hidden-groups.ts'
import { ProviderGroups, REMEMBERED_GROUPS_MAX } from './provider-groups.ts'

type Texts = Readonly<Record<string, string>>
const ISSUER = 'sasl.oauthbearer.expected.issuer'
const READER = { 'chronik.oauth.groups.claim': 'groups', 'chronik.oauth.principal.prefix': 'sso:' }

const UNKNOWN = { hasUnknownGroups: true, unknownGroupPrefixes: ['sso:'] }

function nodeWith(listeners: readonly Texts[]) {
  const all = listeners.map((own) =>
    resolveBrokerConfigs({ staticBroker: new Map(Object.entries({ [ISSUER]: 'a', ...own })) }),
  )
  const metadata = {
    image: EMPTY_METADATA,
    rememberDeniedGroups({ user, ...seen }: SeenGroups & { readonly user: string }) {
      metadata.image = applyRecord(metadata.image, { type: 'deniedGroups', user, seen })
      return Promise.resolve(COMMAND_OK)
    },
  }
  const groups = new ProviderGroups(new Simulation(1).host('node').boot(), metadata, () => all)
  return { groups, configs: all[0]!, metadata }
}

/** What a token hides that arrives at the first listener. */
function hiddenAt(listeners: readonly Texts[], claims: object) {
  const { groups, configs } = nodeWith(listeners)
  return groups.ofAccessToken({ user: 'u', groups: [], claims: { iss: 'a', ...claims }, issuedMs: 0, configs })
}

test('a token without the claim has unknown groups, unless the configs say that it has none', async () => {
  assert.deepEqual(await hiddenAt([READER], {}), UNKNOWN)
  assert.deepEqual(await hiddenAt([{ ...READER, 'chronik.oauth.groups.omitted.when.empty': 'true' }], {}), {})
  assert.deepEqual(await hiddenAt([{}], {}), {})
})

test("another listener's reading counts only if it trusts the token's issuer", async () => {
  const claims = { groups: 'x,y' }
  const reader = { ...READER, 'chronik.oauth.groups.separator': 'comma' }
  const otherGroups = ['sso:x', 'sso:y']
  assert.deepEqual(await hiddenAt([{}, reader], claims), { otherGroups })
  assert.deepEqual(await hiddenAt([{}, { ...reader, [ISSUER]: 'b' }], claims), {})
  assert.deepEqual(
    await hiddenAt([{}, { ...reader, [ISSUER]: 'b', 'chronik.oauth.additional.issuers': 'a' }], claims),
    { otherGroups },
  )
  assert.deepEqual(await hiddenAt([{}, READER], claims), UNKNOWN, 'a claim that it would refuse')
})

const SECOND = { [ISSUER]: 'b', 'chronik.oauth.principal.prefix': 'ci:' }

test('a delegation token has unknown groups only if the provider of its owner has groups', () => {
  const { groups } = nodeWith([READER, SECOND, { 'chronik.oauth.principal.prefix': 'old:' }])
  assert.deepEqual(
    ['sso:a', 'old:a', 'ci:a', 'a'].map((owner) => groups.ofDelegationToken(owner)),
    [UNKNOWN, UNKNOWN, {}, {}],
  )
})

test("a token's other names are those at the listeners of its provider", () => {
  const { groups, configs } = nodeWith([READER, SECOND, {}, { 'sasl.oauthbearer.sub.claim.name': 'email' }])
  assert.deepEqual(groups.otherNamesOf({ user: 'sso:u', claims: { iss: 'a', sub: 'u', email: 'u@x' }, configs }), [
    'u',
    'u@x',
  ])
})

test('the remembered groups of a user are limited in number and length, however many tokens add to them', async () => {
  const { groups, configs, metadata } = nodeWith([READER, { ...READER, 'chronik.oauth.groups.claim': 'absent' }])
  for (let issuedMs = 0; issuedMs < 6; issuedMs++) {
    const names = Array.from({ length: 200 }, (_, i) => `${'long'.repeat(10)}-${issuedMs}-${i}`)
    await groups.ofAccessToken({ user: 'u', groups: [], claims: { iss: 'a', groups: names }, issuedMs, configs })
  }
  assert.equal(metadata.image.deniedGroups.get('u')!.groups.join('').length, REMEMBERED_GROUPS_MAX * 16)
})
