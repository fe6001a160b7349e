// The names by which the console finds the endpoints of `chronik push run` in a cluster.

/** An endpoint's share group is this, followed by its name. */
export const PUSH_GROUP_PREFIX = 'push.'

/** Each record has an endpoint's name as its key, and the text and time of its latest error. */
export const PUSH_ERRORS_TOPIC = 'chronik-push-errors'
