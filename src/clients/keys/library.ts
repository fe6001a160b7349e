// The entry point of `chronik/keys`, which looks up the latest record of a key.
//
// This file binds `KeyReader` to Node's clock and network. It must load nothing of the broker.

import { nodeClientEnv } from '#foundation/env/node/embedded/client-env.ts'
import { TopicKeyReader } from './key-reader.ts'
import type { KeyReaderOptions } from './types.ts'

/**
 * Looks up keys in a topic that has `chronik.key.index=true`. It connects at the first call, and keeps the process alive
 * until `close`.
 */
class NodeKeyReader<Value = unknown> extends TopicKeyReader<Value> {
  constructor(topic: string, options: KeyReaderOptions) {
    super(nodeClientEnv(), topic, options)
  }
}

export { NodeKeyReader as KeyReader }
export { KeyReaderError } from './key-reader.ts'
export type { KeyGetOptions, KeyReaderErrorCode, KeyReaderOptions, LatestKeyRecord } from './types.ts'
