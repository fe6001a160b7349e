// The environment variables that say where a cluster is, for the commands that talk to one. A file by itself, so that who only needs
// the names does not load a client.

export const BOOTSTRAP_ENVIRONMENT = 'CHRONIK_BOOTSTRAP'
export const COMMAND_CONFIG_ENVIRONMENT = 'CHRONIK_COMMAND_CONFIG'
export const HTTP_ENVIRONMENT = 'CHRONIK_CLUSTER_HTTP'
/** As for the nodes. */
export const TOKEN_ENVIRONMENT = 'CHRONIK_HTTP_TOKEN_FILE'
