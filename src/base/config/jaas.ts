// Parses `sasl.jaas.config`: one login module with its options, `class required username="…" password="…";`.

export interface JaasEntry {
  readonly module: string
  readonly options: ReadonlyMap<string, string>
}

/** Returns undefined if the text is malformed. The text contains passwords, so error messages must never quote it. */
export function parseJaas(text: string): JaasEntry | undefined {
  const [, module, list] = /^\s*([\w.$]+)\s+(?:required|requisite|sufficient|optional)\b([^]*);\s*$/i.exec(text) ?? []
  if (module === undefined || list === undefined) return undefined
  const option = /\s+([\w.-]+)\s*=\s*(?:"((?:[^"\\]|\\[^])*)"|'((?:[^'\\]|\\[^])*)'|([^\s"';]+))/y
  const options = new Map<string, string>()
  let at = 0
  for (let found; (found = option.exec(list)) !== null; at = option.lastIndex) {
    const [, name = '', double, single, word = ''] = found
    options.set(name, (double ?? single)?.replaceAll(/\\([^])/g, '$1') ?? word)
  }
  return list.slice(at).trim() === '' ? { module, options } : undefined
}
