// Finds the commands in a page of the manual, and the output that it shows for them.

/** The lines of the page's shell examples that call `chronik`, each on one line and without its comment. */
export function commandLines(page: string): string[] {
  const blocks = [...page.matchAll(/^ *```(\w*)\n([^]*?)^ *```/gm)]
  return blocks
    .flatMap(([, language, text = '']) => {
      const lines = text
        .replaceAll(/\s*\\\n\s*/g, ' ')
        .split('\n')
        .map((line) => line.trim())
      if (language === 'sh') return lines.map((line) => line.replace(/\s+# .*/, ''))
      if (language === 'console')
        return lines.filter((line) => line.startsWith('$ ')).map((line) => line.slice(2).replace(/\s+# .*/, ''))
      // A block without a language may have a second column that explains the command.
      return language === '' ? lines.map((line) => line.replace(/ {2}.*/, '')) : []
    })
    .filter((line) => extractChronikArguments(line).length > 0)
}

/** The commands that the page's prose quotes. They may leave out arguments. */
export function quotedCommands(page: string): string[] {
  const prose = page.replaceAll(/^ *```[^]*?^ *```/gm, '')
  return [...prose.matchAll(/`([^`]+)`/g)]
    .map(([, code = '']) => code.replaceAll(/\s+/g, ' ').replaceAll('\\|', '|'))
    .filter((code) => extractChronikArguments(code).length > 0)
}

/** The arguments of each call of `chronik` in a shell line, also behind a pipe, `sudo` or `kubectl exec`. */
export function extractChronikArguments(line: string): string[][] {
  const commands: string[][] = [[]]
  for (const [word] of line.matchAll(/(?:'[^']*'|"[^"]*"|\S)+/g)) {
    const isProgram = word === '--' && commands.at(-1)?.at(-1) === '--exec'
    if (!isProgram && /^(\||\|\||&&?|;|--|[<>]|>>)$/.test(word)) commands.push([])
    else commands.at(-1)?.push(word.replaceAll(/'([^']*)'|"([^"]*)"/g, '$1$2'))
  }
  return commands.flatMap((words) => {
    const start = words.findIndex((word) => !/^(sudo|npx|\w+=.*)$/.test(word))
    const isCall = /^(\S*bin\/)?chronik$/.test(words[start] ?? '') && words.length > start + 1
    return isCall ? [words.slice(start + 1)] : []
  })
}

/** The commands of the page's `console` examples, each with the output that the page shows for it. A backslash continues a line. */
export function extractConsoleExamples(page: string): { command: string; output: string }[] {
  return [...page.matchAll(/^```console\n([^]*?)^```/gm)].flatMap(([, block = '']) =>
    [...block.matchAll(/^\$ ((?:.*\\\n)*.*)\n((?:(?!\$ ).*\n)*)/gm)].map(([, command = '', output = '']) => ({
      command,
      output,
    })),
  )
}

/**
 * Whether `printed` is the output that a page shows, apart from blank lines and the width of spaces. In `shown`, `…` stands for
 * any text within a line, and a line that is only `…` for any number of lines.
 */
export function matchesDocumentedOutput(shown: string, printed: string): boolean {
  const linesOf = (text: string): string[] =>
    (text.match(/\S.*/g) ?? []).map((line) => line.trim().replaceAll(/\s+/g, ' '))
  const pattern = linesOf(shown).map((line) =>
    line === '…' ? '(?:.*\\n)*' : `${line.replaceAll(/[^\w …]/g, '\\$&').replaceAll('…', '.+')}\\n`,
  )
  return new RegExp(`^${pattern.join('')}$`).test([...linesOf(printed), ''].join('\n'))
}
