// The GSSAPI (Kerberos) settings of a client properties file, in the spellings of Kafka's Java client and librdkafka.

import { isKerberosJaas } from '#foundation/base/config/security/kerberos-configs.ts'
import { usageError } from '#foundation/base/failure.ts'
import { nearestName } from '#foundation/base/text/nearest.ts'
import { KERBEROS_SERVICE_DEFAULT, KerberosLogin } from '#clients/client/kerberos-login.ts'
import type { KerberosIdentity } from '#foundation/env/gssapi-client.ts'
import { nodeGssClient } from '#foundation/env/node/gssapi/client-process.ts'
import type { SettingLookup } from '#foundation/security/certificates/store-settings.ts'
import { type FileReader, redactPropertyName } from './client-tls.ts'
import { jaasOptions, KERBEROS_PROPERTIES, refuseOAuthProperties } from './login-config.ts'

const JAAS = 'sasl.jaas.config'
const JAAS_OPTIONS: readonly string[] = [
  'principal',
  'useKeyTab',
  'keyTab',
  'useTicketCache',
  'ticketCache',
  'serviceName',
  // These change nothing here: this client never prompts, and always renews.
  'client',
  'debug',
  'doNotPrompt',
  'isInitiator',
  'refreshKrb5Config',
  'renewTGT',
  'renewTicket',
  'storeKey',
  'useFirstPass',
  'tryFirstPass',
  'storePass',
  'clearPass',
]

/** Throws a usage error (exit code 2) if the file at `path` is invalid. */
export async function kerberosLoginFromProperties(
  path: string,
  text: SettingLookup,
  read: FileReader,
): Promise<KerberosLogin> {
  refuseOAuthProperties(path, text)
  const jaas = jaasOptions(path, text(JAAS))
  const identity = text(JAAS) === '' ? identityOfProperties(text) : identityOfJaas(path, text, jaas)
  if (identity.keytab !== '' && identity.principal === '') {
    throw usageError(`${path}: a keytab needs a principal, in ${JAAS} or ${KERBEROS_PROPERTIES.principal}`)
  }
  const services = new Set([text(KERBEROS_PROPERTIES.serviceName), jaas.get('serviceName') ?? ''])
  services.delete('')
  if (services.size > 1) {
    throw usageError(`${path}: ${KERBEROS_PROPERTIES.serviceName} differs from serviceName in ${JAAS}; remove one`)
  }
  const [service = KERBEROS_SERVICE_DEFAULT] = services
  const configFile = text(KERBEROS_PROPERTIES.configFile)
  // The library would silently use its defaults instead of a file that it does not find.
  if (configFile.includes(':')) throw usageError(`${path}: the path of krb5.conf must have no colon; move the file`)
  if (configFile !== '') await read(configFile)
  return new KerberosLogin(nodeGssClient(configFile), identity, service)
}

const withoutFileScheme = (keytab: string): string => keytab.replace(/^file:/i, '')

function identityOfProperties(text: SettingLookup): KerberosIdentity {
  const keytab = withoutFileScheme(text(KERBEROS_PROPERTIES.keytab))
  return { principal: text(KERBEROS_PROPERTIES.principal), keytab, usesTicketCache: keytab === '', ticketCache: '' }
}

function identityOfJaas(path: string, text: SettingLookup, jaas: ReadonlyMap<string, string>): KerberosIdentity {
  const invalid = (why: string) => usageError(`${path}: ${JAAS}: ${why}`)
  if (!isKerberosJaas(text(JAAS))) throw invalid('GSSAPI needs com.sun.security.auth.module.Krb5LoginModule')
  const unknown = [...jaas.keys()].find((option) => !JAAS_OPTIONS.includes(option))
  if (unknown !== undefined) {
    const near = nearestName(unknown, JAAS_OPTIONS)
    throw invalid(
      `${redactPropertyName(unknown)}: ${near === undefined ? 'this client does not support it' : `did you mean ${near}?`}`,
    )
  }
  const isOn = (option: string): boolean => jaas.get(option)?.toLowerCase() === 'true'
  const identity = {
    principal: jaas.get('principal') ?? '',
    keytab: isOn('useKeyTab') ? withoutFileScheme(jaas.get('keyTab') ?? '') : '',
    usesTicketCache: isOn('useTicketCache'),
    ticketCache: jaas.get('ticketCache') ?? '',
  }
  if (identity.keytab === '' && !identity.usesTicketCache) {
    throw invalid('give useTicketCache=true, or useKeyTab=true with keyTab="FILE" and principal="NAME"')
  }
  for (const setting of ['principal', 'keytab'] as const) {
    const property = KERBEROS_PROPERTIES[setting]
    if (!['', identity[setting]].includes(text(property))) throw invalid(`it contradicts ${property}; remove one`)
  }
  return identity
}
