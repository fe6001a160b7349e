// The configs that adapt the verification of OAuth tokens to an identity provider (decision 0161). By default, none
// admits anything.

import { booleanConfig, enumConfig, listConfig, stringConfig } from '../definition.ts'

export const GROUP_SEPARATORS = ['unknown', 'none', 'comma', 'space'] as const
export type GroupSeparator = (typeof GROUP_SEPARATORS)[number]

export const SHARED_NAMES_CONFIG = 'chronik.oauth.shared.names'

export const sharesName = (configs: { readonly [SHARED_NAMES_CONFIG]: readonly string[] }, name: string): boolean =>
  configs[SHARED_NAMES_CONFIG].some((shared) => shared === '*' || shared === name)

export const oauthProviderConfigs = {
  'chronik.oauth.additional.issuers': listConfig({
    default: [],
    documentation: 'Other names that the provider of sasl.oauthbearer.expected.issuer has in its tokens.',
  }),
  'chronik.oauth.client.ids': listConfig({
    default: [],
    documentation:
      'A token without an audience is accepted if its `client_id` is in this list. With a list, a token that has ' +
      'an audience needs one of sasl.oauthbearer.expected.audience, even if that is empty.',
  }),
  'chronik.oauth.id.tokens.enable': booleanConfig({
    default: false,
    documentation:
      'Whether the client id of the console or of `chronik login` may be an expected audience. The ID tokens of ' +
      'such a client then pass as access tokens, so use the client for nothing else.',
  }),
  'chronik.oauth.required.claims': listConfig({
    default: [],
    documentation:
      'Claims that every token must have, each as NAME=VALUE, such as `hd=example.com`. If a name is repeated, any ' +
      'of its values will do.',
    refuse: (claims) =>
      claims.every((claim) => /^[^=\s]+=\S/.test(claim)) ? undefined : 'give each claim as NAME=VALUE',
  }),
  'chronik.oauth.application.claims': listConfig({
    default: [],
    documentation:
      'The claims that name an application whose own token lacks the claim of the user name, such as `azp,appid`. ' +
      'The first one that the token has gives the name `app:NAME`, after the prefix. No user may then have a name ' +
      'that begins with `app:`.',
  }),
  'chronik.oauth.application.marker': stringConfig({
    default: '',
    documentation: "A claim that applications' own tokens have, and people's tokens never, as NAME or NAME=VALUE.",
    refuse: (marker) => (/^([^=\s]+(=\S.*)?)?$/.test(marker) ? undefined : 'give NAME or NAME=VALUE'),
  }),
  'chronik.oauth.groups.separator': enumConfig({
    default: 'unknown',
    values: GROUP_SEPARATORS,
    documentation:
      'How a groups claim that is a string lists the groups. With `none`, it is one group. With `unknown`, it is one ' +
      'group too, but a string that could be a list is refused.',
  }),
  'chronik.oauth.groups.omitted.when.empty': booleanConfig({
    default: false,
    documentation:
      'Whether a token without the groups claim proves that its user is in no group. Set it only if no scope or ' +
      "client yields such a token for a member of a group, who would avoid the group's Deny ACLs.",
  }),
  'chronik.oauth.unused.claims': listConfig({
    default: [],
    documentation:
      'Claims that never supply the groups claim. A token without the groups claim is refused if it has an overage ' +
      'marker for any other claim, because Microsoft Entra ID can send `groups` as `roles`.',
  }),
  [SHARED_NAMES_CONFIG]: listConfig({
    default: [],
    documentation:
      'The names that a token may use without chronik.oauth.principal.prefix, although a superuser, a user with a ' +
      "password or ANONYMOUS has them, or they begin with another listener's prefix. `*` allows all.",
  }),
}

/** These admit more tokens of one provider, so a listener with another provider does not inherit them. */
export const PROVIDER_SPECIFIC_CONFIGS = [
  'chronik.oauth.additional.issuers',
  'chronik.oauth.client.ids',
  'chronik.oauth.id.tokens.enable',
  'chronik.oauth.application.claims',
  'chronik.oauth.application.marker',
  'chronik.oauth.groups.separator',
  'chronik.oauth.groups.omitted.when.empty',
  'chronik.oauth.unused.claims',
  SHARED_NAMES_CONFIG,
] as const satisfies readonly (keyof typeof oauthProviderConfigs)[]
