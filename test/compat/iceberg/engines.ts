// The engines of a suite. Each is started when a test first needs it, and then serves all tests.

import { type CatalogAccess, Engine, type EngineName } from '../../../harness/iceberg/engine.ts'
import type { SuiteContext } from '../suite.ts'

export class Engines {
  readonly #context: SuiteContext
  readonly #started = new Map<EngineName, Engine>()

  constructor(context: SuiteContext) {
    this.#context = context
  }

  async attached(name: EngineName, catalog: CatalogAccess): Promise<Engine> {
    const engine = this.#started.get(name) ?? (await this.#start(name))
    await engine.attach(catalog)
    return engine
  }

  async #start(name: EngineName): Promise<Engine> {
    const engine = await Engine.start(name, this.#context.directory)
    this.#started.set(name, engine)
    this.#context.afterSuite(() => engine.close())
    return engine
  }
}
