// The script of every page. It runs before the first paint, so that the chosen theme applies at once. Pages are readable without it.

import { showDiagrams } from './diagrams.ts'
import { element, find } from './dom.ts'
import { setUpSearch } from './search-dialog.ts'
import { Theme } from './theme.ts'

function setUpMenu(): void {
  const button = find('header .menu')
  button.addEventListener('click', () => {
    button.ariaExpanded = String(document.body.classList.toggle('with-menu'))
  })
  const pages = find('nav.pages')
  const current = pages.querySelector<HTMLElement>('[aria-current]')
  if (current !== null && current.offsetTop > pages.clientHeight - 80) {
    pages.scrollTop = current.offsetTop - pages.clientHeight / 2
  }
}

/** Of a terminal session, only the commands are copied. */
function textToCopy(block: HTMLElement): string {
  const text = block.querySelector('code')?.textContent.trimEnd() ?? ''
  const commands = block.dataset['language'] === 'console' ? text.match(/(?<=^\$ )(?:.*\\\n)*.*/gm) : null
  return commands?.join('\n') ?? text
}

function addCopyButtons(): void {
  // Browsers offer the clipboard only over HTTPS, on localhost and to files.
  if (!isSecureContext) return
  for (const block of document.querySelectorAll<HTMLElement>('.code')) {
    const button = element('button', {}, 'Copy')
    const show = (text: string): void => {
      button.textContent = text
      setTimeout(() => (button.textContent = 'Copy'), 1500)
    }
    button.addEventListener('click', () => {
      navigator.clipboard.writeText(textToCopy(block)).then(
        () => show('Copied'),
        () => show('Not allowed'),
      )
    })
    block.append(button)
  }
}

/** Marks the section that is being read in the outline. */
function followScrolling(): void {
  const links = [...document.querySelectorAll<HTMLAnchorElement>('nav.outline a')]
  const topOf = ({ hash }: HTMLAnchorElement): number =>
    document.getElementById(decodeURIComponent(hash.slice(1)))?.getBoundingClientRect().top ?? Infinity
  addEventListener('scroll', () => {
    const current = links.findLast((link) => topOf(link) < 120)
    for (const link of links) link.ariaCurrent = link === current ? 'location' : null
  })
}

const theme = new Theme()
document.addEventListener('DOMContentLoaded', () => {
  find('header .theme').addEventListener('click', () => theme.toggle())
  setUpMenu()
  setUpSearch()
  addCopyButtons()
  followScrolling()
  void showDiagrams(theme)
})
