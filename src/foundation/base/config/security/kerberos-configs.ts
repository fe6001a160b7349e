// The configs of SASL/GSSAPI (Kerberos). Kafka takes the keytab and the principal from a JAAS entry, which the readers
// of Kafka's settings translate into these configs.

import { listConfig, stringConfig } from '../definition.ts'
import { parseJaas } from './jaas.ts'

export const KERBEROS_CONFIGS = {
  keytab: 'chronik.sasl.kerberos.keytab',
  principal: 'chronik.sasl.kerberos.principal',
  serviceName: 'sasl.kerberos.service.name',
  rules: 'sasl.kerberos.principal.to.local.rules',
  configFile: 'chronik.sasl.kerberos.config.file',
} as const

/** In the data directory. The Kerberos library creates it at the first login, and reuses its expired entries. */
export const KERBEROS_REPLAY_CACHE_FILE = 'kerberos.rcache'

/** Also matches the per-listener forms. */
export const isKerberosConfig = (name: string): boolean =>
  Object.values(KERBEROS_CONFIGS).some((config) => name.endsWith(config))

/** `mechanisms` is the text of `sasl.enabled.mechanisms`. */
export const listsGssapi = (mechanisms: string | undefined): boolean => /\bGSSAPI\b/.test(mechanisms ?? '')

export const isKerberosJaas = (text: string): boolean =>
  parseJaas(text)?.module === 'com.sun.security.auth.module.Krb5LoginModule'

export const kerberosListenerConfigs = {
  [KERBEROS_CONFIGS.keytab]: stringConfig({
    default: '',
    documentation: "The keytab with the keys of the node's Kerberos principal. It is read at each login.",
  }),
  [KERBEROS_CONFIGS.principal]: stringConfig({
    default: '',
    documentation: 'The Kerberos principal for which clients need a ticket, as kafka/HOST@REALM.',
  }),
  [KERBEROS_CONFIGS.serviceName]: stringConfig({
    default: '',
    documentation: "If set, the node starts only if this is its Kerberos principal's first component.",
  }),
  // Validated only if GSSAPI is enabled, so that unused rules in a server.properties do not stop a start.
  [KERBEROS_CONFIGS.rules]: listConfig({
    default: ['DEFAULT'],
    documentation:
      "Maps a client's Kerberos principal to a user name. The first matching rule applies. An empty list admits nobody.",
  }),
}

export const kerberosProcessConfigs = {
  [KERBEROS_CONFIGS.configFile]: stringConfig({
    default: '',
    documentation: 'The krb5.conf of the whole process. If unset, KRB5_CONFIG or /etc/krb5.conf applies.',
  }),
}
