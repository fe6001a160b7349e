// Posts nearly valid events: odd bodies, encodings, keys and headers, signed rightly, wrongly or not at all.

import { gzipSync } from 'node:zlib'
import type { NetAddress } from '#foundation/env/network.ts'
import { callHttp } from '#foundation/env/node/http/http-client.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import { WEBHOOK_SCHEMES } from '#foundation/security/webhooks/webhook.ts'
import { API_PATH } from '#node/admin/api-path.ts'
import { postEvents, signatureHeaders } from '#node/admin/testing/post-events.ts'
import { ODD_STRINGS, oddInteger } from './values.ts'

const SECRET = `whsec_${Buffer.alloc(24, 7).toString('base64')}`
/** Never set, so no request that is signed with it may be stored. */
const WRONG_SECRET = `whsec_${Buffer.alloc(24, 8).toString('base64')}`
const STRINGS = ODD_STRINGS.filter((text) => text.length < 1_000)
const HEADER_VALUES = ['', '1.0', '%', '%ff', '"\\', '\u00ff', 't=1,v1=', 'v1,', 'sha256=', '9'.repeat(400)]
const HEADERS = ['ce-specversion', 'ce-id', 'ce-source', 'ce-type', 'ce-partitionkey', 'ce-', 'x-a', 'svix-id']
const QUERIES = [
  ...['/id', '/a/0', '/', '/~', 'id', '/__proto__'].map((pointer) => `keyPointer=${pointer}`),
  ...['x-a', 'constructor', '__proto__', 'cookie', ','].flatMap((name) => [`keyHeader=${name}`, `headers=${name}`]),
  'key=',
  'key=%ff',
  'keyOptional=true',
]

function oddBytes(chance: Prng, bytes: Buffer): Buffer {
  if (bytes.length === 0 || chance.chance(0.7)) return bytes
  const at = chance.below(bytes.length)
  return chance.chance(0.5) ? bytes.subarray(0, at) : Buffer.from(bytes.with(at, chance.below(256)))
}

/** `onPost` is told the request before it is sent. */
export async function postOddEvents(
  chance: Prng,
  node: NetAddress,
  onPost: (description: string) => void,
): Promise<{ readonly status: number; readonly problem: string | undefined }> {
  const topic = chance.pick(['a', 'b'])
  const scheme = chance.pick(WEBHOOK_SCHEMES)
  const secret = chance.chance(0.25) ? undefined : chance.pick([SECRET, SECRET, WRONG_SECRET])
  if (secret !== undefined && chance.chance(0.7)) {
    const body = { topic, scheme, secret: SECRET }
    await callHttp(node, { method: 'POST', path: `${API_PATH}/cluster/webhooks/set`, body, timeoutMs: 60_000 })
  }
  const line = (): string => `{"id":${oddInteger(chance, 64)},"a":[${JSON.stringify(chance.pick(STRINGS))}]}`
  const text = Array.from({ length: chance.below(4) }, line).join(chance.pick(['\n', '\r\n', '\n\n', '\n\ufeff']))
  const isGzip = chance.chance(0.3)
  const plain = oddBytes(chance, Buffer.from(text))
  const body = isGzip ? oddBytes(chance, gzipSync(plain)) : plain
  const headers = {
    'content-type': chance.pick(['application/json', 'application/x-ndjson', 'application/x-ndjson', '']),
    ...(isGzip && { 'content-encoding': 'gzip' }),
    ...(secret !== undefined && signatureHeaders(scheme, secret, body, { atMs: Date.now() })),
  }
  const names = [...HEADERS, ...Object.keys(headers)].filter(() => chance.chance(0.07))
  Object.assign(headers, Object.fromEntries(names.map((name) => [name, chance.pick(HEADER_VALUES)])))
  const query = QUERIES.filter(() => chance.chance(0.04)).join('&')
  onPost(`POST ${topic}/events?${query} ${JSON.stringify(headers)} ${body.toString('base64')}`)
  const { status, text: response } = await postEvents(node, { topic, query, headers, body })
  const isWrong = status === 500 || (secret === WRONG_SECRET && status !== 401)
  return { status, problem: isWrong ? `status ${status}: ${response}` : undefined }
}
