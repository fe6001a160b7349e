// One attempt of an operator who runs `chronik restore` until it is complete.

import { describeConfig } from '#clients/client/admin/configs.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { RESTORING_CONFIG_NAME } from '#side-processes/restore/chosen-topics.ts'
import { RestoreRefused } from '#side-processes/restore/restore-plan.ts'
import { type RestoreOptions, RestoreRun } from '#side-processes/restore/restore-run.ts'

/** Resolves if the topics in `names` are restored, and throws as `RestoreRun` does otherwise. */
export async function restoreOnce(
  options: RestoreOptions,
  { names, isRepeated }: { readonly names: readonly string[]; readonly isRepeated: boolean },
): Promise<void> {
  // The backup may have grown since an earlier attempt completed a topic.
  const run = new RestoreRun({ ...options, isDrill: true, skipsExisting: isRepeated })
  try {
    await run.run(await run.plan())
  } catch (error) {
    // A refusal is acceptable if an earlier attempt had already completed the restore before it was killed.
    if (!(error instanceof RestoreRefused && isRepeated) || !(await areComplete(options.cluster, names))) throw error
  }
}

async function areComplete(cluster: Cluster, names: readonly string[]): Promise<boolean> {
  for (const name of names) {
    const configs = await describeConfig(cluster, { type: 'topic', name })
    if (configs.some((config) => config.name === RESTORING_CONFIG_NAME && config.value === 'true')) return false
  }
  return true
}
