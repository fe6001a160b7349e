// Computes a MetadataChange from a committed batch and the images before and after it, or from two images after a
// snapshot is loaded.

import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import type { MetadataChange, MetadataImage, TopicImage } from './metadata-image.ts'
import { metadataRecordKindOf, type MetadataRecord } from './metadata-records.ts'

export function metadataChangeOf(
  before: MetadataImage,
  image: MetadataImage,
  records: readonly MetadataRecord[],
): MetadataChange {
  const touched = new Set<string>()
  const parts = {
    brokersChanged: false,
    drainingChanged: false,
    brokerConfigsChanged: false,
    groupConfigsChanged: false,
    accessRulesChanged: false,
    usersChanged: false,
    clientQuotasChanged: false,
  }
  for (const record of records) {
    const { changes } = metadataRecordKindOf(record)
    if (typeof changes === 'function') touched.add(changes(record))
    else if (changes !== 'nothing') parts[changes] = true
  }
  // This feature decides what a Deny ACL covers beyond what it names, so it changes access too.
  parts.accessRulesChanged ||= before.features.get(ACL_REACH) !== image.features.get(ACL_REACH)
  parts.groupConfigsChanged ||= parts.brokerConfigsChanged
  return { ...topicChanges(before, image, touched), ...parts }
}

/** Computes everything that may have changed between two images, when the records are not available. */
export function metadataChangeBetween(before: MetadataImage, image: MetadataImage): MetadataChange {
  const ids = new Set([...before.topicsById.keys(), ...image.topicsById.keys()])
  return {
    ...topicChanges(before, image, ids),
    brokersChanged: true,
    drainingChanged: true,
    brokerConfigsChanged: true,
    groupConfigsChanged: true,
    accessRulesChanged: true,
    usersChanged: true,
    clientQuotasChanged: true,
  }
}

function topicChanges(
  before: MetadataImage,
  image: MetadataImage,
  touched: ReadonlySet<string>,
): Pick<MetadataChange, 'before' | 'image' | 'topicsCreated' | 'topicsDeleted' | 'topicsChanged'> {
  const topicsCreated: TopicImage[] = []
  const topicsDeleted: TopicImage[] = []
  const topicsChanged: TopicImage[] = []
  for (const id of touched) {
    const old = before.topicsById.get(id)
    const now = image.topicsById.get(id)
    if (old === undefined && now !== undefined) topicsCreated.push(now)
    else if (old !== undefined && now === undefined) topicsDeleted.push(old)
    else if (old !== undefined && now !== undefined) topicsChanged.push(now)
  }
  return { before, image, topicsCreated, topicsDeleted, topicsChanged }
}
