// The configs of an object store in Azure Blob Storage.

import { booleanConfig, type ConfigValues, passwordConfig, stringConfig } from '../definition.ts'
import { absolutePathProblem, endpointProblem, webAddressProblem } from './location-problems.ts'

export const isAccountKey = (text: string): boolean => text.length % 4 === 0 && /^[A-Za-z0-9+/]+={0,2}$/.test(text)

export const isSasToken = (text: string): boolean =>
  /^\??\w+=[^\s#&;?]*(&\w+=[^\s#&?]*)+$/.test(text) && /(^|[?&])sig=[^&]/.test(text)

export const azureConfigs = {
  'chronik.azure.account.name': stringConfig({
    default: '',
    documentation: 'The Azure storage account that has the container of an `azure://` object store.',
    refuse: (name) => (/^([a-z0-9]{3,24})?$/.test(name) ? undefined : 'give 3 to 24 lowercase letters and digits'),
  }),
  'chronik.azure.endpoint': stringConfig({
    default: '',
    documentation:
      "The URL of the account's Blob service, if it is not `https://ACCOUNT.blob.core.windows.net`. With `http`, " +
      'records and a SAS token cross the network unencrypted.',
    refuse: (address) =>
      address.includes('#') ? 'leave out the fragment' : webAddressProblem(address, 'https://host'),
  }),
  'chronik.azure.account.key': passwordConfig({ documentation: 'An access key of the storage account.' }),
  'chronik.azure.sas.token': passwordConfig({
    documentation: 'A shared access signature (`sv=…&sig=…`) that permits reading, writing, deleting and listing.',
  }),
  'chronik.azure.credentials.file': stringConfig({
    default: '',
    documentation: 'A file that contains an account key or a SAS token. The file is reloaded every minute.',
    refuse: absolutePathProblem,
  }),
  'chronik.azure.client.id': stringConfig({
    default: '',
    documentation: 'For workload identity: the client id of the managed identity or the application.',
    refuse: (id) => (/^[\w-]*$/.test(id) ? undefined : 'give the client id, which is a UUID'),
  }),
  'chronik.azure.tenant.id': stringConfig({
    default: '',
    documentation: 'For workload identity: the Microsoft Entra tenant of `chronik.azure.client.id`.',
    refuse: (id) => (/^(\w[\w.-]*)?$/.test(id) ? undefined : "give the tenant's UUID or domain name"),
  }),
  'chronik.azure.federated.token.file': stringConfig({
    default: '/var/run/secrets/azure/tokens/azure-identity-token',
    documentation:
      'For workload identity: the file with the federated token, which is read for each renewal. The variable ' +
      'AZURE_FEDERATED_TOKEN_FILE, which AKS sets, replaces the default.',
    refuse: (path) => (path === '' ? 'give an absolute path' : absolutePathProblem(path)),
  }),
  'chronik.azure.authority.host': stringConfig({
    default: 'https://login.microsoftonline.com',
    documentation: 'For workload identity: the URL of Microsoft Entra ID.',
    refuse: (address) => (address.startsWith('https://') ? endpointProblem(address) : 'give https://host'),
  }),
  'chronik.azure.proxy.enable': booleanConfig({
    default: false,
    documentation: 'Whether requests to Azure honour HTTPS_PROXY, HTTP_PROXY and NO_PROXY.',
  }),
  'chronik.azure.truststore.location': stringConfig({
    default: '',
    documentation:
      'A PEM file with the CA certificates to trust for Azure, instead of the public CAs. It is read at startup.',
    refuse: absolutePathProblem,
  }),
}

export type AzureConfigs = ConfigValues<typeof azureConfigs>

type Name = keyof typeof azureConfigs

const SOURCES: readonly Name[] = [
  'chronik.azure.account.key',
  'chronik.azure.sas.token',
  'chronik.azure.credentials.file',
  'chronik.azure.client.id',
]
const OF_IDENTITY: readonly Name[] = [
  'chronik.azure.tenant.id',
  'chronik.azure.federated.token.file',
  'chronik.azure.authority.host',
]

/** Returns an error message if the configs are inconsistent. `textOf` returns undefined for one that is not set. */
export function azureProblem(isUsed: boolean, textOf: (name: Name) => string | undefined): string | undefined {
  const isSet = (name: Name): boolean => textOf(name) !== undefined
  if (!isUsed) {
    const idle = (Object.keys(azureConfigs) as Name[]).find(isSet)
    return idle && `${idle} has no effect without chronik.object.store=azure://…`
  }
  if (!isSet('chronik.azure.account.name')) return 'an azure:// store needs chronik.azure.account.name'
  if (SOURCES.filter(isSet).length !== 1)
    return `an azure:// store needs exactly one source of credentials: set ${SOURCES.join(', or ')}`
  const [key, token] = [textOf('chronik.azure.account.key'), textOf('chronik.azure.sas.token')]
  if (key !== undefined && !isAccountKey(key)) return 'chronik.azure.account.key: give only the key, in base64'
  if (token !== undefined && !isSasToken(token))
    return 'chronik.azure.sas.token: give only the token, such as sv=…&sig=…'
  if (!isSet('chronik.azure.client.id')) {
    const idle = OF_IDENTITY.find(isSet)
    return idle && `${idle} has no effect without chronik.azure.client.id`
  }
  if (!isSet('chronik.azure.tenant.id')) return 'chronik.azure.client.id needs chronik.azure.tenant.id'
  const isEncrypted = textOf('chronik.azure.endpoint')?.startsWith('https://') ?? true
  return isEncrypted ? undefined : 'workload identity needs an https URL in chronik.azure.endpoint'
}
