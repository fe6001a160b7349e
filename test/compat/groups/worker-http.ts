// A worker on the HTTP API that sends each request to the next node, and reports its events. See workers.ts for the arguments and events.

import { sleep } from '#commands/testbed/processes/process.ts'

interface Received {
  readonly receipt: string
  readonly partition: number
  readonly offset: number
  readonly deliveryCount: number
  readonly value: { readonly text: string }
}

type Results = readonly { readonly receipt: string; readonly status: string }[]

interface ResponseBody {
  readonly records?: readonly Received[]
  readonly results?: Results
  readonly error?: { readonly results?: Results }
}

const WORK_MS = 100
const REQUEST_TIMEOUT_MS = 15_000
/** The statuses that a lost lock or a failed node explain. */
const EXPECTED_STATUSES = [200, 409, 503, 504]

const [addresses = '', topic = '', group = ''] = process.argv.slice(3)
const nodes = addresses.split(',')
let requests = 0
let isStopping = false
void process.stdin.toArray().then(() => (isStopping = true))

function report(event: string, { partition, offset }: Received): void {
  console.log(`${Date.now()} ${event} ${partition} ${offset}`)
}

function verdictOf({ value, deliveryCount }: Received): string {
  if (value.text !== 'RETRY') return value.text.toLowerCase()
  return deliveryCount === 1 ? 'release' : 'accept'
}

/** Returns undefined if the node does not respond. */
async function post(operation: string, request: object): Promise<ResponseBody | undefined> {
  const url = `http://${nodes[requests++ % nodes.length]}/api/v1/groups/${group}/${operation}`
  const headers = { 'content-type': 'application/json' }
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS)
  const response = await fetch(url, { method: 'POST', headers, body: JSON.stringify(request), signal })
    .then(async (one) => ({ status: one.status, text: await one.text() }))
    .catch((error: unknown) => console.error(`${url}: ${String(error)}`))
  if (response === undefined) return undefined
  if (!EXPECTED_STATUSES.includes(response.status)) throw new Error(`${url}: ${response.status} ${response.text}`)
  return JSON.parse(response.text) as ResponseBody
}

while (!isStopping) {
  const { records = [] } = (await post('receive', { topic, limit: 8, waitMs: 500 })) ?? {}
  for (const record of records) report('read', record)
  await sleep(WORK_MS)
  if (records.length === 0) continue
  const accepted = records.filter((record) => verdictOf(record) === 'accept')
  for (const record of accepted) report('accepting', record)
  const verdicts = [...Map.groupBy(records, verdictOf)]
  const request = Object.fromEntries(verdicts.map(([verdict, some]) => [verdict, some.map(({ receipt }) => receipt)]))
  const response = (await post('acknowledge', request)) ?? (await post('acknowledge', request))
  const done = (response?.results ?? response?.error?.results ?? []).filter(({ status }) => status === 'done')
  for (const record of accepted) if (done.some(({ receipt }) => receipt === record.receipt)) report('accepted', record)
}
