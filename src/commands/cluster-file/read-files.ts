// Reads cluster files, with the passwords and schemas that they name, into one ClusterSpec. It reports the mistakes of
// all entries at once.

import type { ConfigTable } from '#foundation/base/config/definition.ts'
import { groupConfigs } from '#foundation/base/config/group/group-configs.ts'
import { topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { Failure } from '#foundation/base/failure.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { DiskError } from '#foundation/env/disk.ts'
import { ACL_NAME_LENGTH_MAX, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { SCRAM_MECHANISMS, type ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { textOfFile } from '#commands/cli-common/text-encoding.ts'
import { aclIdentity } from '#clients/client/admin/acls.ts'
import { DECLARED_ACLS_MAX, readAclEntry } from './acl-entries.ts'
import { readClusterConfigValue } from './cluster-configs.ts'
import { readConfigValue } from './config-values.ts'
import { quotaName, readQuotaEntry } from './quota-entries.ts'
import { readRegistrySection } from './registry-settings.ts'
import { readSubjectEntry } from './schema-entries.ts'
import {
  CLUSTER_FILE_SECTIONS,
  type ClusterFileSection,
  ClusterSpec,
  type Declared,
  type DeclaredConfigs,
  type DeclaredTopic,
  type DeclaredUser,
  type PRUNED_SECTIONS,
  throwIfSpecProblems,
  EXPORTED_DEFAULTS_MARK,
} from './spec.ts'
import { ClusterFileError, parseYamlFile, type YamlValue } from './yaml-value.ts'

export interface ClusterFileSource extends Pick<CliContext, 'environment' | 'input' | 'say'> {
  /** Both throw DiskError. */
  readonly readInputFile: (path: string, bytesMax: number) => Promise<Uint8Array>
  readonly listInputDirectory: (path: string) => Promise<readonly string[] | undefined>
}

export interface ClusterFileReadOptions {
  /** Checks the names and ranges of configs against this version's, instead of leaving that to the cluster. */
  readonly isStrict: boolean
  /** With `optional`, a password that can't be read causes a warning. */
  readonly passwords: 'required' | 'optional' | 'unread'
  /** Makes a skipped file or subdirectory an error, because what it declares would be deleted. */
  readonly isPruning?: boolean
}

export const TOPIC_ENTRY_KEYS = ['partitions', 'replicationFactor', 'config'] as const
export const USER_ENTRY_KEYS = ['passwordFile', 'passwordEnv', 'mechanisms'] as const

const FILE_BYTES_MAX = 16 * 1024 * 1024
const MECHANISMS = Object.keys(SCRAM_MECHANISMS) as readonly ScramMechanism[]

/** `paths` are files, directories, or - for standard input. Throws a usage error that lists every problem. */
export async function readClusterFiles(
  source: ClusterFileSource,
  paths: readonly string[],
  options: ClusterFileReadOptions,
): Promise<ClusterSpec> {
  const reader = new Reader(source, options)
  for (const path of paths) await reader.readPath(path)
  for (const path of reader.unreadPaths()) {
    const problem = `${path} is not read; if it holds cluster files, name it too`
    if (options.isPruning === true)
      reader.problems.push(`${problem}, and otherwise give --prune the files instead of their directory`)
    else source.say(`warning: ${problem}`)
  }
  throwIfSpecProblems(reader.problems)
  return reader.spec
}

class Reader {
  readonly spec = new ClusterSpec()
  readonly problems: string[] = []
  readonly #source: ClusterFileSource
  readonly #options: ClusterFileReadOptions
  readonly #seen = new Set<string>()
  /** The JSON files and the subdirectories of the given directories. */
  readonly #skipped: string[] = []
  /** The files of schemas and passwords. */
  readonly #named: string[] = []
  /** Counts duplicates too. */
  #aclCount = 0

  constructor(source: ClusterFileSource, options: ClusterFileReadOptions) {
    this.#source = source
    this.#options = options
  }

  readPath(path: string): Promise<void> {
    return this.#collecting(async () => {
      const names = path === '-' ? undefined : await this.#source.listInputDirectory(path)
      if (names === undefined) return this.#readFile(path)
      const files = names.filter((name) => /^[^.].*\.ya?ml$/i.test(name)).toSorted()
      if (files.length === 0) throw new ClusterFileError(`${path}: the directory has no .yaml or .yml file`)
      const within = (name: string): string => `${path.replace(/\/$/, '')}/${name}`
      for (const name of files) await this.#collecting(() => this.#readFile(within(name)))
      this.#skipped.push(...names.filter((name) => /^[^.].*(\/|\.json)$/i.test(name)).map(within))
    })
  }

  /** Pruning would delete what these declare. */
  unreadPaths(): string[] {
    const read = [...this.#seen, ...this.#named.map((path) => path.replace('/./', '/'))]
    return this.#skipped.filter((skipped) => !read.some((path) => path.startsWith(skipped)))
  }

  async #collecting(read: () => Promise<void> | void): Promise<void> {
    try {
      await read()
    } catch (error) {
      this.problems.push(problemOf(error))
    }
  }

  async #readFile(path: string): Promise<void> {
    if (this.#seen.has(path)) return
    this.#seen.add(path)
    const name = path === '-' ? 'standard input' : path
    const bytes = await (path === '-' ? readAll(this.#source.input) : this.#source.readInputFile(path, FILE_BYTES_MAX))
    const text = textOfFile(bytes, name)
    // A failed command in a pipeline leaves such a file, and pruning by it would delete what it should have named.
    if (text.trim() === '') throw new ClusterFileError(`${name}:1: the file is empty`)
    const directory = path.slice(0, path.lastIndexOf('/') + 1)
    const documents = parseYamlFile(name, text)
    if (documents.length === 0) {
      this.spec.commentedOut.set(name, text)
      this.#source.say(`warning: ${name}:1: the file is empty, except for comments`)
    }
    for (const document of documents) {
      const sections = document.fields(CLUSTER_FILE_SECTIONS, /^(?:x-|\$schema$)/)
      // `chronik export` writes this comment, which lets a cluster in use keep its own defaults.
      const isExport = text.includes(EXPORTED_DEFAULTS_MARK)
      if (isExport) for (const section of Object.keys(sections)) this.spec.exportedSections.add(section)
      const earlierDefaults = this.spec.cluster.size
      for (const [section, value] of Object.entries(sections) as [ClusterFileSection, YamlValue][]) {
        if (!value.isBlank && !value.isNull) this.spec.sections.add(section)
        await this.#collecting(() => this.#readSection(section, value, directory))
      }
      if (isExport)
        for (const config of [...this.spec.cluster.keys()].slice(earlierDefaults))
          this.spec.exportedDefaults.add(config)
    }
  }

  async #readSection(section: ClusterFileSection, value: YamlValue, directory: string): Promise<void> {
    if (section === 'cluster') {
      for (const [name, yaml] of value.fields(['config']).config?.entries() ?? []) {
        await this.#collecting(() =>
          declare(this.spec.cluster, name, { at: yaml.at, value: readClusterConfigValue(name, yaml) }),
        )
      }
      return
    }
    if (section === 'registry') {
      for (const [scope, declared] of readRegistrySection(value)) declare(this.spec.registry, scope, declared)
      return
    }
    const isList = section === 'acls' || section === 'quotas'
    const entries = isList ? value.list().map((entry) => ['', entry] as const) : value.entries()
    for (const [name, entry] of entries) {
      await this.#collecting(() => {
        if (!isList && (name === '' || name.length > ACL_NAME_LENGTH_MAX)) {
          throw entry.error(`a name must have 1 to ${ACL_NAME_LENGTH_MAX} characters`)
        }
        return this.#readEntry(section, name, entry, directory)
      })
    }
  }

  async #readEntry(
    section: (typeof PRUNED_SECTIONS)[number],
    name: string,
    entry: YamlValue,
    directory: string,
  ): Promise<void> {
    const { spec } = this
    const { at } = entry
    switch (section) {
      case 'topics':
        return declare(spec.topics, name, this.#topicOf(name, entry))
      case 'users':
        return declare(spec.users, name, await this.#userOf(name, entry, directory))
      case 'groups':
        return declare(spec.groups, name, { at, config: this.#configOf(groupConfigs, entry.fields(['config']).config) })
      case 'schemas': {
        const { settings, ...subject } = await readSubjectEntry(entry, (path) => this.#namedFile(path, directory))
        declare(spec.schemas, name, subject)
        const hasSettings = settings.mode !== undefined || Object.keys(settings.config).length > 0
        return hasSettings ? declare(spec.registry, name, settings) : undefined
      }
      case 'quotas': {
        const quota = readQuotaEntry(entry)
        return declare(spec.quotas, quotaName(quota.entity), quota)
      }
      case 'acls':
        for (const acl of readAclEntry(entry, DECLARED_ACLS_MAX - this.#aclCount)) {
          this.#aclCount++
          spec.acls.set(aclIdentity(acl), { at, acl })
        }
    }
  }

  #topicOf(name: string, entry: YamlValue): DeclaredTopic {
    const problem = topicNameProblem(name)
    if (problem !== undefined) throw entry.error(problem)
    const { partitions, replicationFactor, config } = entry.fields(TOPIC_ENTRY_KEYS)
    if ((replicationFactor?.count() ?? 0) >= 2 ** 15) throw replicationFactor!.expected('at most the number of nodes')
    return {
      at: entry.at,
      config: this.#configOf(topicConfigs, config),
      partitions: partitions?.count(),
      replicationFactor: replicationFactor?.count(),
    }
  }

  #configOf(table: ConfigTable, config: YamlValue | undefined): DeclaredConfigs {
    const values = new Map<string, Declared & { value: string | null }>()
    for (const [name, yaml] of config?.entries() ?? []) {
      try {
        values.set(name, { at: yaml.at, value: readConfigValue(table, name, yaml, this.#options.isStrict) })
      } catch (error) {
        this.problems.push(problemOf(error))
      }
    }
    return values
  }

  async #userOf(name: string, entry: YamlValue, directory: string): Promise<DeclaredUser> {
    if (name === ACL_WILDCARD) throw entry.error('in ACLs, * means every user; give another name')
    const inline = entry.entries().get('password')
    if (inline !== undefined) throw inline.error('a cluster file holds no passwords; use passwordFile or passwordEnv')
    const { passwordFile: file, passwordEnv: variable, mechanisms: listed } = entry.fields(USER_ENTRY_KEYS)
    if (file !== undefined && variable !== undefined) throw entry.error('give either passwordFile or passwordEnv')
    const mechanisms = [...new Set(listed?.atLeastOne().map((mechanism) => mechanism.choice(MECHANISMS)) ?? MECHANISMS)]
    const user = { at: entry.at, mechanisms, password: undefined }
    const origin = file ?? variable
    if (origin?.text() === undefined || this.#options.passwords === 'unread') return user
    try {
      const password = (
        file === undefined ? this.#variable(origin) : await this.#namedFile(file, directory, true)
      ).trim()
      if (password === '') throw origin.error(`the password of ${name} is empty`)
      return { ...user, password }
    } catch (error) {
      if (this.#options.passwords === 'required') throw error
      this.#source.say(`warning: ${problemOf(error)}`)
      return user
    }
  }

  #variable(yaml: YamlValue): string {
    const name = yaml.text()
    const value = this.#source.environment[name]
    if (typeof value === 'string') return value
    // Any other text may be the password itself, put there by a template.
    if (/^[A-Z]+(?:_[A-Z\d]+)+$/.test(name)) throw yaml.error(`the variable ${name} is not set`)
    throw yaml.expected('the name of a variable that is set, without $')
  }

  async #namedFile(value: YamlValue, directory: string, isSecret = false): Promise<string> {
    const path = value.text().startsWith('/') ? value.text() : directory + value.text()
    this.#named.push(path)
    try {
      return textOfFile(await this.#source.readInputFile(path, FILE_BYTES_MAX), path)
    } catch (error) {
      if (isSecret && error instanceof DiskError) {
        throw value.expected(`the path of a readable file, relative to ${directory || './'} (${error.code})`)
      }
      throw value.error(problemOf(error))
    }
  }
}

function declare<Item extends Declared>(items: Map<string, Item>, name: string, item: Item): void {
  const earlier = items.get(name)
  if (earlier !== undefined)
    throw new ClusterFileError(`${item.at}: ${name || 'registry'} is already declared at ${earlier.at}`)
  items.set(name, item)
}

/** Throws the error again unless it is about the user's files. */
function problemOf(error: unknown): string {
  if (error instanceof DiskError) return error.code === 'ENOENT' ? `there is no file ${error.path}` : error.message
  if (error instanceof ClusterFileError || error instanceof Failure) return error.message
  throw error
}

async function readAll(input: CliContext['input']): Promise<Uint8Array> {
  const chunks: Uint8Array[] = []
  let bytes = 0
  for await (const chunk of input) {
    bytes += chunk.length
    if (bytes > FILE_BYTES_MAX) throw new ClusterFileError(`standard input has more than ${FILE_BYTES_MAX} bytes`)
    chunks.push(chunk)
  }
  return Buffer.concat(chunks)
}
