// The models that `npm run model` checks.

import { cutModel } from './cut/model.ts'
import { idleModel } from './idle/model.ts'
import { membershipModel } from './membership/model.ts'
import type { Model } from './model.ts'
import { replicationModel } from './replication/model.ts'
import { rollbackModel } from './rollback/model.ts'
import { transactionsModel } from './transactions/model.ts'

export const MODELS: readonly Model[] = [
  replicationModel,
  membershipModel,
  idleModel,
  transactionsModel,
  cutModel,
  rollbackModel,
]
