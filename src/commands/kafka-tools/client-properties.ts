// Collects the client properties for Chronik's versions of Kafka's command-line tools as a Java client would see them:
// from a file, from the command line, and from the JVM's options.

import { parseJaas, parseJaasFile } from '#foundation/base/config/security/jaas.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { redactPropertyName } from '#commands/cli-common/connect/client-tls.ts'
import {
  type CommandConfig,
  commandConfigFromProperties,
  propertiesIn,
} from '#commands/cli-common/connect/command-config.ts'
import { KERBEROS_PROPERTIES, usesKerberos } from '#commands/cli-common/connect/login-config.ts'
import { textOfFile } from '#commands/cli-common/text-encoding.ts'
import { readOptionalToolFile } from './files.ts'

type Context = Pick<CliContext, 'environment' | 'readFile' | 'say'>

/** The variables whose options reach the JVM of a tool. A later one overrides an earlier one. */
const JVM_VARIABLES = [
  'JAVA_TOOL_OPTIONS',
  'JDK_JAVA_OPTIONS',
  'KAFKA_HEAP_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_JMX_OPTS',
  'KAFKA_OPTS',
  '_JAVA_OPTIONS',
]
const JAAS = 'sasl.jaas.config'
/** The file that Bitnami's image writes from its variables. */
const BITNAMI_JAAS_FILE = /^\/opt\/bitnami\/kafka\/conf(ig)?\/kafka_jaas\.conf$/

/**
 * Security properties that only a broker reads. Client files often have them, and a health check may pass the broker's
 * own file.
 */
const BROKER_ONLY = [
  /^ssl\.(client\.auth|principal\.mapping\.rules)$/,
  /^security\.inter\.broker\.protocol$/,
  /^sasl\.(enabled\.mechanisms|mechanism\.(inter\.broker|controller)\.protocol)$/,
  /^sasl\.kerberos\.principal\.to\.local\.rules$/,
  /^sasl\.(server|oauthbearer\.(jwks|expected))\./,
]

/** Properties that load Java classes, or that change what is written in a way that these tools don't implement. */
const UNSUPPORTED = [
  'config.providers',
  'interceptor.classes',
  'partitioner.class',
  'partitioner.ignore.keys',
  'transactional.id',
]

/** Reads an optional properties file, and applies the `name=value` arguments of `option` to it. */
export async function readProperties(
  context: Context,
  {
    file,
    pairs = [],
    option,
  }: { readonly file?: string | undefined; readonly pairs?: readonly string[] | undefined; readonly option: string },
): Promise<Map<string, string>> {
  const inFile = file === undefined ? [] : propertiesIn(file, await context.readFile(file))
  const properties = new Map(inFile.map(({ name, text }) => [name, text]))
  for (const pair of pairs) {
    // As in Kafka, a name alone has the empty value.
    const [name = '', ...value] = pair.split('=')
    if (name === '') throw usageError(`${option} needs name=value`)
    properties.set(name, value.join('='))
  }
  return properties
}

export async function readClientProperties(
  context: Context,
  options: { readonly commandConfig?: string; readonly commandProperty?: readonly string[] },
  overrides: Readonly<Record<string, string>> = {},
): Promise<CommandConfig> {
  const place = options.commandConfig ?? 'the client properties'
  const properties = await readProperties(context, {
    file: options.commandConfig,
    pairs: options.commandProperty,
    option: '--command-property',
  })
  for (const [name, value] of Object.entries(overrides)) properties.set(name, value)
  const text = (name: string): string => properties.get(name)?.trim() ?? ''
  const unsupported = UNSUPPORTED.find((name) => !['', 'false'].includes(text(name)))
  if (unsupported !== undefined) throw usageError(`${place}: ${unsupported} is not supported by this image's tools`)
  const system = systemProperties(context)
  if (/^SASL/i.test(text('security.protocol')) && text(JAAS) + text('sasl.username') === '') {
    const path = system.get('java.security.auth.login.config')?.replace(/^=?(file:(\/\/)?)?/, '')
    if (path !== undefined) properties.set(JAAS, await clientLoginModule(context, path, text('sasl.mechanism')))
  }
  const isKerberos = usesKerberos(text)
  for (const name of properties.keys()) {
    if (!BROKER_ONLY.some((pattern) => pattern.test(name)) && (isKerberos || !name.startsWith('sasl.kerberos.')))
      continue
    context.say(`warning: ${place}: as in Kafka, ${redactPropertyName(name)} has no effect on this client`)
    properties.delete(name)
  }
  const krb5Conf = system.get('java.security.krb5.conf')
  if (krb5Conf !== undefined && text(KERBEROS_PROPERTIES.configFile) === '') {
    properties.set(KERBEROS_PROPERTIES.configFile, krb5Conf)
  }
  if (!['ssl.truststore.location', 'ssl.truststore.certificates', 'ssl.ca.location', 'ssl.ca.pem'].some(text)) {
    for (const [suffix, name] of Object.entries({ '': 'location', Password: 'password', Type: 'type' })) {
      const value = system.get(`javax.net.ssl.trustStore${suffix}`)
      if (value !== undefined) properties.set(`ssl.truststore.${name}`, value)
    }
  }
  return commandConfigFromProperties(
    place,
    [...properties].map(([name, value]) => ({ name, text: value })),
    context.readFile,
  )
}

function systemProperties({ environment }: Context): Map<string, string> {
  const words = JVM_VARIABLES.flatMap((name) => environment[name]?.split(/\s+/) ?? [])
  return new Map(
    words.flatMap((word): [string, string][] => {
      const [, name, value = ''] = /^["']?-D([^=]+)=["']?(.*?)["']?$/.exec(word) ?? []
      return name === undefined ? [] : [[name, value]]
    }),
  )
}

/** Returns the login module for the mechanism from the section KafkaClient of a JAAS file. */
async function clientLoginModule(context: Context, path: string, mechanism: string): Promise<string> {
  const bytes = await (BITNAMI_JAAS_FILE.test(path) ? readOptionalToolFile(context, path) : context.readFile(path))
  if (bytes === undefined) return bitnamiLoginModule(context)
  const sections = parseJaasFile(textOfFile(bytes, path))
  if (sections === undefined)
    throw usageError(`${path} is not a valid JAAS file; look for a missing quote, semicolon or brace`)
  const modules = sections.get('KafkaClient') ?? []
  const className = `.${/^(GSSAPI)?$/i.test(mechanism) ? 'Krb5' : mechanism.split('-')[0]}LoginModule`.toLowerCase()
  const module = modules.find((module) => parseJaas(module)?.module.toLowerCase().endsWith(className)) ?? modules[0]
  if (module === undefined) throw usageError(`${path} has no section KafkaClient; add one, or set ${JAAS}`)
  return module
}

/** Bitnami's generated file authenticates clients as the first client user. */
function bitnamiLoginModule({ environment }: Context): string {
  const first = (list: string): string => JSON.stringify(list.split(/[,; ]/)[0])
  const user = first(environment['KAFKA_CLIENT_USERS'] ?? 'user')
  return `LoginModule required username=${user} password=${first(environment['KAFKA_CLIENT_PASSWORDS'] ?? 'bitnami')};`
}
