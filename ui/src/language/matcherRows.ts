// Matchers such as `team="db"` as the rows of a form.

export interface MatcherRow {
  name: string
  operator: string
  value: string
}

export const OPERATOR_WORDS = { '=': 'is', '!=': 'is not', '=~': 'matches', '!~': 'does not match' }

const MATCHER = /^\s*([a-zA-Z_.][\w.:]*)\s*(=~|!~|!=|=)\s*(?:("(?:[^"\\]|\\["\\])*")|([^\s"'`,{}\\]*))\s*$/

/** Reads one matcher, whose value may lack quotes. Undefined for any other text, and for escapes on which languages differ. */
export function rowOf(text: string): MatcherRow | undefined {
  const [, name, operator, inQuotes, bare = ''] = MATCHER.exec(text) ?? []
  if (name === undefined || operator === undefined) return undefined
  return { name, operator, value: inQuotes === undefined ? bare : inQuotes.slice(1, -1).replace(/\\(.)/g, '$1') }
}

/** Reads all matchers, or none. */
export function rowsOf(texts: string[]): MatcherRow[] | undefined {
  const rows = texts.map(rowOf)
  return rows.every((row) => row !== undefined) ? rows : undefined
}

export const rowText = ({ name, operator, value }: MatcherRow): string => name.trim() + operator + JSON.stringify(value)

/** The items of a field such as `alertname, team`. */
export const itemsOf = (text: string): string[] => text.split(',').flatMap((item) => item.trim() || [])
