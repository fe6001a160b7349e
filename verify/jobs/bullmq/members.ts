// Reads the public members and events of Queue, Worker and Job from BullMQ's own type declarations. In `chronik/queue`,
// each must exist, or cause a warning or an error that names it. An event exists only if it is seen. `main.ts` compares meanings.

import assert from 'node:assert/strict'
import type { EventEmitter } from 'node:events'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { parseSync } from 'oxc-parser'
import { installFromNpm } from '../../../harness/install/provide.ts'
import { JobQueue } from '#clients/queue/queue.ts'
import { JobWorker } from '#clients/queue/worker.ts'
import { BULLMQ } from './bullmq-side.ts'
import { SharedNode } from './chronik-side.ts'

interface Member {
  readonly name: string
  readonly isMethod: boolean
  readonly isStatic: boolean
}

const FILES = ['queue-base', 'queue-getters', 'queue', 'worker', 'job'].map((name) => `classes/${name}.d.ts`)
/** `JSON.stringify` works without the first. A Queue's errors reject its calls, so listening for them misses nothing. */
const NOT_NEEDED = new Set(['job.toJSON', 'queue event error'])

/** By the name of a class or an interface, with what it inherits from the others. */
async function declaredMembers(): Promise<(name: string) => Member[]> {
  const directory = path.join(await installFromNpm('bullmq-5', [BULLMQ]), 'node_modules/bullmq/dist/esm')
  const declared = new Map<string, { readonly parent: string; readonly members: Member[] }>()
  for (const file of [...FILES, 'interfaces/ioredis-events.d.ts']) {
    const text = readFileSync(path.join(directory, file), 'utf8')
    const source = (node?: { start: number; end: number } | null): string =>
      node ? text.slice(node.start, node.end).replaceAll("'", '') : ''
    for (const statement of parseSync(file, text).program.body) {
      const node = statement.type === 'ExportNamedDeclaration' ? statement.declaration : undefined
      if (node?.type !== 'ClassDeclaration' && node?.type !== 'TSInterfaceDeclaration') continue
      const members = node.body.body.flatMap((member): Member[] => {
        const kind = 'kind' in member ? member.kind : undefined
        const isHidden = 'accessibility' in member && (member.accessibility ?? 'public') !== 'public'
        if (!('key' in member) || isHidden || kind === 'constructor') return []
        return [
          { name: source(member.key), isMethod: kind === 'method', isStatic: 'static' in member && member.static },
        ]
      })
      const parent = source(node.type === 'TSInterfaceDeclaration' ? node.extends[0]?.expression : node.superClass)
      declared.set(node.id!.name, { parent, members })
    }
  }
  const membersOf = (name: string): Member[] => {
    const found = declared.get(name)
    return found === undefined ? [] : [...found.members, ...membersOf(found.parent)]
  }
  return membersOf
}

/** Returns a summary. Throws if a member is silently missing. */
export async function checkMembers(): Promise<string> {
  const membersOf = await declaredMembers()
  const node = await SharedNode.start()
  const warnings: string[] = []
  const env = { ...node.env, warn: (message: string) => void warnings.push(message) }
  const options = { bootstrap: 'node-1:9092', compatibility: 'bullmq', topicConfig: { 'retention.ms': -1 } } as const
  const queue = new JobQueue(env, 'members', options)
  const worker = new JobWorker(env, 'members', (job) => job.updateProgress(1).then(() => assert.ok(job.data)), options)
  const noteRefusal = <T>(use: () => T): T | undefined => {
    try {
      return use()
    } catch (error) {
      warnings.push((error as TypeError).message)
      return undefined
    }
  }
  const events = new Map<string, unknown>()
  const emitters = { queue: [queue, 'QueueListener'], worker: [worker, 'WorkerListener'] } as const
  for (const [owner, [emitter, listeners]] of Object.entries(emitters))
    for (const { name } of membersOf(listeners))
      noteRefusal(() =>
        (emitter as EventEmitter).on(name, (first: unknown) => events.set(`${owner} event ${name}`, first)),
      )
  const useAll = async () => {
    const added = await queue.add(true)
    worker.once('failed', () => assert.fail('this becomes an error event'))
    void queue.add(false)
    await new Promise((resolve) => worker.once('error', resolve))
    await new Promise<void>((resolve) => worker.once('drained', resolve))
    await worker.pause()
    worker.resume()
    await queue.pause().then(() => queue.resume())
    await Promise.all([worker.close(), queue.close()])
    return added
  }
  const [added] = await node.runAll([() => node.simulate(useAll())])

  const verdicts = new Map<string, 'exist' | 'warn' | 'silent'>()
  const judge = (label: string, name: string, exists: () => boolean): void => {
    if (NOT_NEEDED.has(name)) return
    const doesExist = noteRefusal(exists)
    const warns = warnings.some((message) => message.includes(`${name} is missing`))
    verdicts.set(label, warns ? 'warn' : doesExist ? 'exist' : 'silent')
  }
  const judgeAll = (owner: string, object: object, members: readonly Member[], label = owner): void => {
    for (const { name } of members.filter(({ isStatic }) => !isStatic))
      judge(
        `${label}.${name}`,
        `${owner}.${name}`,
        () => Reflect.get(object, name) !== undefined || Object.keys(object).includes(name),
      )
  }
  // The call of a static method that is absent throws a TypeError with its name.
  for (const name of ['Queue', 'Worker', 'Job'])
    assert.ok(membersOf(name).every((one) => one.isMethod || !one.isStatic))
  for (const [owner, [, listeners]] of Object.entries(emitters)) {
    for (const { name } of membersOf(listeners)) {
      const event = `${owner} event ${name}`
      judge(event, event, () => events.has(event))
    }
  }
  judgeAll('queue', queue, membersOf('Queue'))
  judgeAll('worker', worker, membersOf('Worker'))
  judgeAll('job', events.get('worker event active') as object, membersOf('Job'))
  warnings.length = 0
  judgeAll(
    'job',
    added!,
    membersOf('Job').filter(({ isMethod }) => !isMethod),
    'the result of add',
  )

  const having = (verdict: string): string[] => [...verdicts.keys()].filter((name) => verdicts.get(name) === verdict)
  assert.deepEqual(having('silent'), [], 'these members of BullMQ are missing without a warning')
  assert.ok(['worker.concurrency', 'queue.getJobCounts', 'worker event drained'].every((name) => verdicts.has(name)))
  return `members and events of ${BULLMQ}: ${having('exist').length} exist, ${having('warn').length} warn that they are missing`
}
