// Tests what the HTTP port serves while this node's metadata is stale (law R8).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import type { Staleness } from '#log/health/verdict.ts'
import { ALLOWS_ALL, type Authorizer } from '#foundation/security/acls/authorizer.ts'
import { API_PATH, ICEBERG_CATALOG_PATH, REGISTRY_PATH } from './api-path.ts'
import { createHttpApiHandler } from './http-api.ts'
import { testAuthenticator } from './testing/test-authenticator.ts'

const STATUS = `${API_PATH}/cluster`
const RECOVERY = [STATUS, `${STATUS}/losses`, `${STATUS}/accept-loss`]
const ALWAYS = ['/livez', '/metrics']
const PATHS = [
  ...ALWAYS,
  ...RECOVERY,
  `${STATUS}/drain`,
  `${API_PATH}/topics`,
  `${REGISTRY_PATH}/subjects`,
  `${ICEBERG_CATALOG_PATH}/v1/config`,
]
/** Any authorizer but `ALLOWS_ALL` counts as enforcing ACLs. */
const WITH_ACLS: Authorizer = { ...ALLOWS_ALL }
const GET = { method: 'GET', query: '', headers: { host: 'localhost' }, body: '', remoteHost: '127.0.0.1' }
const reason = 'the reason of this test'

/** The paths that are not refused with status 503 and the reason. */
async function servedPaths(authorizer: Authorizer, staleness?: Staleness): Promise<string[]> {
  const answer = createHttpApiHandler({
    authorizer,
    staleness: () => staleness,
    readiness: () => ({ ready: true }),
    context: () => undefined,
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator(),
    metrics: () => ({ status: 200, contentType: 'text/plain', body: '' }),
    log: FakeLogger.failingAt('error'),
  })
  const served: string[] = []
  for (const path of PATHS) {
    const { status, body } = await answer({ ...GET, path })
    if (status !== 503 || typeof body !== 'string' || !body.includes(reason)) served.push(path)
  }
  return served
}

test('a stale node refuses the API, the schema registry and the Iceberg catalog', async () => {
  assert.deepEqual(await servedPaths(WITH_ACLS), PATHS)
  for (const kind of ['behind', 'unconfirmed'] as const) {
    assert.deepEqual(await servedPaths(WITH_ACLS, { kind, reason, isLeaderless: false }), ALWAYS)
  }
})

test('without ACLs, a stale node still serves the status, which names the cause', async () => {
  assert.deepEqual(await servedPaths(ALLOWS_ALL, { kind: 'behind', reason, isLeaderless: false }), [...ALWAYS, STATUS])
})

test('a stale node that knows no controller serves what the recovery from a loss needs', async () => {
  for (const kind of ['behind', 'unconfirmed'] as const) {
    assert.deepEqual(await servedPaths(WITH_ACLS, { kind, reason, isLeaderless: true }), [...ALWAYS, ...RECOVERY])
  }
})
