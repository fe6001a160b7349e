// The HTTP authentication methods, and the maximum lifetime of a browser session.

export const WAYS_IN = ['nothing', 'certificate', 'token', 'password', 'session'] as const
export type WayIn = (typeof WAYS_IN)[number]

export const SESSION_HOURS_MAX = 12
