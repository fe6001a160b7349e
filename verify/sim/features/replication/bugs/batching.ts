// Planted bugs in the frames that carry the appends and acknowledgements of many groups.

import { UnsentBatches } from '#log/replication/batched/unsent-batches.ts'
import { GroupIndex } from '#log/replication/batched/group-index.ts'
import { LogTail } from '#log/storage/cache/log-tail.ts'
import type { Bug } from '../../../world/bug.ts'
import { replaceMethod } from '../../../world/replace.ts'

export const BATCHING_BUGS: readonly Bug[] = [
  {
    name: 'fresh-batch-left-out',
    what: 'of the appends of one turn a leader sends only the last, and counts all as sent',
    nodes: 3,
    plant: () =>
      replaceMethod(UnsentBatches.prototype, 'add', (self, original, args) => {
        self.chunks.length = 0
        self.bytes = 0
        original(...args)
      }),
  },
  {
    name: 'merged-batch-altered',
    what: "a batch that is merged into the log's last append is stored with a wrong byte",
    plant: () =>
      replaceMethod(LogTail.prototype, 'merge', (_self, original, [piece, data, batch]) =>
        original(piece, data.with(-1, data.at(-1)! ^ 1), batch),
      ),
  },
  {
    name: 'entry-for-other-group',
    what: 'the last character of a group id is not compared, so an entry reaches another partition of its topic',
    nodes: 3,
    plant: () =>
      replaceMethod(GroupIndex.prototype, 'find', (_self, original, [bytes, from, to]) =>
        original(bytes.slice(from, to).with(-1, 0x30), 0, to - from),
      ),
  },
]
