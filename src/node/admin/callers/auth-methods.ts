// How HTTP callers authenticate.

/** `nothing` means no credentials, `token` the node's bearer token or a webhook secret, and `session` a console login. */
export const HTTP_AUTH_METHODS = [
  'nothing',
  'certificate',
  'token',
  'password',
  'session',
  'oauth',
  'kerberos',
] as const
export type HttpAuthMethod = (typeof HTTP_AUTH_METHODS)[number]

/**
 * What a node may offer. `oauth` is an identity provider's access token, and `oidc` the console's login at that
 * provider.
 */
export const HTTP_LOGIN_WAYS = ['password', 'token', 'oauth', 'oidc'] as const
export type HttpLoginWay = (typeof HTTP_LOGIN_WAYS)[number]

export const SESSION_HOURS_MAX = 12
