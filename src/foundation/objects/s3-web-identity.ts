// Exchanges a web identity token, such as that of a Kubernetes service account (IRSA), for temporary credentials: one
// unsigned AssumeRoleWithWebIdentity request to STS.

import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import type { OutgoingAnswer } from '#foundation/env/outgoing-http.ts'
import { parseS3Time } from './iso-time.ts'
import { ObjectStoreError } from './object-store.ts'
import { sanitizeServerText } from './store-failure.ts'
import { type ExpiringKeys, readConfiguredFile } from './credentials.ts'
import type { S3Keys } from './s3-signature.ts'
import { xmlElementText, xmlRootOf } from './xml.ts'

export interface WebIdentity {
  readonly endpoint: string
  readonly roleArn: string
  readonly tokenFile: string
  /** Trusted CA certificates, in PEM format. */
  readonly authorities: Uint8Array | undefined
  readonly usesProxy: boolean
}

const RESPONSE_MS_MAX = 15_000
const RESPONSE_BYTES_MAX = 64 * 1024
/** STS sends these with status 400, although a retry may succeed. */
const TRANSIENT: ReadonlySet<string> = new Set(['IDPCommunicationError', 'Throttling', 'ThrottlingException'])

/** Fails with ObjectStoreError. */
export async function assumeRoleWithWebIdentity(
  { endpoint, roleArn, tokenFile, authorities, usesProxy }: WebIdentity,
  env: Pick<Env, 'disk' | 'outgoingHttp'>,
): Promise<ExpiringKeys<S3Keys>> {
  const doing = `assume role ${roleArn} at ${endpoint}`
  // The file is read for every request, since Kubernetes rotates the token.
  const setting = 'chronik.s3.web.identity.token.file'
  const token = (await readConfiguredFile(tokenFile, setting, env)).trim()
  if (token === '') throw new ObjectStoreError('refused', `${setting}: ${tokenFile} is empty`)
  const form = new URLSearchParams({
    Action: 'AssumeRoleWithWebIdentity',
    Version: '2011-06-15',
    RoleArn: roleArn,
    RoleSessionName: 'chronik',
    WebIdentityToken: token,
  })
  try {
    const answer = await env.outgoingHttp.send({
      url: endpoint,
      method: 'POST',
      body: form.toString(),
      usesProxy,
      headers: { 'content-type': 'application/x-www-form-urlencoded' },
      timeoutMs: RESPONSE_MS_MAX,
      bytesMax: RESPONSE_BYTES_MAX,
      ...(authorities && { authorities }),
    })
    const read = credentialsOf(answer)
    if (read !== undefined) return read
    throw errorOf(answer, { doing, token })
  } catch (error) {
    if (!(error instanceof NetError)) throw error
    throw new ObjectStoreError('unavailable', `${doing}: ${error.message}`)
  }
}

function credentialsOf({ status, body }: OutgoingAnswer): ExpiringKeys<S3Keys> | undefined {
  const xml = xmlRootOf(body)
  if (status !== 200 || xml?.name !== 'AssumeRoleWithWebIdentityResponse') return undefined
  const value = (name: string): string => xmlElementText(xml, name)?.trim() ?? ''
  const keys = {
    accessKeyId: value('AccessKeyId'),
    secretAccessKey: value('SecretAccessKey'),
    sessionToken: value('SessionToken'),
  }
  const expiresMs = parseS3Time(value('Expiration'))
  return Object.values(keys).includes('') || expiresMs === undefined ? undefined : { keys, expiresMs }
}

function errorOf(
  { status, body }: OutgoingAnswer,
  { doing, token }: { readonly doing: string; readonly token: string },
): ObjectStoreError {
  const xml = xmlRootOf(body)
  const code = xmlElementText(xml, 'Code')
  const said =
    code === undefined
      ? 'the response contains no complete credentials'
      : `${code}, ${xmlElementText(xml, 'Message') ?? 'no message'}`.replaceAll(token, '[token]')
  const isRefused = status >= 300 && status < 500 && status !== 429 && !TRANSIENT.has(code ?? '')
  const advice = isRefused ? "; check chronik.s3.role.arn and the role's trust policy" : ''
  return new ObjectStoreError(
    isRefused ? 'refused' : 'unavailable',
    `${doing}: ${sanitizeServerText(said)} (status ${status})${advice}`,
  )
}
