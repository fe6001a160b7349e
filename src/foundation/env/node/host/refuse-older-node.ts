// Throws on an older Node. The build puts this file first in each of the package's exports.

import { olderNodeMessage } from './node-version.ts'

const message = olderNodeMessage()
if (message !== undefined) throw new Error(message)
