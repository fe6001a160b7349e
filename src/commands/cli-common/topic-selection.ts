// The value of --topic in the commands that change a group's offsets: a name, or `name:0,3`.

import type { TopicSelection } from '#clients/client/admin/groups.ts'
import { parseWholeNumber } from '#foundation/base/parse-options.ts'

export function parseTopicSelection(text: string): TopicSelection {
  const [name = '', list] = text.split(/:(.*)/s)
  return { name, partitions: list?.split(',').map((index) => parseWholeNumber(index, '--topic')) }
}
