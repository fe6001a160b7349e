import assert from 'node:assert/strict'
import { once } from 'node:events'
import { createServer } from 'node:http'
import { type AddressInfo, createServer as createTcpServer, type Socket } from 'node:net'
import { after, test, type TestContext } from 'node:test'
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

/** More than the buffers of a connection hold. */
const LARGE_BODY = Buffer.alloc(32 << 20)

/** Posts to a receiver that sends `response` at once, and then reads only if `proceed` makes it. */
async function postToHasty(t: TestContext, response: string, timeoutMs: number, proceed: (socket: Socket) => void) {
  const hasty = createTcpServer({ pauseOnConnect: true }, (socket) => {
    t.after(() => socket.destroy())
    socket
      .on('error', () => undefined)
      .write(`HTTP/1.1 ${response}\r\ncontent-length: 0\r\n\r\n`, () => proceed(socket))
  })
  await once(hasty.listen(0, '127.0.0.1'), 'listening')
  const url = `http://127.0.0.1:${(hasty.address() as AddressInfo).port}/`
  const http = openNodeEndpointHttp({ url, timeoutMs, refusalOf: () => undefined })
  t.after(() => (http.close(), hasty.close()))
  return (await http.post({}, LARGE_BODY)).status
}

test('a receiver that responds with success and never reads the body keeps no connection beyond the timeout', async (t) => {
  for (const response of ['200 OK', '200 OK\r\nconnection: close'])
    await assert.rejects(
      postToHasty(t, response, 100, () => undefined),
      { code: 'ETIMEDOUT' },
    )
})

test('an early success counts once the body is sent, and an early failure at once', async (t) => {
  const received = Promise.withResolvers<void>()
  let bytes = 0
  const count = (chunk: Buffer): void => void ((bytes += chunk.length) > LARGE_BODY.length && received.resolve())
  for (const response of ['200 OK', '200 OK\r\nconnection: close'])
    assert.equal(await postToHasty(t, response, HANG_MS, (socket) => socket.on('data', count).resume()), 200)
  await received.promise
  assert.equal(await postToHasty(t, '413 Too Large', HANG_MS, () => undefined), 413)
})
