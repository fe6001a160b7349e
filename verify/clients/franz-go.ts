// The group member that uses franz-go.

import { goProgram } from '../../harness/install/compile.ts'
import { clientProgramPath } from '../../harness/load/clients.ts'

export const franzGoMember = goProgram('franz-go-member', clientProgramPath('franz-go'))
