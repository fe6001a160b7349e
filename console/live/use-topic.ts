// The current description of a topic, for the parts of a page that must follow its partitions and offsets.

import type { TopicDetail } from '../api/types.ts'
import { type ApiQueryResult, RARE_CHANGES_MS, useApiQuery } from './use-api-query.ts'

export function useTopic(name: string, everyMs = RARE_CHANGES_MS): ApiQueryResult<TopicDetail> {
  return useApiQuery(`topic ${name}`, (api, signal) => api.get('/topics/{name}', { name }, signal), everyMs)
}
