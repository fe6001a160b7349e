// Warns a caller who changes a topic's payload validation that its subject for plain JSON is unusable.

import { changesValueValidation, payloadConfigsOf } from '#foundation/base/features/payload-rules.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { subjectWarningsOf } from '#kafka/broker/api-tables/subject-warnings.ts'
import type { ApiContext } from './context.ts'
import type { IsAuthorized } from './operation.ts'

const REGISTRY_WAIT_MS = 2500

/** `changes` need not have been made. A null value removes an override. */
export async function subjectWarningsOfChange(
  { controller, registry, timers }: ApiContext,
  may: IsAuthorized,
  name: string,
  changes: Readonly<Record<string, string | null>>,
): Promise<string[]> {
  if (registry === undefined || !changesValueValidation(changes)) return []
  if (!may(AclOperation.describeConfigs, AclResource.topic, name)) return []
  const overrides = controller.image.topics.get(name)?.configs ?? []
  const config = payloadConfigsOf(new Map([...overrides, ...Object.entries(changes)]))
  if (config === undefined) return []
  const warnings = await subjectWarningsOf({ timers, registry }, [{ name, config }], REGISTRY_WAIT_MS)
  return warnings.map(({ message }) => message)
}
