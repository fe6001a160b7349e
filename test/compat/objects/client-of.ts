// Creates Chronik's S3 client for a test server.

import { nodeEnv } from '../../../src/env/node/node-env.ts'
import { S3Client } from '../../../src/objects/s3-client.ts'
import { staticS3CredentialsProvider } from '../../../src/objects/s3-keys.ts'
import type { S3Options } from '../../../src/objects/s3-options.ts'
import { ACCESS_KEY, SECRET_KEY } from '../../../harness/s3/object-server.ts'

/** The smallest part that S3 accepts. */
export const PART_BYTES_MIN = 5 * 1024 * 1024

export function createTestS3Client(own: Pick<S3Options, 'endpoint' | 'bucket'> & Partial<S3Options>): S3Client {
  const options: S3Options = {
    region: 'us-east-1',
    isInPath: true,
    prefix: '',
    checksum: 'md5',
    headers: {},
    authorities: undefined,
    partBytes: PART_BYTES_MIN,
    pageObjects: 1000,
    ...own,
  }
  const keys = staticS3CredentialsProvider({ accessKeyId: ACCESS_KEY, secretAccessKey: SECRET_KEY })
  return new S3Client(options, keys, nodeEnv())
}
