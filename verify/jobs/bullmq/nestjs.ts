// Runs the examples of docs/guides/bullmq.md against a real node. The NestJS application's processor must run a job that
// fails once, its listener must get the result, and it must exit when it is closed.
//   node verify/jobs/bullmq/nestjs.ts

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { build } from 'esbuild'
import { loadBuiltLibrary } from '../../../harness/built-library.ts'
import { parseProgramArguments } from '../../../harness/command-line.ts'
import { BULLMQ } from '../../../harness/install/bullmq.ts'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { ROOT } from '../../../harness/paths.ts'
import { Program } from '../../../harness/program.ts'

const NESTJS = [
  '@nestjs/bullmq@12.0.2',
  '@nestjs/core@12.9.0',
  '@nestjs/common@12.9.0',
  'reflect-metadata@0.2.2',
  'rxjs@7.8.2',
]
/** Nothing in it knows of Chronik. */
const APPLICATION = `
import { NestFactory } from '@nestjs/core'
import { InjectQueue, OnQueueEvent, OnWorkerEvent, Processor, QueueEventsHost, QueueEventsListener, WorkerHost } from '@nestjs/bullmq'
import { Injectable } from '@nestjs/common'

@Injectable()
class Emails {
  constructor(@InjectQueue('emails') readonly queue) {}
}

@Processor('emails', { concurrency: 4 })
class Sender extends WorkerHost {
  async process(job) {
    if (job.attemptsMade === 0) throw new Error('busy')
    await job.updateProgress(50)
    return job.name + ' to ' + job.data.to
  }

  @OnWorkerEvent('failed')
  onFailed(job, error) {
    console.log('attempt ' + job.attemptsMade + ': ' + error.message)
  }
}

@QueueEventsListener('emails')
class Listener extends QueueEventsHost {
  @OnQueueEvent('progress')
  onProgress({ data }) {
    console.log('progress ' + data)
  }

  @OnQueueEvent('completed')
  onCompleted({ returnvalue }) {
    console.log('sent ' + returnvalue)
  }
}

@Module({ imports: [QueuesModule, BullModule.registerQueue({ name: 'emails' })], providers: [Emails, Sender, Listener] })
class Application {}

const app = await NestFactory.createApplicationContext(Application, { logger: ['warn', 'error'] })
process.once('SIGTERM', () => app.close())
await app.get(Emails).queue.add('welcome', { to: 'ada@example.com' }, { attempts: 2, backoff: 100 })`

parseProgramArguments(import.meta.filename, { options: {} })
const directory = await installFromNpm('nestjs', [BULLMQ, ...NESTJS])
await using cluster = await (await loadBuiltLibrary('testing')).startCluster()
const guide = readFileSync(path.join(ROOT, 'docs/guides/bullmq.md'), 'utf8')

async function start(language: string, rest = ''): Promise<Program> {
  const example = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, 'm').exec(guide)![1]!
  const outfile = path.join(directory, `example-${language}.mjs`)
  await build({
    stdin: { contents: example.replace('localhost:9092', cluster.bootstrap) + rest, loader: 'ts' },
    tsconfigRaw: { compilerOptions: { experimentalDecorators: true } },
    bundle: true,
    format: 'esm',
    plugins: [
      {
        name: 'installed packages',
        setup: (plugin) =>
          plugin.onResolve({ filter: /./ }, ({ path: name }) => ({
            path: name === 'chronik/bullmq' ? import.meta.resolve(name) : name,
            external: true,
          })),
      },
    ],
    outfile,
  })
  return new Program(process.execPath, [outfile], { timeout: 120_000 })
}

const plain = await start('js')
assert.deepEqual([await plain.ended, plain.output], [{ code: 0, signal: null }, 'sent to ada@example.com\n'])
const application = await start('ts', APPLICATION)
await application.says(/attempt 1: busy\nprogress 50\nsent welcome to ada@example.com/)
application.signal('SIGTERM')
assert.deepEqual(await application.ended, { code: 0, signal: null }, application.output)
assert.doesNotMatch(application.output, /WARN|ERROR|Warning/)
console.log(`the application has run its job with ${NESTJS[0]} and ${BULLMQ}, and has ended`)
