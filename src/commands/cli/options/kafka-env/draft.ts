// A node can be configured by the KAFKA_ variables of Kafka's container images. The draft is the mutable set of Kafka
// properties that is derived from them. Each step of `translate.ts` reads and changes it.

import { DiskError } from '#foundation/env/disk.ts'
import { IgnoredSettings, type KafkaProperty } from '../kafka-file.ts'
import type { SettingLayers } from '../merge-settings.ts'
import type { ProblemSink } from '../setting-problems.ts'
import type { KafkaVariable, ProcessEnvironment } from './variables.ts'

export interface KafkaEnvContext {
  readonly hostName: string
  /** Its IP address in its network, if it has one. */
  readonly hostAddress: () => string | undefined
  /** Returns undefined if the file does not exist. Throws DiskError. */
  readonly readText: (path: string) => Promise<string | undefined>
  readonly say: (text: string) => void
}

export interface DraftSources {
  readonly environment: ProcessEnvironment
  /** The config file, if it is a server.properties. */
  readonly properties: { readonly name: string; readonly properties: readonly KafkaProperty[] } | undefined
  /** The settings that rank below and above Kafka's properties. */
  readonly layers: SettingLayers
}

export class PropertiesDraft {
  readonly properties: Map<string, KafkaProperty>
  readonly ignored = new IgnoredSettings()
  readonly problems: ProblemSink
  readonly context: KafkaEnvContext
  readonly sources: DraftSources
  /** The variables of the images' scripts. Empty ones count as unset. */
  readonly scriptVariables: Map<string, string>

  constructor(
    sources: DraftSources,
    variables: readonly KafkaVariable[],
    context: KafkaEnvContext,
    problems: ProblemSink,
  ) {
    this.sources = sources
    this.context = context
    this.problems = problems
    this.properties = new Map(sources.properties?.properties.map((property) => [property.name, property]))
    const ofScripts = variables.filter(({ kind, text }) => kind === 'script' && text.trim() !== '')
    this.scriptVariables = new Map(ofScripts.map(({ name, text }) => [name, text.trim()]))
  }

  /** The value that the node will use, from any source. Undefined if it is unset or empty. */
  effective(key: string): string | undefined {
    const { overrides, file } = this.sources.layers
    const texts = [overrides.get(key), this.properties.get(key), file.get(key)].map((setting) => setting?.text.trim())
    return texts.find((text) => text !== undefined && text !== '')
  }

  isFromVariable(key: string): boolean {
    const property = this.properties.get(key)
    return property?.variable !== undefined && property.text.trim() !== ''
  }

  /** Where a property was set, for messages. */
  placeOf(key: string): string {
    return this.properties.get(key)?.variable ?? `${this.sources.properties?.name ?? 'the config'}: ${key}`
  }

  set(key: string, text: string, variable: string): void {
    this.properties.set(key, { name: key, text, variable, line: 0 })
  }

  setDefault(key: string, text: string, variable = `the default of ${key}`): void {
    if (this.effective(key) === undefined) this.set(key, text, variable)
  }

  ignore(key: string, why: string): void {
    if (this.properties.has(key)) this.ignored.add(this.placeOf(key), why)
    this.properties.delete(key)
  }

  /** Reads the file that `variable` names. Reports a problem and returns undefined if that fails. */
  async readRequired(path: string, variable: string): Promise<string | undefined> {
    try {
      const text = await this.context.readText(path)
      if (text === undefined) this.problems.add(`${variable}: there is no file ${path}`)
      return text
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      this.problems.add(`${variable}: ${error.message}`)
      return undefined
    }
  }

  async firstExisting(paths: readonly string[]): Promise<string | undefined> {
    for (const path of paths) {
      // A file that cannot be read counts, so that its reader reports it.
      const text = await this.context.readText(path).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error
        return ''
      })
      if (text !== undefined) return path
    }
    return undefined
  }
}
