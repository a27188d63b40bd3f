// JSON of users, read without changing its values. `JSON.parse` rounds 64-bit ids, turns `10.50` into `10.5`, and reorders keys.

const TOKEN = /"[^"\\]*(?:\\[^][^"\\]*)*"|[{}[\]:,]|[^\s{}[\]:,"]+/g

const depthChange = (token: string): number => Number(/^[{[]/.test(token)) - Number(/^[}\]]/.test(token))

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** The members of a valid object or array as keys with source texts, in their order. Elements have their position as the key. */
export function jsonMembers(source: string): [key: string, source: string][] {
  const members: [string, string][] = []
  let [depth, from] = [0, 0]
  let key: string | undefined
  for (const { 0: token, index } of source.matchAll(TOKEN)) {
    const depthBefore = depth
    depth += depthChange(token)
    if (depthBefore === 0) from = index + 1
    if (depthBefore !== 1 || !(depth === 0 || token === ',' || token === ':')) continue
    const text = source.slice(from, index).trim()
    from = index + 1
    if (token === ':') key = jsonValue(text)
    else if (text) members.push([key ?? String(members.length), text])
  }
  return members
}

/** The content of a string, and the source text of any other value. */
export const jsonValue = (source: string): string => (source.startsWith('"') ? (JSON.parse(source) as string) : source)

/** Levels of nesting that are indented. Without a limit, the spaces of a deep text would take gigabytes. */
const INDENTS_MAX = 32

/** Valid JSON with one member in each line. */
export function indentedJson(source: string): string {
  let [text, depth, previous] = ['', 0, '']
  for (const [token] of source.matchAll(TOKEN)) {
    const [follows, closes] = [depthChange(previous) > 0, depthChange(token) < 0]
    if (closes) depth -= 1
    if (follows !== closes || previous === ',') text += '\n' + '  '.repeat(Math.min(depth, INDENTS_MAX))
    // Escapes such as `\u00e4` are hard to read.
    text += token === ':' ? ': ' : token.startsWith('"') ? JSON.stringify(jsonValue(token)) : token
    if (depthChange(token) > 0) depth += 1
    previous = token
  }
  return text
}
