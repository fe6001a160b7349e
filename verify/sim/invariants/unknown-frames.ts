// Checks that no node receives a frame that its build does not know. Clients would not reveal this, because the receiver only closes
// the session and the nodes reconnect. The check uses the reason that every build logs when a session ends.

import type { Env, Logger } from '../../../src/env/env.ts'

const UNKNOWN_KIND = /(?:frame|message) of (?:the unexpected )?kind \d+/

export function watchUnknownFrames(env: Env, onUnknown: (reason: string) => void): Env {
  const watched = (log: Logger): Logger => ({
    debug: (message, fields) => {
      const reason = fields?.['reason']
      if (typeof reason === 'string' && UNKNOWN_KIND.test(reason)) onUnknown(reason)
      log.debug(message, fields)
    },
    info: (message, fields) => log.info(message, fields),
    warn: (message, fields) => log.warn(message, fields),
    error: (message, fields) => log.error(message, fields),
    child: (fields) => watched(log.child(fields)),
  })
  return { ...env, log: watched(env.log) }
}
