// The broker configs of the authorizer.
//
// The copies of a topic or subject are other topics that hold its data, such as its dead-letter topic. A group is a
// group of users at an identity provider.

import { ACL_REACHES } from '../features/acl-reach.ts'
import { booleanConfig, enumConfig, stringConfig } from './definition.ts'
import { superusersProblem } from './security/superusers.ts'

export const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'

export const authorizationConfigs = {
  'authorizer.class.name': stringConfig({
    default: '',
    importance: 'low',
    documentation: `To enforce ACLs, set it to \`${STANDARD_AUTHORIZER}\`. Otherwise every client may do everything.`,
    refuse: (name) =>
      name === '' || name === STANDARD_AUTHORIZER
        ? undefined
        : `Java classes cannot be loaded; to enforce ACLs, set it to ${STANDARD_AUTHORIZER}`,
  }),
  'super.users': stringConfig({
    default: '',
    documentation: 'The principals that are authorized for everything, separated by `;`, such as `User:admin`.',
    refuse: superusersProblem,
  }),
  'allow.everyone.if.no.acl.found': booleanConfig({
    default: false,
    documentation: 'Whether the authorizer allows everything on a resource that has no ACL.',
  }),
  'chronik.acl.reach': enumConfig({
    default: 'current',
    values: ['current', ...ACL_REACHES],
    dynamic: 'cluster-wide',
    documentation:
      'What a Deny covers beyond what it names: nothing (direct), the copies of a topic or subject, or those and ' +
      'credentials without the denied group (strict). With current, the cluster keeps its reach, by default strict.',
  }),
}
