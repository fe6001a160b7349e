// What `chronik topic` warns about after it has set a config of payload validation. It never fails the command.

import { fetchSubjectWarnings } from '#clients/client/admin/payload-findings.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import { changesValueValidation } from '#foundation/base/features/payload-rules.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { unknownOnFailure } from './iceberg-warnings.ts'

const LOOKUP_MS_MAX = 5000

export async function warnOfUnusableSubject(
  context: CliContext,
  cluster: Cluster,
  { name, configs }: { readonly name: string; readonly configs: Readonly<Record<string, string | null>> },
): Promise<void> {
  if (!changesValueValidation(configs)) return
  const warnings = await fetchSubjectWarnings(cluster, name, LOOKUP_MS_MAX).catch(unknownOnFailure)
  for (const text of warnings ?? []) context.say(`warning: ${escapeControlCharacters(text)}`)
}
