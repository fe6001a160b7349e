// The handlers of `chronik iceberg run`. An Iceberg writer decides what a table's readers see and what retention may
// delete, so it needs a cluster-level ACL.
//
// `runsOnCopy` tells whether this node's data directory is a file-level copy of another.

import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { alterIcebergApi, describeIcebergApi } from '#foundation/protocol/messages/iceberg.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { defineServedApi, type ServedApi } from '../dispatcher.ts'
import { coalesceCalls } from '../controller-waits.ts'
import { alterIcebergHandler } from '../handlers/iceberg/alter-iceberg.ts'
import { describeIcebergHandler } from '../handlers/iceberg/describe-iceberg.ts'
import type { Services } from '../services.ts'

export function icebergApis(services: Services, runsOnCopy = () => Promise.resolve(false)): readonly ServedApi[] {
  const catchUp = coalesceCalls(async () => (await services.controller.catchUp()).errorCode === ErrorCode.NONE)
  return [
    defineServedApi(describeIcebergApi, 'keep-repeats', describeIcebergHandler(services, catchUp, runsOnCopy), {
      request: AclOperation.describe,
    }),
    defineServedApi(alterIcebergApi, 'keep-repeats', alterIcebergHandler(services, catchUp), {
      request: AclOperation.alter,
    }),
  ]
}
