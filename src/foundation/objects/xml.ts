// Reads the XML responses of object stores, which are untrusted. The parser expands no entities that a document declares.

import { parseXml, XmlElement, XmlError } from '@rgrove/parse-xml'

export type { XmlElement }

/** Limits the time and memory of parsing. A listing of 1,000 objects has at most 50,000 tags, attributes and entities. */
export const XML_MARKUP_MAX = 300_000

/** Returns the root element, or undefined unless the body is a complete XML document within the limit. */
export function xmlRootOf(body: Uint8Array): XmlElement | undefined {
  // S3 sends white space while it completes an upload.
  const text = new TextDecoder().decode(body).trimStart()
  if (text === '' || text.split(/[<=&]/, XML_MARKUP_MAX).length === XML_MARKUP_MAX) return undefined
  try {
    return parseXml(text).root ?? undefined
  } catch (error) {
    // A RangeError means that the elements are nested too deeply.
    if (error instanceof XmlError || error instanceof RangeError) return undefined
    throw error
  }
}

/** Returns the elements with this name below `parent`, the nearest first, without those inside each other. */
export function xmlElements(parent: XmlElement | undefined, name: string): readonly XmlElement[] {
  const found: XmlElement[] = []
  const searched = parent === undefined ? [] : [parent]
  for (const { children } of searched) {
    for (const child of children) if (child instanceof XmlElement) (child.name === name ? found : searched).push(child)
  }
  return found
}

export const xmlElementText = (parent: XmlElement | undefined, name: string): string | undefined =>
  xmlElements(parent, name)[0]?.text
