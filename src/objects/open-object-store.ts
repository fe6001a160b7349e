// Creates the object store that a node's configs specify. The S3 modules are loaded only on nodes that use a bucket.

import { type ObjectStoreConfigs, parseObjectStoreUrl } from '../base/config/object-store-configs.ts'
import { DiskError } from '../env/disk.ts'
import type { Env } from '../env/env.ts'
import { readSmallFile } from '../env/small-file.ts'
import { SelfTestingObjectStore } from './self-testing-store.ts'
import { DirectoryStore } from './directory-store.ts'
import { ObjectStoreError, LIST_PAGE_OBJECTS_MAX } from './object-store.ts'
import type { S3CredentialsProvider } from './s3-keys.ts'
import { S3_MULTIPART_PART_BYTES, type S3Options } from './s3-options.ts'

const IGNORED_RANGE =
  'the store, or a proxy in front of it, ignores the Range header: every read downloads its object from the start, which is very slow'

export type ObjectStoreEnv = Pick<Env, 'clock' | 'timers' | 'random' | 'disk' | 'outgoingHttp'>

/**
 * Returns undefined if no store is configured. Sends no request to the store. Fails with ObjectStoreError if a configured file cannot
 * be read.
 */
export async function openObjectStore(
  configs: ObjectStoreConfigs,
  env: ObjectStoreEnv,
  probePrefix?: string,
): Promise<SelfTestingObjectStore | undefined> {
  const address = parseObjectStoreUrl(configs['chronik.object.store'])
  if (address === undefined) return undefined
  if (address.kind === 'directory') {
    return new SelfTestingObjectStore({ store: new DirectoryStore(address.path, env), env, probePrefix })
  }
  const authorities = await readCaCertificates(configs, env)
  const [{ S3Client }, { S3Store }, { abortAbandonedUploads }, keys] = await Promise.all([
    import('./s3-client.ts'),
    import('./s3-store.ts'),
    import('./s3-abandoned-uploads.ts'),
    keySourceOf(configs, authorities, env),
  ])
  const client = new S3Client({ ...s3OptionsOf(configs, address), authorities }, keys, env)
  return new SelfTestingObjectStore({
    store: new S3Store(client),
    env,
    probePrefix,
    warnings: () => (client.hasIgnoredRange ? [IGNORED_RANGE] : []),
    abortAbandonedUploads: (folder) => abortAbandonedUploads(client, folder),
  })
}

export function s3OptionsOf(
  configs: ObjectStoreConfigs,
  { bucket, prefix }: Pick<S3Options, 'bucket' | 'prefix'>,
): Omit<S3Options, 'authorities'> {
  const region = regionOf(configs)
  const endpoint = configs['chronik.s3.endpoint'] || awsEndpoint('s3', region)
  const isAws = /\.amazonaws\.com(\.cn)?$/.test(new URL(endpoint).hostname)
  const [addressing, checksum] = [configs['chronik.s3.addressing'], configs['chronik.s3.checksum']]
  return {
    endpoint,
    region,
    bucket,
    prefix,
    // AWS's wildcard certificate does not cover bucket names with dots, so those use path-style addressing.
    isInPath: addressing === 'auto' ? !isAws || bucket.includes('.') : addressing === 'path',
    checksum: checksum === 'auto' ? (isAws ? 'crc32c' : 'md5') : checksum,
    headers: headersOf({
      'x-amz-server-side-encryption': configs['chronik.s3.encryption'],
      'x-amz-server-side-encryption-aws-kms-key-id': configs['chronik.s3.encryption.key.id'],
      'x-amz-storage-class': configs['chronik.s3.storage.class'],
    }),
    usesProxy: configs['chronik.s3.proxy.enable'],
    partBytes: S3_MULTIPART_PART_BYTES,
    pageObjects: LIST_PAGE_OBJECTS_MAX,
  }
}

const regionOf = (configs: ObjectStoreConfigs): string => configs['chronik.s3.region'] || 'us-east-1'

const awsEndpoint = (service: 's3' | 'sts', region: string): string =>
  `https://${service}.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`

function headersOf(all: Readonly<Record<string, string>>): Readonly<Record<string, string>> {
  return Object.fromEntries(Object.entries(all).filter(([, value]) => value !== ''))
}

async function keySourceOf(
  configs: ObjectStoreConfigs,
  authorities: Uint8Array | undefined,
  env: ObjectStoreEnv,
): Promise<S3CredentialsProvider> {
  const { staticS3CredentialsProvider, RefreshingS3CredentialsProvider } = await import('./s3-keys.ts')
  const accessKeyId = configs['chronik.s3.access.key.id']
  const secretAccessKey = configs['chronik.s3.secret.access.key']
  if (accessKeyId !== '') return staticS3CredentialsProvider({ accessKeyId, secretAccessKey })
  const roleArn = configs['chronik.s3.role.arn']
  if (roleArn !== '') {
    const { assumeRoleWithWebIdentity } = await import('./s3-web-identity.ts')
    const identity = {
      roleArn,
      authorities,
      usesProxy: configs['chronik.s3.proxy.enable'],
      endpoint: configs['chronik.s3.sts.endpoint'] || awsEndpoint('sts', regionOf(configs)),
      tokenFile: configs['chronik.s3.web.identity.token.file'],
    }
    return new RefreshingS3CredentialsProvider(() => assumeRoleWithWebIdentity(identity, env), env.clock)
  }
  const { fetchS3KeysFromUrl, loadS3KeysFromFile } = await import('./s3-key-sources.ts')
  const file = configs['chronik.s3.credentials.file']
  const from = { url: configs['chronik.s3.credentials.url'], tokenFile: configs['chronik.s3.credentials.token.file'] }
  const read = () => (file === '' ? fetchS3KeysFromUrl(from, env) : loadS3KeysFromFile(file, env))
  return new RefreshingS3CredentialsProvider(read, env.clock)
}

async function readCaCertificates(
  configs: ObjectStoreConfigs,
  { disk }: ObjectStoreEnv,
): Promise<Uint8Array | undefined> {
  const path = configs['chronik.s3.truststore.location']
  if (path === '') return undefined
  try {
    return await readSmallFile(path, disk)
  } catch (error) {
    if (!(error instanceof DiskError)) throw error
    throw new ObjectStoreError('refused', `chronik.s3.truststore.location: ${error.message}`)
  }
}
