// The I/O dependencies of `chronik sql` and `chronik search`, and the options that both have.

import { type Command, Option } from 'commander'
import type { PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import type { ConfinedProcesses } from '#foundation/env/confined-process.ts'
import type { LineEditor, LineEditorOptions } from '#foundation/env/node/line-editor.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { addHttpOptions, type AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import {
  addKafkaConnectionOptions,
  createRackOption,
  type KafkaConnectionOptions,
} from '#commands/cli-common/connect/cluster-access.ts'
import { createKeyValueFormatOption, type FormatOptions } from '../format-options.ts'
import type { RecordRegistryOptions } from '../schema/external-registry.ts'
import { addRecordSchemaOptions, type UnframedOptions } from '../schema/schema-options.ts'
import type { ResultFormatOptions } from './result-formats.ts'

export interface SqlCliContext extends CliContext, Pick<AdminCliContext, 'workingDirectory' | 'callHttp'> {
  /** Runs the query engine in a child process with limits on its memory and CPU time. */
  readonly processes: ConfinedProcesses
  /** The current width of the terminal. Undefined if the output goes to a pipe or a file. */
  readonly outputColumns: () => number | undefined
  /** Call it only if the input is a terminal. */
  readonly openLineEditor: (options: LineEditorOptions) => LineEditor
  /** Reads a file that `writeSecret` has written. Returns undefined if there is none, and throws DiskError. */
  readonly readPrivateFile: (path: string) => Promise<string | undefined>
  /** Returns why the file cannot be created or replaced, or undefined if it can. */
  readonly replacementProblem: (path: string) => Promise<string | undefined>
}

/** `UnframedOptions` name the schemas of Protobuf records that carry no schema id. */
export interface QueryCommandOptions
  extends KafkaConnectionOptions, RecordRegistryOptions, UnframedOptions, FormatOptions, ResultFormatOptions {
  readonly headerFormat?: PrimitiveFormat
  readonly quiet?: boolean
}

export function addQueryCommandOptions(command: Command): Command {
  return addRecordSchemaOptions(addHttpOptions(addKafkaConnectionOptions(command)))
    .addOption(createRackOption())
    .addOption(createKeyValueFormatOption('key'))
    .addOption(createKeyValueFormatOption('value'))
    .addOption(createKeyValueFormatOption('header'))
    .option('--json', 'print JSON lines')
    .addOption(new Option('--csv', 'print CSV with a header line').conflicts('json'))
    .option('--verbatim', 'with --csv: also leave formulas and control characters unaltered, for a program')
    .option('-q, --quiet', 'print no status messages, only warnings and errors')
}
