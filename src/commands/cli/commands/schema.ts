// `chronik schema`: the subjects and schemas of the schema registry, over HTTP.

import { Command } from 'commander'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'
import {
  type AdminConnectionOptions,
  type AdminCliContext,
  addAdminConnectionOptions,
} from '#commands/cli-common/connect/admin-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { confirm } from '#commands/cli-common/terminal/confirm.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import { importRegistry } from '../schema/import-registry.ts'
import { checkTopicIsEmpty } from '../schema/subject-in-use.ts'
import {
  type SourceRegistryOptions,
  RegistryClient,
  RegistryResponseError,
  type SchemaJson,
  urlEncodeSubject,
  type VersionJson,
} from '#commands/cli-common/schema/registry-client.ts'
import {
  readSchemaFile,
  type SchemaFileOptions,
  addSchemaFileArguments,
} from '#commands/cli-common/schema/schema-file.ts'
import { textTable } from '#commands/cli-common/terminal/text-table.ts'

type SchemaContext = AdminCliContext & CliContext

interface Flags extends AdminConnectionOptions {
  readonly json?: boolean
}

const ALREADY_SOFT_DELETED: readonly number[] = [40404, 40406]

const EXAMPLES = `
Examples:
  chronik schema register orders-value order.avsc
  chronik schema check orders-value order.avsc       # exits with 1 if it is incompatible
  chronik schema show orders-value --schema-version 1
  chronik schema import --from http://schemas:8081`

export function command(getContext: () => SchemaContext = realAdminCliContext): Command {
  const schema = new Command('schema')
    .description('Manages the subjects and schemas of the schema registry.')
    .addHelpText('after', EXAMPLES)
  for (const make of [list, show, register, check, remove, importFrom]) {
    schema.addCommand(addAdminConnectionOptions(make(getContext)).option('--json', 'print JSON'))
  }
  return schema
}

const printJson = ({ output }: SchemaContext, value: unknown): Promise<void> =>
  output.write(`${JSON.stringify(value)}\n`)

function list(getContext: () => SchemaContext): Command {
  return new Command('list')
    .description('Lists the subjects with their latest versions, or all versions of one subject.')
    .argument('[subject]', 'list the versions of this subject')
    .option('--deleted', 'include soft-deleted versions')
    .action(async (subject: string | undefined, options: Flags & { readonly deleted?: boolean }) => {
      const cliContext = getContext()
      const registry = await RegistryClient.open(cliContext, options)
      const query = `deleted=${options.deleted === true}`
      const found = await (subject === undefined
        ? latestVersions(registry, query)
        : versionsOf(registry, subject, query))
      const rows = found.map((schema) => ({
        subject: schema.subject,
        version: schema.version,
        id: schema.id,
        type: schema.schemaType ?? 'AVRO',
        deleted: schema.deleted === true,
      }))
      if (options.json === true) return printJson(cliContext, rows)
      if (rows.length === 0) return cliContext.say('no subjects')
      const cells = rows.map((row) => [row.subject, row.version, row.id, row.type, row.deleted ? 'deleted' : ''])
      await cliContext.output.write(textTable(['SUBJECT', 'VERSION', 'ID', 'TYPE', ''], cells))
    })
}

/** Fetches the latest version of every subject, in pages because each entry includes its schema. */
async function latestVersions(registry: RegistryClient, query: string): Promise<VersionJson[]> {
  const limit = 50
  const all: VersionJson[] = []
  for (;;) {
    const filter = `subjectPrefix=${urlEncodeSubject(':*:')}&latestOnly=true&${query}`
    const page = await registry.get<VersionJson[]>(`/schemas?${filter}&offset=${all.length}&limit=${limit}`)
    all.push(...page.map((schema) => ({ ...schema, schema: '' })))
    if (page.length < limit) return all
  }
}

async function versionsOf(registry: RegistryClient, subject: string, query: string): Promise<VersionJson[]> {
  const numbers = await registry.get<number[]>(`/subjects/${urlEncodeSubject(subject)}/versions?${query}`)
  const versions: VersionJson[] = []
  for (const version of numbers) versions.push(await registry.version(subject, version, `?${query}`))
  return versions
}

function show(getContext: () => SchemaContext): Command {
  return new Command('show')
    .description('Prints a schema, by subject or by id.')
    .argument('[subject]', 'the subject')
    .option('--schema-version <version>', 'the version, even a soft-deleted one (default: the latest)')
    .option('--id <id>', 'the schema with this id, instead of a subject')
    .action(async (subject: string | undefined, options: Flags & { schemaVersion?: string; id?: string }) => {
      if ((subject === undefined) === (options.id === undefined)) throw usageError('give either a subject or --id')
      if (options.id !== undefined && options.schemaVersion !== undefined)
        throw usageError('--schema-version needs a subject')
      const cliContext = getContext()
      const registry = await RegistryClient.open(cliContext, options)
      let found: SchemaJson
      if (subject === undefined) {
        found = await registry.get(`/schemas/ids/${parseWholeNumber(options.id!, '--id', 1)}`)
      } else if (options.schemaVersion === undefined) {
        found = await registry.version(subject, 'latest')
      } else {
        found = await registry.version(
          subject,
          parseWholeNumber(options.schemaVersion, '--schema-version', 1),
          '?deleted=true',
        )
      }
      if (options.json === true) return printJson(cliContext, found)
      for (const { name, subject: other, version } of found.references ?? []) {
        cliContext.say(`references ${name}: ${other} version ${version}`)
      }
      await cliContext.output.write(`${found.schema.trimEnd()}\n`)
    })
}

function register(getContext: () => SchemaContext): Command {
  return addSchemaFileArguments(new Command('register'))
    .description('Registers a schema as the next version of a subject, unless the subject has it.')
    .action(async (subject: string, file: string, options: Flags & SchemaFileOptions) => {
      const cliContext = getContext()
      const registry = await RegistryClient.open(cliContext, options)
      const schema = await readSchemaFile(cliContext, registry, { ...options, file })
      const path = `/subjects/${urlEncodeSubject(subject)}/versions${options.normalize === true ? '?normalize=true' : ''}`
      const isNew = await isMissingSubject(registry, subject)
      const { id, version, guid } = await registry.send<VersionJson>('POST', path, schema)
      if (isNew) cliContext.say(`created subject ${subject}, because it did not exist`)
      if (options.json === true) return printJson(cliContext, { subject, version, id, guid })
      await cliContext.output.write(`${subject}: version ${version}, id ${id}\n`)
    })
}

/** False if the registry does not tell, as to a user who may only write. */
function isMissingSubject(registry: RegistryClient, subject: string): Promise<boolean> {
  return registry.find(`/subjects/${urlEncodeSubject(subject)}/versions`).then(
    (versions) => versions === undefined,
    (error: unknown) => {
      if (error instanceof RegistryResponseError) return false
      throw error
    },
  )
}

function check(getContext: () => SchemaContext): Command {
  return addSchemaFileArguments(new Command('check'))
    .description('Checks that a schema is valid and compatible with a subject. Registers nothing.')
    .action(async (subject: string, file: string, options: Flags & SchemaFileOptions) => {
      const cliContext = getContext()
      const registry = await RegistryClient.open(cliContext, options)
      const schema = await readSchemaFile(cliContext, registry, { ...options, file })
      const query = `verbose=true${options.normalize === true ? '&normalize=true' : ''}`
      const path = `/compatibility/subjects/${urlEncodeSubject(subject)}/versions?${query}`
      const { messages } = await registry.send<{ messages: string[] }>('POST', path, schema)
      const compatible = messages.length === 0
      if (options.json === true) await printJson(cliContext, { compatible, messages })
      if (!compatible) {
        throw new Failure([`${subject} would refuse the schema:`, ...messages].join('\n  '))
      }
      // A mistyped subject has no versions and accepts any schema, so tell the user if there was nothing to compare
      // with.
      const versions = await registry.find(`/subjects/${urlEncodeSubject(subject)}/versions`)
      cliContext.say(
        versions === undefined
          ? `the schema is valid; ${subject} has no versions to compare it with`
          : `the schema is compatible with ${subject}`,
      )
    })
}

interface DeleteFlags extends Flags {
  readonly schemaVersion?: string
  readonly permanent?: boolean
  readonly allowUndecodable?: boolean
  readonly yes?: boolean
}

function remove(getContext: () => SchemaContext): Command {
  return new Command('delete')
    .description('Soft-deletes a subject or one version. Records that use it stay readable.')
    .argument('<subject>', 'the subject')
    .option('--schema-version <version>', 'delete only this version')
    .option('--permanent', 'delete it permanently; records that use it can no longer be decoded')
    .option('--allow-undecodable', "with --permanent: even if the subject's topic has records")
    .option('--yes', 'do not ask for confirmation')
    .action(async (subject: string, options: DeleteFlags, running: Command) => {
      const cliContext = getContext()
      const version =
        options.schemaVersion === undefined ? undefined : parseWholeNumber(options.schemaVersion, '--schema-version', 1)
      const registry = await RegistryClient.open(cliContext, options)
      const permanent = options.permanent === true
      if (permanent && options.allowUndecodable !== true) await checkTopicIsEmpty(cliContext, options, subject)
      if (options.yes !== true) {
        const what = version === undefined ? `all versions of ${subject}` : `version ${version} of ${subject}`
        await confirm(cliContext, {
          question: `${permanent ? 'Permanently delete' : 'Delete'} ${what}?`,
          command: running,
        })
      }
      const path = `/subjects/${urlEncodeSubject(subject)}${version === undefined ? '' : `/versions/${version}`}`
      const deleted = await (permanent
        ? deletePermanently(registry, path)
        : registry.send<number | number[]>('DELETE', path))
      const versions = [deleted].flat()
      if (options.json === true) return printJson(cliContext, { subject, versions, permanent })
      cliContext.say(
        `${subject}: ${plural(versions.length, 'version')} ${permanent ? 'permanently deleted' : 'soft-deleted'}`,
      )
    })
}

/** Soft-deletes first, because the API permanently deletes only what is already soft-deleted. */
async function deletePermanently(registry: RegistryClient, path: string): Promise<number | number[]> {
  try {
    await registry.send('DELETE', path)
  } catch (error) {
    const isDone = error instanceof RegistryResponseError && ALREADY_SOFT_DELETED.includes(error.errorCode)
    if (!isDone) throw error
  }
  return registry.send('DELETE', `${path}?permanent=true`)
}

interface ImportFlags extends Flags, SourceRegistryOptions {
  readonly context?: string
  readonly dryRun?: boolean
  readonly partial?: boolean
  readonly keepImportMode?: boolean
}

function importFrom(getContext: () => SchemaContext): Command {
  return new Command('import')
    .description('Copies another registry with its ids, versions and configs. Safe to repeat.')
    .requiredOption('--from <url>', 'the URL of the other registry, which is only read')
    .option('--from-user <name>', 'the user or API key there')
    .option('--from-password-file <path>', 'file with the password or API secret there')
    .option('--from-ca <path>', 'PEM file with the CAs to trust there')
    .option('--context <name>', 'import into this context, which has ids of its own')
    .option('--keep-import-mode', 'refuse new schemas here until an import without this option')
    .option('--partial', 'import the rest if some versions or settings cannot be imported')
    .option('--dry-run', 'make all checks and count, but change nothing')
    .action(async (options: ImportFlags) => {
      const cliContext = getContext()
      const context = options.context?.replace(/^\./, '')
      if (context !== undefined && !/^[\w.-]+$/.test(context)) {
        throw usageError('--context: use letters, digits, dots, hyphens and underscores')
      }
      const source = await RegistryClient.foreign(cliContext, options)
      const target = await RegistryClient.open(cliContext, options)
      const dryRun = options.dryRun === true
      const skipped: string[] = []
      const onSkipped = (_: string, reason: string): void => {
        skipped.push(reason)
        cliContext.say(`${dryRun ? 'would skip' : 'skipped'} ${reason}`)
      }
      const result = await importRegistry(
        { source, target },
        {
          contextPrefix: context === undefined ? '' : `:.${context}:`,
          dryRun,
          keepImportMode: options.keepImportMode === true,
          onSkipped: options.partial === true ? onSkipped : undefined,
          onProgress: (done, total) => cliContext.progress?.(`${done} of ${total} versions`),
        },
      )
      if (options.json === true) return printJson(cliContext, { ...result, skipped, dryRun })
      for (const line of result.notCopied) cliContext.say(`not copied: ${line}`)
      cliContext.say(
        `${dryRun ? 'would import' : 'imported'} ${plural(result.imported, 'version')} and ${plural(result.configs, 'config')} ` +
          `of ${plural(result.subjects, 'subject')}; ${result.alreadyPresent} already here` +
          (skipped.length === 0 ? '' : `; ${skipped.length} skipped`),
      )
    })
}
