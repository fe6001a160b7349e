// The object store configs: the store's URL and the settings for S3. They have no Kafka names, because Kafka leaves
// such settings to its plugins.

import { isObjectName } from '../../object-name.ts'
import { azureConfigs, azureProblem } from './azure-configs.ts'
import { booleanConfig, type ConfigValues, enumConfig, passwordConfig, stringConfig } from '../definition.ts'
import { absolutePathProblem, endpointProblem, webAddressProblem } from './location-problems.ts'

export type ObjectStoreAddress =
  | { readonly kind: 'directory'; readonly path: string }
  | { readonly kind: 's3'; readonly bucket: string; readonly prefix: string }
  | { readonly kind: 'azure'; readonly container: string; readonly prefix: string }

/** Returns undefined for an invalid object store URL. The returned `prefix` is empty or ends with a slash. */
export function parseObjectStoreUrl(address: string): ObjectStoreAddress | undefined {
  const path = /^file:\/\/(\/[^%?#]*[^/%?#])\/?$/.exec(address)?.[1]
  if (path !== undefined) return { kind: 'directory', path }
  const [, kind, bucket, prefix = ''] = /^(s3|azure):\/\/([\w.-]{3,255})(?:\/(.*?)\/?)?$/.exec(address) ?? []
  if (bucket === undefined || (prefix !== '' && !isObjectName(prefix))) return undefined
  const folder = prefix === '' ? '' : `${prefix}/`
  if (kind === 's3') return { kind, bucket, prefix: folder }
  const isValid = bucket.length <= 63 && /^[a-z0-9]+(-[a-z0-9]+)*$/.test(bucket) && !folder.includes('./')
  return isValid ? { kind: 'azure', container: bucket, prefix: folder } : undefined
}

export const objectStoreConfigs = {
  'chronik.object.store': stringConfig({
    default: '',
    importance: 'high',
    documentation:
      'The object store for tiered storage and backups, the same on all nodes: `s3://bucket`, ' +
      '`s3://bucket/prefix`, `azure://container/prefix`, or `file:///path` for a directory that all nodes share. ' +
      'It must exist.',
    refuse: (address) =>
      address === '' || parseObjectStoreUrl(address) !== undefined
        ? undefined
        : address.startsWith('azure:')
          ? 'give azure://container/prefix, with a container of 3 to 63 lowercase letters, digits and single hyphens; ' +
            'a prefix may contain letters, digits and _ = - ., and no part of it may end with a dot'
          : 'give azure://container/prefix, s3://bucket/prefix or file:///path; a prefix may contain letters, digits and _ = - .',
  }),
  'chronik.s3.endpoint': stringConfig({
    default: '',
    documentation:
      'The URL of the S3 endpoint; by default, that of the AWS region. For Google Cloud Storage, use ' +
      '`https://storage.googleapis.com` with HMAC keys. With `http`, records cross the network unencrypted.',
    refuse: endpointProblem,
  }),
  'chronik.s3.region': stringConfig({
    default: '',
    documentation: 'The region of the bucket; by default, us-east-1.',
    refuse: (region) => (/^[\w-]*$/.test(region) ? undefined : 'give a region such as eu-west-1'),
  }),
  'chronik.s3.access.key.id': stringConfig({ default: '', documentation: 'The access key id of static credentials.' }),
  'chronik.s3.secret.access.key': passwordConfig({ documentation: 'The secret access key of static credentials.' }),
  'chronik.s3.credentials.file': stringConfig({
    default: '',
    documentation:
      'A credentials file in the format of the AWS CLI (`aws_access_key_id = …`). It is reloaded every minute.',
    refuse: absolutePathProblem,
  }),
  'chronik.s3.credentials.url': stringConfig({
    default: '',
    documentation:
      'The URL of an endpoint that issues temporary credentials. If it ends with a slash, the node first asks it ' +
      'for the name of the role.',
    refuse: (address) => webAddressProblem(address, 'http://host/path'),
  }),
  'chronik.s3.credentials.token.file': stringConfig({
    default: '',
    documentation:
      'A file whose content is sent to `chronik.s3.credentials.url` as the Authorization header, as EKS Pod ' +
      'Identity requires.',
    refuse: absolutePathProblem,
  }),
  'chronik.s3.role.arn': stringConfig({
    default: '',
    documentation: 'The IAM role to assume with a web identity token (IRSA on EKS).',
    refuse: (arn) =>
      /^(arn:\S+)?$/.test(arn) ? undefined : 'give an ARN such as arn:aws:iam::123456789012:role/chronik',
  }),
  'chronik.s3.web.identity.token.file': stringConfig({
    default: '/var/run/secrets/eks.amazonaws.com/serviceaccount/token',
    documentation:
      'The file with the web identity token for `chronik.s3.role.arn`, read for each renewal. The variable ' +
      'AWS_WEB_IDENTITY_TOKEN_FILE, which EKS sets, replaces the default.',
    refuse: (path) => (path === '' ? 'give an absolute path' : absolutePathProblem(path)),
  }),
  'chronik.s3.sts.endpoint': stringConfig({
    default: '',
    documentation:
      'The URL of the STS endpoint for `chronik.s3.role.arn`; by default, that of the AWS region. With `http`, the ' +
      'credentials cross the network unencrypted.',
    refuse: (address) => webAddressProblem(address, 'https://host'),
  }),
  'chronik.s3.proxy.enable': booleanConfig({
    default: false,
    documentation:
      'Whether requests to S3 and STS honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY. Requests to ' +
      '`chronik.s3.credentials.url` never use a proxy.',
  }),
  'chronik.s3.addressing': enumConfig({
    default: 'auto',
    values: ['auto', 'path', 'host'],
    documentation:
      'Whether S3 requests are path-style or virtual-hosted-style. `auto` means host for AWS, and path for other ' +
      'stores.',
  }),
  'chronik.s3.checksum': enumConfig({
    default: 'auto',
    values: ['auto', 'crc32c', 'md5'],
    documentation:
      'The checksum with which the store verifies uploads. CRC-32C costs the node much less CPU time than MD5, but ' +
      'not every store supports it. `auto` means crc32c for AWS, and md5 for other stores.',
  }),
  'chronik.s3.encryption': enumConfig({
    default: '',
    values: ['', 'AES256', 'aws:kms'],
    documentation:
      "Server-side encryption of new objects: SSE-S3 (AES256) or SSE-KMS (aws:kms), instead of the bucket's default.",
  }),
  'chronik.s3.encryption.key.id': stringConfig({
    default: '',
    documentation: 'The KMS key for SSE-KMS, instead of the AWS managed key.',
    refuse: (key) => (/^[\w:/-]*$/.test(key) ? undefined : 'give the id or ARN of a KMS key'),
  }),
  'chronik.s3.storage.class': stringConfig({
    default: '',
    documentation:
      'The storage class of new objects, such as `STANDARD_IA`. Archive classes, ' +
      'whose objects must be restored before a read, are not supported.',
    refuse: (name) => {
      if (/^(GLACIER|DEEP_ARCHIVE)$/.test(name))
        return 'objects of this storage class must be restored before they can be read'
      return /^\w*$/.test(name) ? undefined : 'give a storage class such as STANDARD_IA'
    },
  }),
  'chronik.s3.truststore.location': stringConfig({
    default: '',
    documentation:
      'A PEM file with the CA certificates to trust for S3 and STS, instead of the public CAs. It is read at startup.',
    refuse: absolutePathProblem,
  }),
  ...azureConfigs,
}

export type ObjectStoreConfigs = ConfigValues<typeof objectStoreConfigs>

type Name = keyof typeof objectStoreConfigs

/** Returns an error message if the object store configs in `texts`, the node's static configs, are inconsistent. */
export function objectStoreProblem(texts: ReadonlyMap<string, string | null>): string | undefined {
  const isSet = (name: Name): boolean => {
    const text = texts.get(name)?.trim() ?? ''
    return text !== '' && text !== objectStoreConfigs[name].defaultText
  }
  const usesAzure = parseObjectStoreUrl(texts.get('chronik.object.store')?.trim() ?? '')?.kind === 'azure'
  return (
    azureProblem(usesAzure, (name) => (isSet(name) ? texts.get(name)!.trim() : undefined)) ?? s3Problem(texts, isSet)
  )
}

function s3Problem(texts: ReadonlyMap<string, string | null>, isSet: (name: Name) => boolean): string | undefined {
  const names = Object.keys(objectStoreConfigs) as Name[]
  const user = ['chronik.object.store', 'chronik.iceberg.warehouse'].find(
    (name) => parseObjectStoreUrl(texts.get(name)?.trim() ?? '')?.kind === 's3',
  )
  if (user === undefined) {
    const idle = names.find((name) => name.startsWith('chronik.s3.') && isSet(name))
    return idle && `${idle} has no effect without chronik.object.store=s3://… or chronik.iceberg.warehouse=s3://…`
  }
  const isFixed = isSet('chronik.s3.access.key.id')
  if (isFixed !== isSet('chronik.s3.secret.access.key')) {
    return 'chronik.s3.access.key.id and chronik.s3.secret.access.key belong together: set both'
  }
  const fromElsewhere = ['chronik.s3.credentials.file', 'chronik.s3.credentials.url', 'chronik.s3.role.arn'] as const
  const sources = (isFixed ? 1 : 0) + fromElsewhere.filter(isSet).length
  if (sources !== 1) {
    return (
      `${user} needs ${sources === 0 ? 'credentials' : 'exactly one source of credentials'}: set ` +
      `chronik.s3.access.key.id with its secret, or ${fromElsewhere.join(', or ')}`
    )
  }
  if (isSet('chronik.s3.credentials.token.file') && !isSet('chronik.s3.credentials.url')) {
    return 'chronik.s3.credentials.token.file has no effect without chronik.s3.credentials.url'
  }
  const ofRole = (['chronik.s3.web.identity.token.file', 'chronik.s3.sts.endpoint'] as const).find(isSet)
  if (ofRole !== undefined && !isSet('chronik.s3.role.arn')) {
    return `${ofRole} has no effect without chronik.s3.role.arn`
  }
  if (isSet('chronik.s3.encryption.key.id') && texts.get('chronik.s3.encryption') !== 'aws:kms') {
    return 'chronik.s3.encryption.key.id has no effect without chronik.s3.encryption=aws:kms'
  }
  return undefined
}
