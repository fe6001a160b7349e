// Creates the authorizer that the node's configs specify.

import type { BrokerConfigs } from '../base/config/broker-configs.ts'
import { parseSuperusers } from '../base/config/superusers.ts'
import { FeatureLevel } from '../base/format-level.ts'
import { activeFeatureLevelOf, type MetadataImage } from '../controller/metadata/metadata-image.ts'
import type { Env } from '../env/env.ts'
import { SeldomLog } from '../env/seldom-log.ts'
import { aclOperationName, aclResourceTypeName } from '../security/acl-binding.ts'
import { auditActorLogFields, truncateForAudit } from '../security/audit.ts'
import { ALLOWS_ALL, type Authorizer } from '../security/authorizer.ts'
import { principalText } from '../security/principal.ts'
import { type AuthorizationDenial, AclAuthorizer } from '../security/acl-authorizer.ts'

/** `image` returns undefined until the node has loaded the metadata. */
export function createAuthorizer(
  config: BrokerConfigs,
  env: Pick<Env, 'clock' | 'log'>,
  image: () => MetadataImage | undefined,
): Authorizer {
  if (config['authorizer.class.name'] === '') return ALLOWS_ALL
  const log = new SeldomLog(env)
  const hasLevel = (level: number) => (): boolean => {
    const known = image()
    return known !== undefined && activeFeatureLevelOf(known) >= level
  }
  return new AclAuthorizer({
    rules: () => image()?.accessRules,
    allowsSubnets: hasLevel(FeatureLevel.SUBNET_ACLS),
    supportsGroups: hasLevel(FeatureLevel.USER_GROUPS),
    superusers: new Set(parseSuperusers(config['super.users'])),
    allowsUnruled: config['allow.everyone.if.no.acl.found'],
    onRefused: (refusal) => writeRefusal(log, refusal),
  })
}

function writeRefusal(log: SeldomLog, { requester, operation, resource, ...asked }: AuthorizationDenial): void {
  const name = truncateForAudit(asked.name ?? '*')
  const principal = principalText(requester.principal)
  log.write('info', `${operation} ${resource} ${name} ${principal}`, 'authorization denied', {
    ...auditActorLogFields({ ...requester, allowedThrough: undefined }),
    ...(asked.group === undefined ? {} : { decidingGroup: asked.group }),
    action: 'authorize',
    outcome: 'denied',
    principal,
    operation: aclOperationName(operation),
    resource: aclResourceTypeName(resource),
    name,
  })
}
