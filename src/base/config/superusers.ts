// Principals as configs and access rules write them: `User:alice`, and several of them with semicolons, since names have commas.

export function principalProblem(principal: string): string | undefined {
  return /^[^:]+:./su.test(principal) ? undefined : `a principal is written as User:name, not as "${principal}"`
}

/** Of `super.users`. */
export const superusersIn = (text: string): readonly string[] =>
  text
    .split(';')
    .map((one) => one.trim())
    .filter((one) => one !== '')

export function superusersProblem(text: string): string | undefined {
  const wrong = superusersIn(text).find((one) => principalProblem(one) !== undefined)
  return wrong === undefined ? undefined : principalProblem(wrong)
}
