// The job queues that bench/jobs.ts compares, behind one interface. Each runs with its defaults.

import type { EventEmitter } from 'node:events'
import { mkdirSync } from 'node:fs'
import path from 'node:path'
import { loadBuiltLibrary } from '../../harness/built-library.ts'
import { installBullMq } from '../../harness/install/bullmq.ts'
import { cacheDirectory } from '../../harness/install/cache.ts'
import { installFromConda, throwIfInstallFailed } from '../../harness/install/provide.ts'
import { Program } from '../../harness/program.ts'
import { ChronikServer } from '#commands/testbed/processes/server.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'

const IOREDIS = 'ioredis@6.2.0'
const REDIS_VERSION = '8.8.0'

export interface JobWork {
  readonly concurrency: number
  readonly handler: () => Promise<void>
  readonly onCompleted: () => void
  readonly onError: (error: Error) => void
}

export interface OpenJobQueue {
  readonly add: (data: object, options?: { readonly jobId: string }) => Promise<unknown>
  work(work: JobWork): void
  /** Also closes the worker. */
  close(): Promise<void>
}

export interface JobSystem {
  readonly name: string
  readonly serverPid: number
  openQueue(name: string): Promise<OpenJobQueue>
  stop(): Promise<unknown>
}

interface Closable {
  close(): Promise<void>
}

type AnyWorker = Closable & Pick<EventEmitter, 'on'>

interface BullMq {
  Queue: new (
    name: string,
    options: object,
  ) => Closable & {
    add(name: string, data: object, options?: object): Promise<unknown>
    waitUntilReady(): Promise<unknown>
  }
  Worker: new (name: string, handler: () => Promise<void>, options: object) => AnyWorker
}

function opened(
  add: OpenJobQueue['add'],
  startWorker: (work: JobWork) => AnyWorker,
  close: () => Promise<void>,
): OpenJobQueue {
  let worker: AnyWorker | undefined
  return {
    add,
    work: (work) => void (worker = startWorker(work)).on('completed', work.onCompleted).on('error', work.onError),
    close: async () => {
      await worker?.close()
      await close()
    },
  }
}

export async function startChronikQueue(directory: string): Promise<JobSystem> {
  const { Queue, Worker } = await loadBuiltLibrary('queue')
  const server = new ChronikServer({ directory, port: await freePorts(2) })
  await server.start()
  const { bootstrap } = server
  return {
    name: 'Chronik',
    serverPid: server.pid!,
    stop: () => server.kill(),
    async openQueue(name) {
      const queue = new Queue(name, { bootstrap })
      await queue.waitUntilReady()
      return opened(
        (data, options) => queue.add(data, options),
        ({ handler, concurrency }) => new Worker(name, handler, { bootstrap, concurrency }) as AnyWorker,
        () => queue.close(),
      )
    },
  }
}

export async function startBullMqOnChronik(directory: string): Promise<JobSystem> {
  const { Queue, Worker } = (await loadBullMq()).withBackend((await loadBuiltLibrary('bullmq')).createChronikBackend)
  const server = new ChronikServer({ directory, port: await freePorts(2) })
  await server.start()
  const openQueue = (name: string) => openBullMqQueue({ Queue, Worker }, name, { bootstrap: server.bootstrap })
  return { name: 'BullMQ on Chronik', serverPid: server.pid!, stop: () => server.kill(), openQueue }
}

const loadBullMq = async (): Promise<BullMq & { withBackend(factory: unknown): BullMq }> =>
  (await installBullMq('bullmq', [IOREDIS]))('bullmq')

async function openBullMqQueue({ Queue, Worker }: BullMq, name: string, connection: object): Promise<OpenJobQueue> {
  const queue = new Queue(name, { connection })
  await queue.waitUntilReady()
  return opened(
    (data, options) => queue.add('mail', data, options),
    ({ handler, concurrency }) => new Worker(name, handler, { connection, concurrency }),
    () => queue.close(),
  )
}

export async function startBullMq(directory: string, { fsyncs }: { readonly fsyncs: boolean }): Promise<JobSystem> {
  const redis = path.join(cacheDirectory, `redis-${REDIS_VERSION}`)
  throwIfInstallFailed(await installFromConda(redis, [`redis-server=${REDIS_VERSION}`]))
  const bullMq = await loadBullMq()
  const connection = { host: '127.0.0.1', port: await freePorts(1) }
  const durability = fsyncs ? ['--appendonly', 'yes', '--appendfsync', 'always'] : []
  const flags = ['--bind', connection.host, '--port', `${connection.port}`, '--dir', directory, ...durability]
  mkdirSync(directory)
  const server = await new Program(path.join(redis, 'bin/redis-server'), flags).says(/Ready to accept connections/)
  return {
    name: fsyncs ? 'BullMQ, Redis with fsync' : 'BullMQ, default Redis',
    serverPid: server.pid,
    stop: () => server.kill(),
    openQueue: (name) => openBullMqQueue(bullMq, name, connection),
  }
}
