// Tests `chronik start` on the real disk with a stub node: options, messages, signals and reset.

import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, test } from 'node:test'
import { DiskError } from '#foundation/env/disk.ts'
import { readSecretFile } from '#foundation/env/node/files/secret-file.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { NetError } from '#foundation/env/network.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'
import { temporaryFolder } from '#foundation/env/node/testing/temporary-folder.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { runOneCommand } from '../testing/run-one.ts'
import { type RunningNode, startCommand, type StartCliContext } from './start.ts'
import type { NodeOptions } from '../options/start.ts'

const folder = temporaryFolder('start')

class Exit extends Error {
  readonly code: number
  constructor(code: number) {
    super(`exit ${code}`)
    this.code = code
  }
}

class FakeWorld implements StartCliContext {
  environment: Record<string, string> = {}
  readonly workingDirectory = folder
  container: StartCliContext['container'] = undefined
  isUnderSystemd = false
  readonly printed: string[] = []
  readonly said: string[] = []
  ask: StartCliContext['ask'] = undefined
  options: NodeOptions | undefined
  exitCode: number | undefined
  readonly time = new FakeClock()
  /** Called while the node stops. */
  onStopping: () => void = () => {}
  failure: Error | undefined
  /** Called once the node has started. */
  onStarted: () => void = () => this.signal('SIGTERM')
  #listener: ((signal: string) => void) | undefined

  readonly makeEnv: StartCliContext['makeEnv'] = async (log) => ({
    ...nodeEnv({ log: { ...log, write: () => {} } }),
    clock: this.time,
    timers: this.time,
  })
  readonly readSecret = readSecretFile
  readonly readText = async (): Promise<undefined> => undefined
  readonly hostName = 'box'
  readonly hostAddress = (): undefined => undefined
  readonly print = (text: string): void => void this.printed.push(text)
  readonly say = (text: string): void => void this.said.push(text)
  readonly signals = {
    on: (listener: (signal: string) => void) => {
      this.#listener = listener
      return () => void (this.#listener = undefined)
    },
  }
  readonly inputEnd = {
    on: (listener: (signal: string) => void) => {
      this.endInput = () => listener('end of input')
      return () => void (this.endInput = undefined)
    },
  }
  endInput: (() => void) | undefined
  readonly exitNow = (code: 0 | 1): never => {
    this.exitCode = code
    throw new Exit(code)
  }

  signal(name: string): void {
    try {
      this.#listener?.(name)
    } catch (error) {
      if (!(error instanceof Exit)) throw error
    }
  }

  readonly startNode = async (options: NodeOptions): Promise<RunningNode> => {
    this.options = options
    if (this.failure !== undefined) throw this.failure
    setImmediate(() => this.onStarted())
    return {
      nodeId: options.nodeId ?? 1,
      listeners: options.listeners.map(({ host, port, ...listener }) => ({ ...listener, advertised: { host, port } })),
      http: options.http,
      stop: async () => this.onStopping(),
    }
  }
}

async function run(world: FakeWorld, ...args: string[]): Promise<{ code: number; errors: string }> {
  const errors: string[] = []
  const code = await runOneCommand('start', () => startCommand(world), args, errors)
  return { code, errors: errors.join('') }
}

describe('starting', () => {
  test('prints its listeners and its data directory', async () => {
    const world = new FakeWorld()
    const { code } = await run(world, '--data-dir', 'fresh', '--kafka', '127.0.0.1:21401', '--http', 'off')
    assert.equal(code, 0)
    assert.equal(world.options?.dataDir, join(folder, 'fresh'))
    const [text = ''] = world.printed
    assert.match(text, /Kafka +127\.0\.0\.1:21401\n/)
    assert.match(text, /fresh \(new\)/)
    assert.doesNotMatch(text, /HTTP|kcat/)
    assert.deepEqual(world.said, ['stopping (SIGTERM) …', 'stopped'])
  })

  test('exits with 2 under systemd if it may not write, so that it is not restarted', async () => {
    const world = new FakeWorld()
    world.isUnderSystemd = true
    world.failure = new DiskError('EACCES', 'makeDirectory', '/d', '')
    assert.equal((await run(world)).code, 2)
  })

  test('listens in both families for an empty host, but not for 0.0.0.0', async () => {
    const boundBy = async (...args: string[]) => {
      const world = new FakeWorld()
      await run(world, '--advertised-kafka', 'box:1', ...args)
      return [world.options?.listeners[0], world.options?.http].map((at) => `${at?.host} ${at?.dualStack === true}`)
    }
    assert.deepEqual(await boundBy('--kafka', 'PLAINTEXT://:1', '--http', ':2'), ['0.0.0.0 true', '0.0.0.0 true'])
    assert.deepEqual(await boundBy('--kafka', '0.0.0.0:1', '--http', '0.0.0.0:2'), ['0.0.0.0 false', '0.0.0.0 false'])
  })

  test('reports that existing data was kept, and prints example commands on request', async () => {
    mkdirSync(join(folder, 'old'))
    writeFileSync(join(folder, 'old', 'checkpoint'), '')
    const world = new FakeWorld()
    await run(world, '--data-dir', './x/../old', '--hints')
    const [text = ''] = world.printed
    assert.match(text, /old \(kept from an earlier start\)/)
    for (const client of ['kcat -P -b 127.0.0.1:9092', '# Java', '# Python', '# Node']) {
      assert.ok(text.includes(client), client)
    }
  })

  test('a TLS listener is listed, without example commands that would not work', async () => {
    const world = new FakeWorld()
    const encrypted = ['--kafka', 'SSL://127.0.0.1:9093', '--set', 'ssl.keystore.location=node.pem']
    await run(world, ...encrypted, '--hints')
    const [text = ''] = world.printed
    assert.match(text, /Kafka +127\.0\.0\.1:9093 \(SSL\)\n/)
    assert.match(text, /docs\/operations\/security\.md/)
    assert.doesNotMatch(text, /kcat/)
    assert.equal(world.options?.config['ssl.keystore.location'], join(folder, 'node.pem'))
  })

  test("refuses an Apache Kafka data directory, and reports which configs of Kafka's file it ignored", async () => {
    mkdirSync(join(folder, 'kafkas'))
    writeFileSync(join(folder, 'kafkas', 'meta.properties'), 'version=1')
    const lines = 'listeners=PLAINTEXT://127.0.0.1:1\nlog.dirs=kafkas\nnum.io.threads=8'
    writeFileSync(join(folder, 'server.properties'), lines)
    const world = new FakeWorld()
    const { code, errors } = await run(world, '--config', 'server.properties')
    assert.deepEqual([code, world.options], [1, undefined])
    assert.match(errors, /kafkas holds Apache Kafka data.*--data-dir.*coming-from-kafka\.md/)
    assert.match(world.said[0] ?? '', /server\.properties: ignored num\.io\.threads: a node uses one event loop/)
    writeFileSync(join(folder, 'kafkas', 'chronik.json'), '{}')
    assert.equal((await run(world, '--config', 'server.properties')).code, 0)
  })

  test("refuses a development cluster's directory without writing to it, unless it also has a node's own data", async () => {
    const path = join(folder, 'dev')
    mkdirSync(join(path, 'node-1'), { recursive: true })
    for (const name of ['dev.json', 'lock']) writeFileSync(join(path, name), '')
    const world = new FakeWorld()
    for (const more of [[], ['--shards', '2'], ['--reset', '--yes']]) {
      const { code, errors } = await run(world, '--data-dir', 'dev', ...more)
      assert.deepEqual([code, world.options], [1, undefined])
      assert.match(errors, /dev holds a development cluster.*chronik dev --data-dir \S+dev\. .*another directory/)
      assert.deepEqual(readdirSync(path).toSorted(), ['dev.json', 'lock', 'node-1'])
    }
    writeFileSync(join(path, 'chronik.json'), '{}')
    assert.equal((await run(world, '--data-dir', 'dev')).code, 0)
  })

  test('flags override the environment, which overrides the config file', async () => {
    writeFileSync(join(folder, 'chronik.toml'), 'node.id = 2\nnum.partitions = 2\nport.base = 2')
    const world = new FakeWorld()
    world.environment = { CHRONIK_CONFIG: 'chronik.toml', CHRONIK_NUM_PARTITIONS: '3' }
    await run(world, '--port-base', '4')
    assert.deepEqual([world.options?.nodeId, world.options?.config], [2, { 'num.partitions': '3' }])
    assert.equal(world.options?.listeners[0]?.port, 4)
  })

  test('warns if it is reachable from other machines', async () => {
    const world = new FakeWorld()
    await run(world, '--kafka', '0.0.0.0:1', '--advertised-kafka', 'example.org')
    assert.match(world.said[0] ?? '', /warning: 0\.0\.0\.0:1 .*clients are not authenticated/)
  })
})

describe('a member of a cluster', () => {
  const peers = '1@127.0.0.1:9192,2@127.0.0.1:9193,3@127.0.0.1:9194'
  const secretFile = (text: string, mode = 0o600): string => {
    const path = join(folder, `secret-${text.trim().length}-${mode}`)
    writeFileSync(path, text, { mode })
    return path
  }

  test('is started with its peers, its rack and the secret', async () => {
    const world = new FakeWorld()
    const secret = secretFile('n4bQgYhMfWWaL+qgxVrQFQ\n')
    const { code } = await run(
      world,
      '--peers',
      peers,
      '--raft',
      '127.0.0.1:9192',
      '--rack',
      'a',
      '--cluster-secret-file',
      secret,
    )
    assert.equal(code, 0)
    assert.equal(world.options?.cluster?.secret, 'n4bQgYhMfWWaL+qgxVrQFQ')
    assert.deepEqual(world.options?.cluster?.raft, { host: '127.0.0.1', port: 9192 })
    assert.equal(world.options?.cluster?.peers?.length, 3)
    assert.equal(world.options?.rack, 'a')
    assert.match(world.printed[0] ?? '', /Raft +127\.0\.0\.1:9192 \(founded by the nodes 1, 2, 3\)\n/)
    assert.deepEqual(world.said, ['stopping (SIGTERM) …', 'stopped'])
  })

  test('reads the HTTP token from a file', async () => {
    const world = new FakeWorld()
    const file = secretFile('a-token\n')
    assert.equal((await run(world, '--set', `http.token.file=${file}`)).code, 0)
    assert.equal(world.options?.httpToken, 'a-token')
    const missing = await run(new FakeWorld(), '--set', 'http.token.file=none')
    assert.match(missing.errors, /there is no HTTP token file .*none; make one with/)
  })

  test('is told to install its directory, not to make new secrets, if they lie beside the config file', async () => {
    const [generated, target] = [join(folder, 'node-1'), join(folder, 'target')]
    mkdirSync(generated)
    const start = (key: string, ...args: string[]) => {
      writeFileSync(join(generated, 'chronik.toml'), `${key} = "${target}/${key}"`)
      return run(new FakeWorld(), '--config', 'node-1/chronik.toml', ...args)
    }
    for (const key of ['http.token.file', 'first.user.file', 'cluster.secret.file']) {
      const args = ['--peers', peers]
      assert.match((await start(key, ...args)).errors, /make one with/)
      writeFileSync(join(generated, key), 'admin:n4bQgYhMfWWaL+qgxVrQFQ', { mode: 0o600 })
      const { code, errors } = await start(key, ...args)
      assert.equal(code, 1)
      assert.ok(errors.includes(`copy the files of ${generated} to ${target}`), errors)
      assert.doesNotMatch(errors, /make one/)
    }
  })

  test('takes the first user from a file', async () => {
    const world = new FakeWorld()
    assert.equal((await run(world, '--first-user-file', secretFile('admin:a:b c\n'))).code, 0)
    assert.deepEqual(world.options?.firstUser, { name: 'admin', password: 'a:b c' })
    for (const text of ['hidden', ':hidden', 'admin:', 'a:hidden\nb:c']) {
      const refused = await run(new FakeWorld(), '--first-user-file', secretFile(text))
      assert.match(refused.errors, /must contain one line, name:password/)
      assert.doesNotMatch(refused.errors, /hidden/)
    }
  })

  test('warns of an even number of peers', async () => {
    const world = new FakeWorld()
    await run(world, '--peers', peers.slice(0, peers.lastIndexOf(',')))
    assert.match(world.said[0] ?? '', /warning: 2 nodes tolerate the loss of 0/)
  })

  test('admits only its own OS user as a peer if it authenticates its clients and has no cluster secret', async () => {
    const local = ['--raft', '127.0.0.1:9192', '--peers', '1@127.0.0.1:9192']
    for (const [protocol, expected] of [
      ['SASL_PLAINTEXT', true],
      ['PLAINTEXT', undefined],
    ] as const) {
      const world = new FakeWorld()
      assert.equal((await run(world, ...local, '--kafka', `${protocol}://127.0.0.1:9092`)).code, 0)
      assert.equal(world.options?.cluster?.admitsOnlyOwnUser, expected)
    }
  })

  test('is refused with a world-readable key or secret, except in a container', async () => {
    const file = secretFile('admin:-----BEGIN PRIVATE KEY-----', 0o644)
    for (const key of ['ssl.keystore.location', 'cluster.secret.file', 'http.token.file', 'first.user.file']) {
      const args = ['--peers', peers, '--set', `${key}=${file}`]
      const { code, errors } = await run(new FakeWorld(), ...args)
      assert.equal(code, 1)
      assert.match(errors, /every user of this machine can read .*; chmod 600 /)
      for (const where of [{ container: { userId: 1 } }, { environment: { CHRONIK_DEFAULT_HTTP: ':6092' } }]) {
        const world = Object.assign(new FakeWorld(), where)
        assert.equal((await run(world, ...args)).code, 0)
        assert.doesNotMatch(world.said.join(), /every user/)
      }
    }
  })

  test('is refused with advice if its options are invalid', async () => {
    const refused = async (code: number, message: RegExp, ...args: string[]) => {
      const outcome = await run(new FakeWorld(), ...args)
      assert.equal(outcome.code, code)
      assert.match(outcome.errors, message)
    }
    const second = ['--node-id', '2', '--peers', peers]
    await refused(2, /Raft port is 9192; make them/, ...second, '--raft', '127.0.0.1:9192')
    await refused(2, /a:1 can be reached.*--cluster-secret-file/, '--peers', '1@a:1,2@b:1')
    const secret = (path: string) => ['--peers', peers, '--cluster-secret-file', path]
    await refused(1, /there is no cluster secret file .*none; make one/, ...secret('none'))
    await refused(1, /is empty; make one with/, ...secret(secretFile(' \n')))
    await refused(2, /has 5 characters and needs at least 16/, ...secret(secretFile('short')))
    await refused(1, /can't read .*more than 65536/, ...secret(secretFile('x'.repeat(70_000))))
    await refused(1, /can't read the cluster secret file/, ...secret(folder))
  })
})

describe('usage errors exit with 2 and say what is wrong', () => {
  const cases: readonly (readonly [args: string[], message: RegExp])[] = [
    [['--node-id', 'x'], /Expected a whole number/],
    [['--nod-id', '1'], /Did you mean --node-id/],
    [['extra'], /too many arguments/],
    [['--config', 'missing.toml'], /missing\.toml: there is no such file/],
    [['--config', 'broken.toml'], /broken\.toml:2:\d+: /],
    [['--yes'], /--yes needs --reset/],
    [['--set', 'num.prtitions=1'], /did you mean num\.partitions/],
  ]
  writeFileSync(join(folder, 'broken.toml'), 'a = 1\nb = = 2\n')
  for (const [args, message] of cases) {
    test(args.join(' '), async () => {
      const { code, errors } = await run(new FakeWorld(), ...args)
      assert.equal(code, 2)
      assert.match(errors, message)
    })
  }
})

describe('startup failures exit with 1 and say what to do', () => {
  const used = (port: number) =>
    new NetError('EADDRINUSE', `listen on 127.0.0.1:${port}: listen EADDRINUSE: address already in use`)
  const cases: readonly (readonly [Error, RegExp])[] = [
    [used(9092), /127\.0\.0\.1:9092 is in use by another program; stop that program, or .*--kafka/],
    [used(6092), /127\.0\.0\.1:6092 is in use by another program; stop that program, or .*--http off/],
    [new DiskError('LOCKED', 'lock', '/d/lock', 'held by process 7'), /in use, held by process 7; stop that/],
    [new DiskError('EACCES', 'makeDirectory', '/d', ''), /may not write to \/d/],
    [new Error('a defect'), /unexpected failure[^]*a defect\n {4}at /],
  ]
  for (const [failure, message] of cases) {
    test(failure.message, async () => {
      const world = new FakeWorld()
      world.failure = failure
      const { code, errors } = await run(world)
      assert.equal(code, 1)
      assert.match(errors, message)
    })
  }
})

describe('in a container, messages name the options for the container engine', () => {
  for (const [listener, variable] of [
    ['0.0.0.0:9092', 'CHRONIK_ADVERTISED_KAFKA=localhost:9092'],
    ['LAN://0.0.0.0:29092', 'CHRONIK_ADVERTISED_KAFKA=LAN://localhost:29092'],
  ] as const) {
    test(`says at which address clients reach ${listener}`, async () => {
      const world = new FakeWorld()
      world.container = { userId: 65_534 }
      const { code, errors } = await run(world, '--kafka', listener)
      assert.equal(code, 2)
      assert.match(errors, new RegExp(`add -e ${variable} for `))
    })
  }

  test('says which user must own the volume', async () => {
    const world = new FakeWorld()
    world.container = { userId: 1000 }
    world.failure = new DiskError('EACCES', 'makeDirectory', '/d', '')
    const { code, errors } = await run(world)
    assert.equal(code, 1)
    assert.match(errors, /user 1000 may not write to \/d: give the volume to this user \(chown 1000 /)
  })
})

test('a data directory whose parent is a file is named in the error', async () => {
  writeFileSync(join(folder, 'a-file'), '')
  const { code, errors } = await run(new FakeWorld(), '--data-dir', 'a-file/below')
  assert.equal(code, 1)
  assert.match(errors, /a-file\/below is a file where a directory is needed; give another/)
})

describe('signals', () => {
  test('a Ctrl-C that is delivered twice counts as one signal', async () => {
    const world = new FakeWorld()
    world.onStarted = () => world.signal('SIGINT')
    world.onStopping = () => {
      world.time.stall(REPEAT_MS - 1)
      world.signal('SIGINT')
    }
    assert.equal((await run(world)).code, 0)
    assert.equal(world.exitCode, undefined)
  })

  test('a second signal ends the process at once', async () => {
    const world = new FakeWorld()
    world.onStarted = () => world.signal('SIGINT')
    world.onStopping = () => {
      world.time.stall(REPEAT_MS)
      world.signal('SIGINT')
    }
    await run(world)
    assert.equal(world.exitCode, 1)
    assert.ok(world.said.some((text) => text.includes('second signal')))
  })
})

test('stops when standard input closes, if --stop-with-stdin is given', async () => {
  const world = new FakeWorld()
  world.onStarted = () => world.endInput?.()
  assert.equal((await run(world, '--stop-with-stdin')).code, 0)
  assert.deepEqual(world.said, ['stopping (end of input) …', 'stopped'])
  const other = new FakeWorld()
  other.onStarted = () => {
    assert.equal(other.endInput, undefined)
    other.signal('SIGTERM')
  }
  await run(other)
  assert.deepEqual(other.said, ['stopping (SIGTERM) …', 'stopped'])
})

describe('reset', () => {
  const fill = (name: string, file = 'checkpoint'): string => {
    const path = join(folder, name)
    mkdirSync(join(path, 'logs', 'deep'), { recursive: true })
    writeFileSync(join(path, file), '')
    writeFileSync(join(path, 'logs', 'deep', 'x'), '')
    return path
  }

  test('refuses without a terminal, unless --yes is given', async () => {
    const path = fill('reset1')
    const refused = await run(new FakeWorld(), '--data-dir', path, '--reset')
    assert.equal(refused.code, 1)
    assert.match(refused.errors, /no terminal.*--reset --yes/)
    assert.ok(existsSync(join(path, 'checkpoint')))
    assert.equal((await run(new FakeWorld(), '--data-dir', path, '--reset', '--yes')).code, 0)
    assert.ok(!existsSync(join(path, 'checkpoint')))
    assert.ok(!existsSync(join(path, 'logs')))
  })

  test('asks for confirmation, and deletes nothing if declined', async () => {
    const path = fill('reset2')
    const world = new FakeWorld()
    let asked = ''
    world.ask = async (question) => {
      asked = question
      return false
    }
    assert.equal((await run(world, '--data-dir', path, '--reset')).code, 1)
    assert.match(asked, /reset2\?/)
    assert.ok(existsSync(join(path, 'checkpoint')))
    world.ask = async () => true
    assert.equal((await run(world, '--data-dir', path, '--reset')).code, 0)
    assert.ok(!existsSync(join(path, 'checkpoint')))
  })

  test('deletes every kind of file that a node may leave', async () => {
    for (const name of ['replaced.json', 'suspect.json', 'damaged.1', 'chronik.json.tmp']) {
      const path = fill(`reset-${name}`, name)
      const { code, errors } = await run(new FakeWorld(), '--data-dir', path, '--reset', '--yes')
      assert.equal(code, 0, errors)
    }
  })

  test("does not delete files that are not a node's", async () => {
    const path = fill('reset3', 'thesis.tex')
    const { code, errors } = await run(new FakeWorld(), '--data-dir', path, '--reset', '--yes')
    assert.equal(code, 1)
    assert.match(errors, /holds thesis\.tex/)
    assert.ok(existsSync(join(path, 'thesis.tex')))
  })

  test('does not delete the data of a running node', async () => {
    const path = fill('reset4')
    const lock = await nodeEnv().disk.lock(join(path, 'lock'))
    const { code, errors } = await run(new FakeWorld(), '--data-dir', path, '--reset', '--yes')
    await lock.release()
    assert.equal(code, 1)
    assert.match(errors, /a node is running/)
    assert.ok(existsSync(join(path, 'checkpoint')))
  })
})
