// Tokens of LogQL, PromQL and TraceQL, for text that may be unfinished. The structure of a query comes from the server: see `syntax.ts`.

export type TokenType = 'string' | 'number' | 'operator' | 'word' | 'bracket' | 'comment' | 'space' | 'query'

export interface Token {
  type: TokenType
  text: string
  from: number
  to: number
  /** Whether a joined query lacks its closing parenthesis. */
  isOpen?: boolean
}

const PATTERNS: [TokenType, RegExp][] = [
  ['space', /\s+/y],
  ['comment', /#[^\n]*/y],
  ['string', /"(?:\\[^]|[^"\\])*"?|`[^`]*`?|'(?:\\[^]|[^'\\])*'?/y],
  ['number', /\d+(?:\.\d+)?(?:e[-+]?\d+)?(?:[a-zµ]+\d*)*(?![\w.])/iy],
  ['operator', /\|=|\|~|\|>|!=|!~|!>|=~|==|>=|<=|&&|\|\||>>|<<|&>>|&>|[-+*/%^<>=!|&~@]/y],
  ['word', /\$?[a-zA-Z_][\w:.]*|\.[a-zA-Z_][\w.]*/y],
  ['bracket', /[^]/y],
]

export function tokenAt(text: string, at: number): Token {
  for (const [type, pattern] of PATTERNS) {
    pattern.lastIndex = at
    const found = pattern.exec(text)
    if (found) return { type, text: found[0], from: at, to: at + found[0].length }
  }
  return { type: 'bracket', text: text[at] ?? '', from: at, to: at + 1 }
}

/** Tokens without spaces and comments. The parentheses of a joined query such as `logql(…)` and all within them are one token. */
export function tokenize(text: string): Token[] {
  const tokens: Token[] = []
  for (let at = 0; at < text.length;) {
    let token = tokenAt(text, at)
    if (token.text === '(' && /^(log|prom|trace)ql$/.test(tokens.at(-1)?.text ?? '')) {
      let [to, depth] = [token.to, 1]
      while (depth > 0 && to < text.length) {
        const inner = tokenAt(text, to)
        depth += Number(inner.text === '(') - Number(inner.text === ')')
        to = inner.to
      }
      token = { type: 'query', text: text.slice(at, to), from: at, to, isOpen: depth > 0 }
    }
    if (token.type !== 'space' && token.type !== 'comment') tokens.push(token)
    at = token.to
  }
  return tokens
}

/** Value of a string token; escapes that JSON does not know stay as they are. */
export function unquoted(text: string): string {
  if (text.startsWith('`')) return text.slice(1, text.endsWith('`') && text.length > 1 ? -1 : undefined)
  try {
    return JSON.parse(text) as string
  } catch {
    return text.slice(1, -1).replace(/\\(.)/g, '$1')
  }
}

/** A string in query syntax, with the quotes that need fewest escapes. */
export const quoted = (value: string): string =>
  /["\\]/.test(value) && !/[`\r\n]/.test(value) ? '`' + value + '`' : JSON.stringify(value)

export const escapedRegex = (value: string): string => value.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')

/** A regular expression for the values that contain the text, in upper or lower case. */
export const containingRegex = (text: string): string => `(?is).*${escapedRegex(text)}.*`

/** The texts that a regular expression such as `a|b\.c` names; undefined for other expressions. */
export function alternatives(regex: string): string[] | undefined {
  const values: string[] = []
  let value = ''
  for (let at = 0; at < regex.length; at += 1) {
    const char = regex[at] ?? ''
    if (char === '\\') {
      at += 1
      const escaped = regex[at] ?? ''
      if (/^[a-zA-Z0-9]?$/.test(escaped)) return undefined
      value += escaped
    } else if (char === '|') {
      values.push(value)
      value = ''
    } else if (/[\^$.*+?()[\]{}]/.test(char)) {
      return undefined
    } else {
      value += char
    }
  }
  return [...values, value]
}
