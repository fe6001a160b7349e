// Reads the file of `chronik push run`, with the secrets that it names.

import { JOB_ATTEMPTS_MAX } from '#foundation/base/features/queue-terms.ts'
import { Failure } from '#foundation/base/failure.ts'
import { parseDuration } from '#foundation/base/text/point-in-time.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { parseSubnet, type Subnet } from '#foundation/security/acls/subnet.ts'
import { webhookSecretProblem } from '#foundation/security/webhooks/webhook.ts'
import { allowedOriginOf, urlRefusal } from '#side-processes/push/destinations.ts'
import {
  ENDPOINT_DEFAULTS,
  type EndpointSettings,
  pushDeadLetterTopicOf,
} from '#side-processes/push/endpoint-settings.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { readSecret, type SecretKind } from '#commands/cli-common/secret.ts'
import { textOfFile } from '#commands/cli-common/text-encoding.ts'
import { ClusterFileError, parseYamlFile, type YamlValue } from '#commands/cluster-file/yaml-value.ts'

export type PushFileContext = Pick<CliContext, 'absolute' | 'readFile' | 'readSecret' | 'say'>

/** A node allows one principal 1,500 share sessions, and each endpoint takes one in each process. */
export const PUSH_ENDPOINTS_MAX = 500
const NAME = /^[\w-]{1,64}$/
const CONCURRENCY_MAX = 1000
const [TIMEOUT_MS_MAX, BACKOFF_MS_MAX] = [600_000, 86_400_000]
const SECRETS_MAX = 2
const ENDPOINT_KEYS = [
  'topic',
  'url',
  'secretFile',
  'from',
  'concurrency',
  'rate',
  'timeout',
  'attempts',
  'backoff',
  'caFile',
] as const
const SECRET_KIND: SecretKind = {
  name: 'webhook secret',
  where: 'give it to the receiver',
  content: 'echo "whsec_$(openssl rand -base64 32)"',
}

interface Allowed {
  readonly origins: readonly string[]
  readonly subnets: readonly Subnet[]
}

/** Other files are relative to this one. Throws Failure. */
export async function readPushFile(context: PushFileContext, path: string): Promise<EndpointSettings[]> {
  try {
    const [file, second] = parseYamlFile(path, textOfFile(await context.readFile(path), path))
    if (file === undefined) throw new ClusterFileError(`${path}:1: the file is empty`)
    if (second !== undefined) throw second.error('the file must have only one document')
    const { allow, allowSubnets, endpoints } = file.fields(['allow', 'allowSubnets', 'endpoints'])
    if (allow === undefined || endpoints === undefined) throw file.error('the file needs "allow" and "endpoints"')
    if (endpoints.entries().size > PUSH_ENDPOINTS_MAX)
      throw endpoints.error(`a file has at most ${PUSH_ENDPOINTS_MAX} endpoints`)
    const allowed = { origins: allow.list().map(originOf), subnets: allowSubnets?.list().map(subnetOf) ?? [] }
    const directory = context.absolute(path).replace(/[^/]*$/, '')
    const beside = {
      ...context,
      absolute: (name: string) => context.absolute(name.startsWith('/') ? name : directory + name),
    }
    const settings: EndpointSettings[] = []
    for (const [name, value] of endpoints.entries()) settings.push(await endpointOf(beside, { name, value, allowed }))
    return settings
  } catch (error) {
    throw error instanceof ClusterFileError ? new Failure(error.message, { cause: error }) : error
  }
}

function originOf(value: YamlValue): string {
  const origin = allowedOriginOf(value.text())
  if (origin === undefined)
    throw value.expected('a scheme, a host and perhaps a port, such as https://hooks.example.com')
  return origin
}

function subnetOf(value: YamlValue): Subnet {
  const subnet = parseSubnet(value.text())
  // 10.1.2.3/8 probably means one host, but would allow millions.
  if (subnet === undefined || subnet.hasHostBits) throw value.expected('a subnet, such as 10.1.0.0/16 or 10.1.2.3/32')
  return subnet
}

async function endpointOf(
  context: PushFileContext,
  { name, value, allowed }: { readonly name: string; readonly value: YamlValue; readonly allowed: Allowed },
): Promise<EndpointSettings> {
  if (!NAME.test(name)) throw value.error("an endpoint's name has at most 64 letters, digits, _ and -")
  const { topic, url, secretFile, from, concurrency, rate, timeout, attempts, backoff, caFile } =
    value.fields(ENDPOINT_KEYS)
  if (topic === undefined || url === undefined || secretFile === undefined) {
    throw value.error(`endpoint ${name} needs "topic", "url" and "secretFile"`)
  }
  const nameProblem = topicNameProblem(topic.text()) ?? topicNameProblem(pushDeadLetterTopicOf(topic.text(), name))
  if (nameProblem !== undefined) throw topic.error(nameProblem)
  const refusal = urlRefusal(url.text(), allowed)
  if (refusal !== undefined) throw url.error(refusal)
  if (secretFile.atLeastOne().length > SECRETS_MAX) throw secretFile.expected('one file, or two during a rotation')
  return {
    name,
    topic: topic.text(),
    url: url.text(),
    secrets: await Promise.all(secretFile.atLeastOne().map((file) => secretOf(context, file))),
    from: from?.choice(['beginning', 'end']) ?? ENDPOINT_DEFAULTS.from,
    concurrency: countOf(concurrency, CONCURRENCY_MAX) ?? ENDPOINT_DEFAULTS.concurrency,
    rate: rate?.count(),
    timeoutMs: durationMsOf(timeout, TIMEOUT_MS_MAX) ?? ENDPOINT_DEFAULTS.timeoutMs,
    attempts: countOf(attempts, JOB_ATTEMPTS_MAX) ?? ENDPOINT_DEFAULTS.attempts,
    backoffMs: durationMsOf(backoff, BACKOFF_MS_MAX) ?? ENDPOINT_DEFAULTS.backoffMs,
    allowedSubnets: allowed.subnets,
    authorities: caFile && (await authoritiesOf(context, caFile, url.text())),
  }
}

async function secretOf(context: PushFileContext, file: YamlValue): Promise<string> {
  const secret = await readSecret(file.text(), SECRET_KIND, context)
  const problem = webhookSecretProblem('standard', secret)
  if (problem !== undefined) throw file.error(`${file.text()}: ${problem}`)
  return secret
}

async function authoritiesOf(context: PushFileContext, file: YamlValue, url: string): Promise<string> {
  if (new URL(url).protocol !== 'https:') throw file.error('caFile needs a URL with https://')
  const text = textOfFile(await context.readFile(context.absolute(file.text())), file.text())
  if (!text.includes('-----BEGIN CERTIFICATE-----')) throw file.error(`${file.text()} has no PEM certificate`)
  return text
}

function countOf(value: YamlValue | undefined, max: number): number | undefined {
  if (value !== undefined && value.count() > max) throw value.expected(`at most ${max}`)
  return value?.count()
}

function durationMsOf(value: YamlValue | undefined, maxMs: number): number | undefined {
  if (value === undefined) return undefined
  const duration = parseDuration(value.text())
  if (duration.ok && duration.timeMs >= 1 && duration.timeMs <= maxMs) return Math.round(duration.timeMs)
  throw value.expected(`a duration such as 5s, of at most ${maxMs / 60_000} minutes`)
}
