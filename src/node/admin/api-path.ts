// Paths and headers of the HTTP API.

export const API_PATH = '/api/v1'
export const CLUSTER_PATH = `${API_PATH}/cluster`
/** This path also responds to callers that have not logged in. */
export const SESSION_PATH = `${API_PATH}/session`
/** Begins a login through OpenID Connect, so it needs no credentials either. */
export const OIDC_LOGIN_PATH = `${SESSION_PATH}/oidc`
/** A query parameter with which the console begins that login at once. */
export const CONTINUE_LOGIN_PARAMETER = 'sso'
/**
 * Reports the node's fingerprint to any caller, so that a client can check an address before it sends credentials
 * there. The fingerprint is a hash of the cluster id and the id of the data directory.
 */
export const IDENTITY_PATH = '/identity'
/** Relative to API_PATH. A POST there has a raw body, and may be signed instead of authenticated. */
export const EVENTS_ROUTE = '/topics/{name}/events'
/** The base path of the schema registry. */
export const REGISTRY_PATH = '/schema-registry'
export const ICEBERG_CATALOG_PATH = '/iceberg'
/** The client id of HTTP callers, for client quotas. */
export const HTTP_CLIENT_ID = 'chronik-http'
/** Sent by the console, which shows its own login form. */
export const CONSOLE_HEADER = 'x-chronik-console'
/**
 * A placeholder path segment for a resource name. The real name is then sent in a query parameter named after the path
 * parameter.
 */
export const NAME_IN_QUERY_PLACEHOLDER = '-'
/** Ends the message of `CONSENT_REQUIRED`. The console shows a button instead. */
export const CONSENT_ADVICE = ' To go on, repeat the request with consent set to true.'
