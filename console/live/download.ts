// Saves data that the page holds as a file on the user's computer.

/** How long the blob URL stays valid. The browser reads the blob after `click()` has returned. */
const KEPT_MS = 60_000

export function download(fileName: string, content: Blob): void {
  const link = document.createElement('a')
  link.href = URL.createObjectURL(content)
  link.download = fileName
  link.click()
  setTimeout(() => URL.revokeObjectURL(link.href), KEPT_MS)
}
