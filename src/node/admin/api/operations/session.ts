// Operations that identify the caller and log a browser in or out.

import * as z from 'zod/mini'
import { SESSION_HOURS_MAX, HTTP_AUTH_METHODS, HTTP_LOGIN_WAYS } from '../../callers/auth-methods.ts'
import { withDescription, namedSchema } from '../fields.ts'
import type { Operation } from '../operation.ts'

const whoIsAsking = namedSchema(
  'WhoIsAsking',
  z.strictObject({
    principal: withDescription(
      'Such as `User:alice`; null if the caller must authenticate first.',
      z.nullable(z.string()),
    ),
    by: withDescription('How the caller authenticated.', z.enum(HTTP_AUTH_METHODS)),
    ways: withDescription('The authentication methods that the node accepts.', z.array(z.enum(HTTP_LOGIN_WAYS))),
    groups: withDescription(
      "The caller's groups, such as `Group:finance`; absent if there are none.",
      z.optional(z.array(z.string())),
    ),
    expiresMs: withDescription('When the OAuth token or the single sign-on session expires.', z.optional(z.number())),
  }),
)

export const sessionOperations = {
  session: {
    method: 'GET',
    path: '/session',
    quota: 'none',
    needs: 'nothing',
    subject: 'Logins',
    summary: 'Returns the principal of the caller',
    answer: whoIsAsking,
  },
  logIn: {
    method: 'POST',
    path: '/session',
    quota: 'none',
    audit: 'none',
    needs: 'nothing',
    subject: 'Logins',
    summary: 'Logs a browser in',
    details:
      `The cookie is valid on this node for ${SESSION_HOURS_MAX} hours, or until the user is deleted or gets a new ` +
      'password. Programs send `Authorization: Basic` instead.',
    body: z.strictObject({ user: z.string(), password: z.string() }),
    status: 204,
    errors: ['UNAUTHORIZED', 'TOO_MANY_LOGINS'],
  },
  beginOidcLogin: {
    method: 'POST',
    path: '/session/oidc',
    quota: 'none',
    audit: 'none',
    needs: 'nothing',
    subject: 'Logins',
    summary: "Begins a browser's login through OpenID Connect",
    details:
      'The browser continues at the returned URL, and comes back with a session that is valid on every node for ' +
      'one hour. Programs send an access token as `Authorization: Bearer` instead.',
    body: z.strictObject({
      returnTo: withDescription(
        'The page of the console to show afterwards, such as `/#/topics`.',
        z.optional(z.string()),
      ),
      reauthenticate: withDescription(
        'Makes the provider ask for credentials even if it knows the user.',
        z.optional(z.boolean()),
      ),
    }),
    answer: z.strictObject({ url: z.string() }),
    errors: ['NOT_FOUND', 'UNREACHABLE'],
  },
  logOut: {
    method: 'DELETE',
    path: '/session',
    quota: 'none',
    audit: 'none',
    needs: 'nothing',
    subject: 'Logins',
    summary: 'Logs a browser out',
    details: 'The session ends on every node, so a copy of its cookie is refused too.',
    status: 204,
  },
} as const satisfies Readonly<Record<string, Operation>>
