// Tells the process that supervises the nodes when a topic first needs an Iceberg table. It starts the writer only
// then.

import type { TopicImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'

/** Resolves once a topic has `chronik.iceberg.mode` on, and never if none does. */
export function whenIcebergWriterNeeded(controller: MetadataView): Promise<void> {
  const isOn = (topic: TopicImage): boolean => controller.topicConfigs(topic)['chronik.iceberg.mode'] !== 'off'
  if ([...controller.image.topics.values()].some(isOn)) return Promise.resolve()
  return new Promise((resolve) => {
    const off = controller.onChange(({ topicsCreated, topicsChanged }) => {
      if (!topicsCreated.some(isOn) && !topicsChanged.some(isOn)) return
      off()
      resolve()
    })
  })
}
