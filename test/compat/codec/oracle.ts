// Runs `KafkaCodecOracle.java` on Kafka's jars and talks to it line by line.

import assert from 'node:assert/strict'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { Program } from '../../../harness/program.ts'
import { kafkaLibraries, install, kafkaClassPath } from '../../../harness/install/provide.ts'

const HERE = import.meta.dirname

export interface KafkaApi {
  readonly key: number
  readonly name: string
  readonly minVersion: number
  readonly maxVersion: number
  readonly requestHeaders: readonly number[]
  readonly responseHeaders: readonly number[]
}

export interface KafkaError {
  readonly code: number
  readonly name: string
  readonly retriable: boolean
}

export class KafkaCodecOracle {
  readonly kafkaVersion: string
  readonly #program = new Program('java', ['-cp', kafkaClassPath, join(HERE, 'Oracle.java')])
  readonly #nextLine = this.#program.lineReader()

  private constructor(kafkaVersion: string) {
    this.kafkaVersion = kafkaVersion
  }

  static async start(): Promise<KafkaCodecOracle> {
    await install('java')
    const jars = await readdir(kafkaLibraries)
    const clients = jars.find((jar) => jar.startsWith('kafka-clients-'))
    assert.ok(clients, `no kafka-clients in ${kafkaLibraries}`)
    return new KafkaCodecOracle(clients.slice('kafka-clients-'.length, -'.jar'.length))
  }

  async convert(
    name: string,
    version: number,
    json: string,
    bytes: Uint8Array,
  ): Promise<{ readonly bytes: Buffer; readonly json: unknown }> {
    const base64 = Buffer.from(bytes).toString('base64')
    const head = JSON.stringify({ op: 'convert', name, version, bytes: base64 })
    const line = await this.#ask(`${head.slice(0, -1)},"json":${json}}`)
    const answer = JSON.parse(line) as { bytes: string; json: unknown; error?: string }
    if (answer.error !== undefined) throw new Error(`Kafka refuses: ${answer.error}`)
    return { bytes: Buffer.from(answer.bytes, 'base64'), json: answer.json }
  }

  async tables(): Promise<{ readonly apis: KafkaApi[]; readonly errors: KafkaError[] }> {
    const answer = JSON.parse(await this.#ask('{"op":"tables"}')) as {
      apis: KafkaApi[]
      errors: KafkaError[]
      error?: string
    }
    if (answer.error !== undefined) throw new Error(answer.error)
    return answer
  }

  async stop(): Promise<void> {
    await this.#program.endInput()
  }

  #ask(line: string): Promise<string> {
    this.#program.write(`${line}\n`)
    return this.#nextLine()
  }
}
