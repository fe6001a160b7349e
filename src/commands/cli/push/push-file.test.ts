import assert from 'node:assert/strict'
import { test } from 'node:test'
import { absolutePath } from '#commands/cli-common/paths.ts'
import { PUSH_ENDPOINTS_MAX, readPushFile } from './push-file.ts'

const SECRET = `whsec_${'A'.repeat(32)}`
const BILLING = 'topic: orders, url: https://hooks.example/orders, secretFile: billing.secret'
const fileOf = (endpoint: string, head = 'allow: [hooks.example]') =>
  `${head}\nendpoints:\n  billing: { ${endpoint} }\n`

function read(content: string | Buffer) {
  const secrets: Record<string, string> = {
    '/etc/push/billing.secret': `\ufeff${SECRET}\r\n`,
    '/etc/push/short': 'whsec_short',
  }
  const context = {
    absolute: (path: string) => absolutePath(path, { workingDirectory: '/etc' }),
    readFile: async () => Buffer.from(content),
    readSecret: async (path: string) => ({ text: secrets[path]!, worldReadable: false }),
    say: assert.fail,
  }
  return readPushFile(context, 'push/push.yaml')
}

test('an endpoint has its defaults and its secret from beside the file, also as Windows saves it', async () => {
  const [endpoint] = await read(fileOf(`${BILLING}, timeout: 2s`))
  const { secrets, from, timeoutMs, attempts } = endpoint!
  assert.deepEqual([secrets, from, timeoutMs, attempts], [[SECRET], 'end', 2000, 16])
  assert.deepEqual(
    await read(Buffer.from(`\ufeff${fileOf(`${BILLING}, timeout: 2s`).replaceAll('\n', '\r\n')}`, 'utf16le')),
    [endpoint],
  )
})

test('a mistake names its line', async () => {
  const many = Array.from({ length: PUSH_ENDPOINTS_MAX }, (_, i) => `  e${i}: { ${BILLING} }\n`).join('')
  const mistakes: [string, RegExp][] = [
    ['', /push.yaml:1: the file is empty/],
    [fileOf(BILLING, ''), /needs "allow"/],
    [fileOf(BILLING, 'allow: [other.example]'), /push.yaml:3: https:\/\/hooks.example is not in "allow"/],
    [fileOf(BILLING, 'allow: [hooks.example]\nallowSubnets: [10.1.2.3/8]'), /push.yaml:2: .* must be a subnet/],
    [fileOf(`${BILLING}, atempts: 3`), /did you mean attempts/],
    [fileOf(`${BILLING}, timeout: 1h`), /at most 10 minutes/],
    [fileOf(BILLING.replace('billing.secret', 'short')), /push.yaml:3: short: A webhook secret has/],
    [fileOf(BILLING).replace('billing:', 'a.b:'), /name has at most/],
    [`${fileOf(BILLING)}  billing: { ${BILLING} }`, /push.yaml:4/],
    [fileOf(BILLING) + many, /at most 500 endpoints/],
  ]
  for (const [text, message] of mistakes) await assert.rejects(read(text), message)
})
