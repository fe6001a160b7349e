// Runs the NestJS example of docs/guides/jobs.md against a real node. It must run its job, and exit when it is closed.
//   node verify/jobs/nestjs.ts

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import path from 'node:path'
import { build } from 'esbuild'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { parseProgramArguments } from '../../harness/command-line.ts'
import { installFromNpm } from '../../harness/install/provide.ts'
import { ROOT } from '../../harness/paths.ts'
import { Program } from '../../harness/program.ts'

const NESTJS = ['@nestjs/core@12.9.0', '@nestjs/common@12.9.0', 'reflect-metadata@0.2.2', 'rxjs@7.8.2']
const APPLICATION = `
import { NestFactory } from '@nestjs/core'
const app = await NestFactory.createApplicationContext(EmailsModule, { logger: ['warn', 'error'] })
await app.get(Emails).send({ to: 'ada@example.com' })
process.once('SIGTERM', () => app.close())
console.log('started')`

parseProgramArguments(import.meta.filename, { options: {} })
const directory = await installFromNpm('nestjs', NESTJS)
await using cluster = await (await loadBuiltLibrary('testing')).startCluster()
const guide = readFileSync(path.join(ROOT, 'docs/guides/jobs.md'), 'utf8')
const example = /^```ts\n(\/\/ emails\.module\.ts\n[^]*?)^```/m.exec(guide)![1]!
const outfile = path.join(directory, 'application.mjs')
await build({
  stdin: { contents: example.replace('localhost:9092', cluster.bootstrap) + APPLICATION, loader: 'ts' },
  tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
  bundle: true,
  format: 'esm',
  plugins: [
    {
      name: 'installed packages',
      setup: (plugin) =>
        plugin.onResolve({ filter: /./ }, ({ path: name }) => ({
          path: name === 'chronik/queue' ? createRequire(import.meta.url).resolve(name) : name,
          external: true,
        })),
    },
  ],
  outfile,
})
const application = new Program(process.execPath, [outfile], { timeout: 120_000 })
await application.says(/started/)
await application.says(/sending to ada@example.com/)
application.signal('SIGTERM')
assert.deepEqual(await application.ended, { code: 0, signal: null }, application.output)
assert.doesNotMatch(application.output, /WARN|ERROR|Warning/)
console.log(`the example has run its job with ${NESTJS[0]}, and has ended`)
