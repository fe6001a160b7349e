// The header by which a redrive tells whether a dead letter's topic has been deleted and created again (decision 0237).
// A restore or a link gives topics new ids too, so it also has the id of the dead-letter topic. The source's id proves
// something only while the dead letter is still in the topic to which the broker wrote it.

export const TOPIC_IDS_HEADER = '__dlq.errors.topic.ids'

export interface DeadLetterTopicIds {
  readonly source: string
  readonly deadLetters: string
}

export const formatTopicIds = ({ source, deadLetters }: DeadLetterTopicIds): string => `${source}:${deadLetters}`

/** Returns undefined if the text is malformed. */
export function parseTopicIds(text: string): DeadLetterTopicIds | undefined {
  const [, source, deadLetters] = /^([\w-]+):([\w-]+)$/.exec(text) ?? []
  return source === undefined ? undefined : { source, deadLetters: deadLetters! }
}
