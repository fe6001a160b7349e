// Load without faults, for a cluster that the run must not touch or into which someone else injects faults.

import { writesContinue } from '../expectations.ts'
import type { Scenario } from '../scenario.ts'

export const load: Scenario = {
  name: 'load',
  what: 'Produces records without injecting faults.',
  lasts: true,
  roundMs: 10_000,
  run: (stage, roundMs) => stage.phase('load', writesContinue, () => stage.rest(roundMs)),
}
