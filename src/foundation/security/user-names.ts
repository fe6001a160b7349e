// Detects user names that are almost certainly mistakes, because no client would authenticate with them. Chronik's tools
// refuse them for a new user or quota, and still change or remove existing ones. The Kafka protocol accepts them, as Kafka
// does, so that links and restores copy whatever their source has.

const PRINCIPAL_PREFIX = 'User:'

export function userNameProblem(name: string): string | undefined {
  if (name.startsWith(PRINCIPAL_PREFIX)) {
    return `${name} is a principal; give the user name without ${PRINCIPAL_PREFIX}, as in ${name.slice(PRINCIPAL_PREFIX.length)}`
  }
  return name === name.trim() ? undefined : `the user name ${JSON.stringify(name)} begins or ends with white space`
}
