// Names all data directories of a machine that has lost its disk, in one error. Each shard has its own directory, and
// `--lost-directory` must list them all. The other shards don't start once shard 0 is refused, so shard 0 asks the
// cluster for the ids of their old directories.
//
// The cluster refuses a known node that returns with an empty directory, until the operator confirms the loss by
// passing the old directory's id to `--lost-directory`.

import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { Env } from '#foundation/env/env.ts'
import { resolveInterNodeEncryption } from '#node/server/members/cluster-options.ts'
import { fetchJoinRefusal } from '#node/server/members/join.ts'
import type { ShardSpec } from './messages.ts'

/** The node whose directory a refusal names. Members of every version use these words. */
function ownerIn(refusal: string): number | undefined {
  const match = /node (\d+)(?:, which)? has another data directory/.exec(refusal)
  return match === null ? undefined : Number(match[1])
}

/** If shard 0 was refused for its empty directory, adds the refusals that the other empty shards would get. */
export async function withRefusalsOfEmptyShards(failure: Failure, spec: ShardSpec, env: Env): Promise<Failure> {
  const { cluster, config, listeners } = spec.options
  const takenId = ownerIn(failure.message)
  if (takenId === undefined || cluster === undefined || spec.emptyShards.length === 0) return failure
  const configs = resolveBrokerConfigs({ staticBroker: new Map(Object.entries(config)) })
  const encryption = resolveInterNodeEncryption(configs['chronik.cluster.encryption'], listeners)
  const lines = spec.emptyShards.map(async ({ index, ...address }) => {
    // Shard 0's id at another shard's address is always refused, so the request can't admit a node by accident. The
    // refusal names the directory of the member at that address.
    const refusal = await fetchJoinRefusal(cluster, { address, takenId }, { env, encryption })
    if (refusal === undefined) return `\nshard ${index}: its directory is unknown, because no other machine responded`
    // A refusal that is only about the id means that no member has this address.
    return (ownerIn(refusal) ?? takenId) === takenId ? '' : `\nshard ${index}: ${refusal}`
  })
  return new Failure(failure.message + (await Promise.all(lines)).join(''), { exitCode: failure.exitCode })
}

/** Combines the directory ids in the shards' errors into one value, because all shards share `--lost-directory`. */
export function lostDirectoriesHint(failures: string, configured: string | undefined): string {
  const named = failures.match(/(?<=once with --lost-directory )\S+(?=: )/g) ?? []
  const all = new Set([...(configured?.split(',') ?? []), ...named])
  if (named.length === 0 || all.size === 1) return ''
  return `\nIf all of these directories are permanently lost, name them together: --lost-directory ${[...all].join()}`
}
