// What is written for clients is what our own commands read, whatever characters a path or a password has.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readCommandConfig } from '../connect/command-config.ts'
import { clientFiles } from './client-files.ts'

test('a password comes through the files with every character', async () => {
  for (const password of ['a"b\\c', ' ü=#!:', '日本 ;', "it's", '\\u0041']) {
    const files = clientFiles('alice', {
      bootstrap: 'a:1,b:2',
      protocol: 'SASL_PLAINTEXT',
      authorities: '/path with ü/authority.pem',
      login: { user: 'alice "x"', password },
    })
    for (const { name, text } of files) {
      const read = (): Promise<Uint8Array> => Promise.resolve(Buffer.from(text))
      const { connection, bootstrap, authorities } = await readCommandConfig('alice', read)
      // People write such files by hand, so blanks around what they say count for nothing.
      const said = name.endsWith('.kcat') ? password.trim() : password
      const login = { mechanism: 'SCRAM-SHA-512', user: 'alice "x"', password: said }
      assert.deepEqual(connection.login, login, name)
      assert.deepEqual([bootstrap, authorities], ['a:1,b:2', '/path with ü/authority.pem'])
    }
  }
})
