// The TLS configs of listeners, with Kafka's names (SslConfigs, BrokerSecurityConfigs). Each can also be set per
// listener, as `listener.name.NAME.ssl.…`.

import { enumConfig, listConfig, passwordConfig, stringConfig } from '../definition.ts'

export const TLS_FILE_CONFIGS = [
  'ssl.keystore.location',
  'chronik.ssl.key.location',
  'ssl.truststore.location',
] as const

const STORE_TYPES = ['', 'PEM', 'PKCS12', 'JKS'] as const

export const tlsConfigs = {
  'ssl.keystore.location': stringConfig({
    default: '',
    importance: 'high',
    documentation:
      "A PEM, PKCS#12 or JKS file with the node's certificate chain and private key. It is reloaded when it changes.",
  }),
  'chronik.ssl.key.location': stringConfig({
    default: '',
    documentation:
      'A PEM file with the private key, for a keystore that holds only certificates. It is reloaded when it changes.',
  }),
  'ssl.keystore.type': enumConfig({
    default: '',
    values: STORE_TYPES,
    documentation: 'The format of the keystore; by default, it is detected.',
  }),
  'ssl.keystore.password': passwordConfig({
    importance: 'high',
    documentation: 'The password of a PKCS#12 or JKS keystore. For an encrypted key in PEM, use ssl.key.password.',
  }),
  'ssl.key.password': passwordConfig({
    importance: 'high',
    documentation: 'The password of the private key, if the key is encrypted separately.',
  }),
  'ssl.keystore.certificate.chain': passwordConfig({
    importance: 'high',
    documentation:
      "The certificate chain in PEM, starting with the node's own, instead of a keystore file. It needs " +
      'ssl.keystore.key.',
  }),
  'ssl.keystore.key': passwordConfig({
    importance: 'high',
    documentation: 'The private key in PEM (PKCS#8), instead of a keystore file.',
  }),
  'ssl.truststore.location': stringConfig({
    default: '',
    importance: 'high',
    documentation:
      'A PEM, PKCS#12 or JKS file with the root or intermediate CAs of client certificates. It is reloaded when it ' +
      'changes.',
  }),
  'ssl.truststore.type': enumConfig({
    default: '',
    values: STORE_TYPES,
    documentation: 'The format of the truststore; by default, it is detected.',
  }),
  'ssl.truststore.password': passwordConfig({
    importance: 'high',
    documentation: 'The password of a PKCS#12 or JKS truststore.',
  }),
  'ssl.truststore.certificates': passwordConfig({
    importance: 'high',
    documentation: 'The CA certificates in PEM, instead of a truststore file.',
  }),
  'ssl.client.auth': enumConfig({
    default: 'none',
    values: ['none', 'requested', 'required'],
    documentation:
      'Whether SSL listeners ask for a client certificate (mTLS). For a SASL_SSL listener, set ' +
      'listener.name.NAME.ssl.client.auth.',
  }),
  'ssl.enabled.protocols': listConfig({
    default: ['TLSv1.2', 'TLSv1.3'],
    values: ['TLSv1.2', 'TLSv1.3'],
    documentation: 'The TLS versions that listeners accept.',
    refuse: (versions) => (versions.length === 0 ? 'name at least one version' : undefined),
  }),
  'ssl.principal.mapping.rules': stringConfig({
    default: 'DEFAULT',
    documentation:
      'Comma-separated rules that map the distinguished name of a client certificate to a user name. Each is ' +
      'DEFAULT or RULE:pattern/replacement/, optionally followed by L or U for lower or upper case. The first ' +
      'match applies.',
  }),
}
