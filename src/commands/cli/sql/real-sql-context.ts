// The real I/O dependencies of `chronik sql` and `chronik search`.

import { nodeConfinedProcesses } from '#foundation/env/node/processes/confined-processes.ts'
import { openLineEditor, terminalColumns } from '#foundation/env/node/line-editor.ts'
import { readPrivateFile } from '#foundation/env/node/files/private-file.ts'
import { replacementProblem } from '#foundation/env/node/files/replaceable-file.ts'
import { realAdminCliContext } from '../real-admin-context.ts'
import type { SqlCliContext } from './sql-context.ts'

export function realSqlCliContext(): SqlCliContext {
  return {
    ...realAdminCliContext(),
    processes: nodeConfinedProcesses(),
    outputColumns: terminalColumns,
    openLineEditor,
    readPrivateFile,
    replacementProblem,
  }
}
