// Translates the JAAS entry with which a Kafka broker accepts Kerberos tickets into the node's Kerberos configs.

import { jaasSyntaxError, parseJaas } from '#foundation/base/config/security/jaas.ts'
import { KERBEROS_CONFIGS } from '#foundation/base/config/security/kerberos-configs.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import type { ProblemSink } from './setting-problems.ts'

const CONFIG_BY_OPTION: ReadonlyMap<string, string> = new Map([
  ['keyTab', KERBEROS_CONFIGS.keytab],
  ['principal', KERBEROS_CONFIGS.principal],
  ['serviceName', KERBEROS_CONFIGS.serviceName],
])
/** These concern only the broker's own login at the KDC, which a node does not need. */
const OWN_LOGIN_OPTIONS: ReadonlySet<string> = new Set([
  'client',
  'debug',
  'doNotPrompt',
  'isInitiator',
  'refreshKrb5Config',
  'renewTGT',
  'renewTicket',
  'storeKey',
  'ticketCache',
  'useTicketCache',
])

/** Reports an entry that can't be parsed. Its module is then unknown, so it may be the Kerberos entry. */
export function reportMalformedJaas(
  { text, place }: { readonly text: string; readonly place: string },
  problems: ProblemSink,
): void {
  const message = `${place} is not a valid JAAS entry: ${jaasSyntaxError(text)}; write: class required name="value" …;`
  problems.add(message, 'malformed-jaas')
}

/** Returns the configs of a Krb5LoginModule entry. `place` says where the entry was given, for messages. */
export function kerberosConfigsOfJaas(
  { text, place }: { readonly text: string; readonly place: string },
  problems: ProblemSink,
): Map<string, string> {
  const options = parseJaas(text)?.options ?? new Map<string, string>()
  if (options.get('useKeyTab')?.toLowerCase() !== 'true' || !options.get('keyTab') || !options.get('principal')) {
    problems.add(`${place}: a Kerberos entry needs useKeyTab=true, keyTab="FILE" and principal="kafka/HOST@REALM"`)
  }
  const configs = new Map<string, string>()
  for (const [option, value] of options) {
    const config = CONFIG_BY_OPTION.get(option)
    if (config !== undefined) configs.set(config, option === 'keyTab' ? value.replace(/^file:/i, '') : value)
    else if (option !== 'useKeyTab' && !OWN_LOGIN_OPTIONS.has(option)) {
      const near = nearestName(option, ['useKeyTab', ...CONFIG_BY_OPTION.keys(), ...OWN_LOGIN_OPTIONS])
      const remedy = near === undefined ? 'remove it' : `did you mean ${near}?`
      problems.add(`${place}: the Kerberos option ${option} can not be enforced; ${remedy}`)
    }
  }
  return configs
}
