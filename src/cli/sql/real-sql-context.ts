// The real I/O dependencies of `chronik sql` and `chronik search`.

import { nodeConfinedProcesses } from '../../env/node/confined-processes.ts'
import { openLineEditor, terminalColumns } from '../../env/node/line-editor.ts'
import { readPrivateFile } from '../../env/node/private-file.ts'
import { replacementProblem } from '../../env/node/replaceable-file.ts'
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
