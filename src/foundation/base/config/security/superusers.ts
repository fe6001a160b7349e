// Parses principals as written in configs and ACLs (`User:alice`). Lists are separated by semicolons, because names can
// contain commas.

export function principalProblem(principal: string): string | undefined {
  return /^[^:]+:./su.test(principal) ? undefined : `a principal is written as User:name, not as "${principal}"`
}

/** Splits the value of `super.users` into principals. */
export const parseSuperusers = (text: string): readonly string[] =>
  text
    .split(';')
    .map((principal) => principal.trim())
    .filter((principal) => principal !== '')

export function superusersProblem(text: string): string | undefined {
  const principals = parseSuperusers(text)
  const list = principals.find((principal) => /[,\s](?:User|Group|Token):/.test(principal))
  if (list !== undefined) return `"${list}" would be one principal; separate principals with ;`
  return principals.map(principalProblem).find((problem) => problem !== undefined)
}
