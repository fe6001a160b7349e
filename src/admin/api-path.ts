// Where the API is found under a node's HTTP address.

export const API_PATH = '/api/v1'
export const CLUSTER_PATH = `${API_PATH}/cluster`
/** Answered also to who is yet to log in. */
export const SESSION_PATH = `${API_PATH}/session`
/** The base path of the schema registry. */
export const REGISTRY_PATH = '/schema-registry'
/** The client id of HTTP callers, for client quotas. */
export const HTTP_CLIENT_ID = 'chronik-http'
/** Sent by the console, which asks for passwords by itself. */
export const CONSOLE_HEADER = 'x-chronik-console'
/** In a path, in place of a name: the name is in the query parameter that is called like the placeholder. */
export const NAME_IN_QUERY = '-'
