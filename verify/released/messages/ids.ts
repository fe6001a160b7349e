// The samples of the RPCs with which leaders check ids.

import { FIND_ID_HOLDERS_RPC, FIND_ID_WINDOWS_RPC } from '#kafka/deduplication/id-rpc.ts'
import { exchange } from './sample.ts'

const idQuestion = { topicId: 'AAAAAAAAAAAAAAAAAAAAAQ', partition: 2, asker: -1, ids: ['da', 'jb'] }
const idHolder = { id: 'da', partition: 2, offset: 7, timestampMs: 2 ** 41, untilMs: -1, groupId: 'g' }

export const ID_EXCHANGES = [
  exchange(FIND_ID_HOLDERS_RPC, idQuestion, { answer: { holders: [idHolder], contended: ['jb'] } }),
  exchange(
    FIND_ID_WINDOWS_RPC,
    { ...idQuestion, holders: [idHolder] },
    { answer: { taken: ['da'], delayed: ['jb'], areReleased: [true], contended: [] } },
  ),
]
