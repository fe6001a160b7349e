// A real S3 server as a process: versitygw and rclone keep each object as a file in the directory of its bucket, so that tests see
// what is there.

import { spawn } from 'node:child_process'
import type { ChildProcess } from 'node:child_process'
import { connect } from 'node:net'
import { closeSync, existsSync, mkdirSync, openSync, readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { isFree } from '../../src/env/node/free-port.ts'
import { ended, waitFor } from '../../src/chaos/processes/process.ts'
import { serverCommands, type ServerKind } from './objects/server-commands.ts'

export const ACCESS_KEY = 'compat'
export const SECRET_KEY = 'only-on-this-machine'

export interface ObjectServerOptions {
  /** Default: versitygw. */
  readonly kind?: ServerKind
  /** Kept between starts. */
  readonly directory: string
  readonly port: number
  /** Further flags. */
  readonly settings?: readonly string[]
}

export class ObjectServer {
  readonly #options: ObjectServerOptions
  #child: ChildProcess | undefined

  constructor(options: ObjectServerOptions) {
    this.#options = options
  }

  /** Resolves when it answers. */
  async start(): Promise<void> {
    const { kind = 'versitygw', directory, port, settings = [] } = this.#options
    mkdirSync(this.#buckets, { recursive: true })
    mkdirSync(this.#attributes, { recursive: true })
    if (!(await isFree(port))) throw new Error(`port ${port} is in use by another program`)
    const out = openSync(this.#logFile, 'a')
    const [program, ...args] = serverCommands[kind]({ directory, port, accessKey: ACCESS_KEY, secretKey: SECRET_KEY })
    const child = spawn(program, [...args, ...settings], {
      stdio: ['ignore', out, out],
      cwd: directory,
      // Nothing of this machine's own environment; and nobody looks for keys of a cloud.
      env: { HOME: directory, ACCESS_KEY, SECRET_KEY, AWS_EC2_METADATA_DISABLED: 'true' },
    })
    closeSync(out)
    child.once('error', () => {}) // it never answers then, which is told below
    process.once('exit', this.#kill)
    this.#child = child
    await waitFor('the S3 server to answer', 120_000, async () => {
      if (child.exitCode !== null) throw new Error(`the S3 server ended:\n${this.#tail()}`)
      return (await listens(port)) || undefined
    })
  }

  async stop(): Promise<void> {
    process.off('exit', this.#kill)
    if (this.#child === undefined) return
    this.#kill()
    await ended(this.#child)
    this.#child = undefined
  }

  /** A bucket is a directory. */
  createBucket(bucket: string): void {
    mkdirSync(path.join(this.#buckets, bucket))
  }

  /** The names of the objects in a bucket, in their order. */
  objectsIn(bucket: string): readonly string[] {
    const root = path.join(this.#buckets, bucket)
    return readdirSync(root, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => path.relative(root, path.join(entry.parentPath, entry.name)))
      .filter((name) => !name.startsWith('.')) // what is being uploaded
      .toSorted()
  }

  fileOf(bucket: string, object: string): string {
    return path.join(this.#buckets, bucket, object)
  }

  get #buckets(): string {
    return path.join(this.#options.directory, 'buckets')
  }

  get #attributes(): string {
    return path.join(this.#options.directory, 'attributes')
  }

  get #logFile(): string {
    return path.join(this.#options.directory, 'server.out')
  }

  #tail(): string {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8').slice(-1500) : ''
  }

  readonly #kill = (): void => {
    this.#child?.kill('SIGKILL')
  }
}

function listens(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ port, host: '127.0.0.1' })
    socket.on('error', () => resolve(false))
    socket.on('connect', () => {
      socket.destroy()
      resolve(true)
    })
  })
}
