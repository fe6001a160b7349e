// Each fixture holds a self-signed certificate of `CN=client` without key identifiers, and its key.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { nodeEnv } from '../node-env.ts'
import { TestAuthority } from '../testing/certificates.ts'

const pemOf = (name: string): Buffer => readFileSync(new URL(`fixtures/${name}.pem`, import.meta.url))
const NAMES = ['first', 'second', 'expired', 'server-only', 'unlisted', 'none']

for (const version of ['TLSv1.2', 'TLSv1.3'] as const) {
  test(`a truststore admits each of its valid self-signed certificates of one subject, and no other, in ${version}`, async (t) => {
    const { network } = nodeEnv()
    const authority = new TestAuthority('authority')
    const identity = authority.identity('server')
    const trusting = (...names: string[]) => ({ identity, authorities: Buffer.concat(names.map(pemOf)) })
    const listener = await network.listen(
      { host: '127.0.0.1', port: 0 },
      (connection) => {
        connection.start({ onData: () => {}, onClose: () => {} })
        connection.write([Uint8Array.of(1)])
        connection.close()
      },
      { tls: { ...trusting('first'), clientCertificates: 'required', versions: [version] } },
    )
    t.after(() => listener.close())
    const isAdmitted = (name: string): Promise<boolean> => {
      const shown = name === 'none' ? {} : { identity: { certificates: pemOf(name), key: pemOf(name) } }
      return network.connect(listener.address, { tls: { authorities: authority.certificate, ...shown } }).then(
        (connection) =>
          new Promise((resolve) => connection.start({ onData: () => resolve(true), onClose: () => resolve(false) })),
        () => false,
      )
    }
    const admitted = async (): Promise<string[]> => {
      const results = await Promise.all(NAMES.map(isAdmitted))
      return NAMES.filter((_, i) => results[i])
    }
    assert.deepEqual(await admitted(), ['first'])
    listener.renew?.(trusting('first', 'second', 'expired', 'server-only'))
    assert.deepEqual(await admitted(), ['first', 'second'])
    listener.renew?.(trusting('second'))
    assert.deepEqual(await admitted(), ['second'])
  })
}
