import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { mkdtempDisposableSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'

const CHILD = `export const runConfined = (pipe) => pipe.send(process.getBuiltinModule('node:module').getCompileCacheDir() !== undefined)`

/** A process can enable only one compile cache, so the parent is a process of its own. It acts as a cleaner of temporary files too. */
const PARENT = `
  import { chmodSync, rmSync, statSync } from 'node:fs'
  import { nodeConfinedProcesses } from ${JSON.stringify(import.meta.resolve('./confined-processes.ts'))}
  async function hasChildCache() {
    const url = ${JSON.stringify(`data:text/javascript,${encodeURIComponent(CHILD)}`)}
    const child = nodeConfinedProcesses().start(url, { messageBytesMax: 100, background: false, scratch: false })
    const { body } = await child.receive()
    await child.stop()
    return body
  }
  const directory = process.env.NODE_COMPILE_CACHE
  rmSync(directory, { recursive: true })
  const afterRemoval = await hasChildCache()
  const mode = statSync(directory).mode & 0o777
  chmodSync(directory, 0o777)
  console.log(JSON.stringify({ afterRemoval, mode, whileShared: await hasChildCache() }))`

test("a child uses its parent's compile cache only while no other user can write to it", () => {
  using root = mkdtempDisposableSync(join(tmpdir(), 'chronik-test-'))
  const env = { LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'], NODE_COMPILE_CACHE: join(root.path, 'compiled') }
  const output = execFileSync(process.execPath, ['--input-type=module', '-e', PARENT], { env, encoding: 'utf8' })
  assert.deepEqual(JSON.parse(output), { afterRemoval: true, mode: 0o700, whileShared: false })
})
