import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { after, test } from 'node:test'
import { HANG_MS } from '../testing/event-loop.ts'
import { openNodeEndpointHttp } from './node-endpoint-http.ts'

const paths: string[] = []
const server = createServer((request, response) => {
  paths.push(request.url!)
  if (request.url === '/moved') response.writeHead(307, { location: '/elsewhere' }).end()
  else if (request.url === '/endless') response.write(Buffer.alloc(1 << 20))
  else response.writeHead(204, { connection: 'close' }).end()
})
await once(server.listen(0, '127.0.0.1'), 'listening')
after(() => server.close().closeAllConnections())

/** Every address here is this machine's. Only the server's is allowed, unless `isAllowed` is false. */
function open(host: string, path: string, answers: string[][] = [], isAllowed = true) {
  const url = `http://${host}:${(server.address() as AddressInfo).port}${path}`
  const refusalOf = (address: string) => (isAllowed && address === '127.0.0.1' ? undefined : `not ${address}`)
  const http = openNodeEndpointHttp({ url, timeoutMs: HANG_MS, refusalOf }, async () => answers.shift()!)
  after(() => http.close())
  return async () => (await http.post({}, Buffer.from('{}'))).status
}

test('each connection checks every address of its own lookup, and a literal too', async () => {
  const post = open('hooks.test', '/checked', [['127.0.0.1'], ['127.0.0.1', '127.0.0.2'], ['127.0.0.2']])
  assert.equal(await post(), 204)
  for (let i = 0; i < 2; i++) await assert.rejects(post(), { code: 'EACCES', message: /not 127\.0\.0\.2/ })
  await assert.rejects(open('127.0.0.1', '/checked', [], false)(), { code: 'EACCES' })
  assert.deepEqual(paths.splice(0), ['/checked'])
})

test('a redirect is not followed, and a long response is not awaited', async () => {
  assert.deepEqual([await open('127.0.0.1', '/moved')(), await open('127.0.0.1', '/endless')()], [307, 200])
  assert.deepEqual(paths.splice(0), ['/moved', '/endless'])
})
