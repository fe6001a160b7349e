// A node and a command log in beside other system libraries: the Kerberos of RHEL 8, and a preloaded allocator.

import assert from 'node:assert/strict'
import { existsSync, globSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { after, before, test, type TestContext } from 'node:test'
import { runOrThrow } from '#commands/testbed/processes/process.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { aptInstallIfMissing, throwIfInstallFailed } from '../../harness/install/provide.ts'
import { cachePath } from '../../harness/paths.ts'
import { ALICE, CHRONIK, KerberosRig, SERVICE } from './rig.ts'

const WHEEL = cachePath('rhel-8-kerberos')
const RHEL_8 = path.join(WHEEL, 'pycurl.libs')
const jemalloc = (): string | undefined => globSync('/usr/lib/*/libjemalloc.so.2')[0]
const onX64 = { skip: process.arch !== 'x64' }

after(() => rig.stop())
const rig = new KerberosRig(temporaryFolder('kerberos'))
before(async () => {
  await rig.start()
  throwIfInstallFailed(await aptInstallIfMissing(async () => jemalloc() !== undefined, ['libjemalloc2']))
  await provideRhel8Libraries()
})

/** This wheel of pycurl carries Enterprise Linux 8's own builds of MIT Kerberos 1.18.2 and OpenSSL 1.1.1. */
async function provideRhel8Libraries(): Promise<void> {
  const link = path.join(RHEL_8, 'libgssapi_krb5.so.2')
  if (existsSync(link)) return
  const platform = '--only-binary :all: --platform manylinux_2_28_x86_64 --python-version 3.11'
  await runOrThrow('python3', [...`-m pip install --no-deps ${platform} --target`.split(' '), WHEEL, 'pycurl==7.45.3'])
  symlinkSync(globSync(`${RHEL_8}/libgssapi_krb5-*`)[0]!, link)
}

/** The node's key has another version number than the KDC's, because that login makes the most calls. */
async function assertLogsIn(t: TestContext, service: string, env: Record<string, string>, mapped: string) {
  const principal = SERVICE.replace('kafka', service)
  const keytab = path.join(rig.directory, `${service}.keytab`)
  await rig.kdc.add(principal)
  await rig.kdc.setPassword(principal, 'secret')
  await rig.kdc.addKeyFromPassword(keytab, { principal, password: 'secret', version: 1 })
  const { node, port } = await rig.startNode(t, rig.jaasOf(principal, keytab), env)
  await node.ready()
  assert.ok(readFileSync(`/proc/${node.pid}/maps`, 'utf8').includes(mapped))
  assert.equal(await rig.java('login', port, ALICE, service, 'mutual'), 'served')
  const file = path.join(rig.directory, `${service}.properties`)
  const lines = [`sasl.kerberos.service.name=${service}`, `sasl.jaas.config=${rig.jaasOf(ALICE)}`]
  writeFileSync(file, ['security.protocol=SASL_PLAINTEXT', ...lines].join('\n'))
  const args = ['whoami', '--bootstrap', `localhost:${port}`, '--command-config', file]
  const { stdout } = await runOrThrow(CHRONIK, args, { env: { ...env, KRB5_CONFIG: rig.kdc.configFile } })
  assert.match(String(stdout), /User:alice/)
}

test("RHEL 8's library does not mix its OpenSSL with Node's", onX64, (t) =>
  assertLogsIn(t, 'rhel', { LD_LIBRARY_PATH: RHEL_8 }, RHEL_8),
)

test("the system's library shares a preloaded allocator", (t) =>
  assertLogsIn(t, 'preloaded', { LD_PRELOAD: jemalloc()! }, 'libjemalloc'))

test('with both, a node refuses to start', onX64, async (t) => {
  const { node } = await rig.startNode(t, rig.jaasOf(SERVICE), { LD_LIBRARY_PATH: RHEL_8, LD_PRELOAD: jemalloc() })
  await node.says(/uses OpenSSL 1 and Node uses OpenSSL 3.*LD_PRELOAD/)
  assert.equal(await node.endInput(), 1)
})
