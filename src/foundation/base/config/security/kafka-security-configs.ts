// Kafka's security configs that Chronik does not have. Chronik ignores such a config only if doing so cannot admit a
// client that Kafka would reject, for example because the config concerns the broker's outgoing connections. Any other
// value fails startup.

import { parseJaas } from './jaas.ts'
import type { KafkaOnlyConfig } from '../kafka-configs.ts'

const SECURITY = 'org.apache.kafka.common.security'
const NO_CLASSES = 'Java classes cannot be loaded'

const oneOf =
  (...harmless: readonly string[]) =>
  (text: string): boolean =>
    harmless.includes(text)

/**
 * Maps each of Kafka's login modules to the options that are safe to ignore, because they only set the broker's own
 * client credentials.
 */
const JAAS_MODULES: ReadonlyMap<string, RegExp> = new Map([
  [`${SECURITY}.plain.PlainLoginModule`, /^(username|password)$/],
  [`${SECURITY}.scram.ScramLoginModule`, /^(username|password|tokenauth)$/],
  [`${SECURITY}.oauthbearer.OAuthBearerLoginModule`, /^(clientId|clientSecret|scope|extension_\w+|unsecuredLogin\w+)$/],
])

function isClientOnlyJaas(text: string): boolean {
  const entry = parseJaas(text)
  const harmless = entry && JAAS_MODULES.get(entry.module)
  if (entry === undefined || harmless === undefined) return false
  return [...entry.options.keys()].every((option) => harmless.test(option))
}

export const kafkaOnlySecurityConfigs: readonly KafkaOnlyConfig[] = [
  {
    names: ['ssl.cipher.suites'],
    why: 'the cipher suites are the defaults of Node.js; restrict them with NODE_OPTIONS=--tls-cipher-list=…',
    only: '',
  },
  {
    names: ['ssl.engine.factory.class', 'ssl.provider', 'ssl.secure.random.implementation', 'security.providers'],
    why: `${NO_CLASSES}; TLS and random numbers come from the OpenSSL of Node.js`,
    only: '',
  },
  {
    names: ['ssl.trustmanager.algorithm'],
    why: 'client certificates are always validated by PKIX, against the truststore',
    harmless: { values: '`PKIX`, `SunX509`', test: oneOf('PKIX', 'SunX509') },
  },
  {
    names: ['ssl.protocol', 'ssl.keymanager.algorithm', 'ssl.endpoint.identification.algorithm', 'ssl.allow.'],
    why: "this setting tunes Java's TLS implementation, which Chronik does not use",
  },
  {
    names: ['principal.builder.class'],
    why: `${NO_CLASSES}; a principal is the SASL user, or the certificate's subject after ssl.principal.mapping.rules`,
    harmless: { values: "Kafka's default", test: oneOf(`${SECURITY}.authenticator.DefaultKafkaPrincipalBuilder`) },
  },
  {
    names: ['sasl.jaas.config'],
    why:
      'JAAS is not used. Create the users of user_… options with "chronik user add", and configure token validation with ' +
      'sasl.oauthbearer.…, and Kerberos with chronik.sasl.kerberos.…',
    harmless: {
      values: "Kafka's PLAIN, SCRAM or OAuth module with only the broker's own credentials; Krb5LoginModule applies",
      test: isClientOnlyJaas,
    },
  },
  {
    names: ['sasl.server.callback.handler.class', 'sasl.oauthbearer.jwt.validator.class'],
    why: `${NO_CLASSES}; passwords are managed with "chronik user", and OAuth token validation is configured with sasl.oauthbearer.…`,
    harmless: {
      values: "Kafka's own classes",
      test: oneOf(
        `${SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler`,
        `${SECURITY}.oauthbearer.secured.OAuthBearerValidatorCallbackHandler`,
        `${SECURITY}.oauthbearer.DefaultJwtValidator`,
        `${SECURITY}.oauthbearer.BrokerJwtValidator`,
        `${SECURITY}.plain.internals.PlainServerCallbackHandler`,
        `${SECURITY}.scram.internals.ScramServerCallbackHandler`,
      ),
    },
  },
  {
    names: ['sasl.kerberos.kinit.cmd', 'sasl.kerberos.min.time.before.relogin', 'sasl.kerberos.ticket.'],
    why: "this setting renews the broker's own Kerberos ticket, and a node needs none",
  },
  {
    names: [
      'sasl.client.callback.handler.class',
      'sasl.login.',
      'sasl.mechanism.controller.protocol',
      'sasl.mechanism.inter.broker.protocol',
      'sasl.oauthbearer.assertion.',
      'sasl.oauthbearer.client.credentials.',
      'sasl.oauthbearer.jwt.retriever.class',
      'sasl.oauthbearer.scope',
      'sasl.oauthbearer.token.endpoint.url',
    ],
    why: 'this setting configures the broker as a SASL client, but Chronik nodes authenticate each other with the cluster secret',
  },
  {
    names: ['sasl.oauthbearer.allow.unverified.audience', 'sasl.oauthbearer.allow.unverified.issuer'],
    why: "a token's audience and issuer are always verified; set sasl.oauthbearer.expected.audience and sasl.oauthbearer.expected.issuer",
    only: 'false',
  },
  { names: ['sasl.oauthbearer.scope.claim.name'], why: 'ACLs decide by the user name and not by scopes, as in Kafka' },
  {
    names: ['max.connections.per.ip.overrides'],
    why: 'max.connections.per.ip applies to every address; limit single addresses with a connection quota or a firewall',
    only: '',
  },
]

/** Whether an unknown config name, such as a plugin's, is probably security-related. */
export const looksLikeSecurityConfig = (name: string): boolean =>
  /(?:^|[._-])(?:ssl|tls|sasl|jaas|security|o?auth\w*|acls?|principal|super|ldap|rbac|kerberos|delegation)(?:[._-]|$)/i.test(
    name,
  ) || /^listener\.name\./i.test(name)
