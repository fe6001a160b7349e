// The HTTP authentication methods, and the maximum lifetime of a browser session.

export const HTTP_AUTH_METHODS = ['nothing', 'certificate', 'token', 'password', 'session'] as const
export type HttpAuthMethod = (typeof HTTP_AUTH_METHODS)[number]

export const SESSION_HOURS_MAX = 12
