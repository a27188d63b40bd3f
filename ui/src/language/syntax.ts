// The syntax tree of a query, as the server's parsers have read it. Operands and their operators are siblings.

import type { Language } from './joins'

type Kind =
  | 'token'
  | 'string'
  | 'field'
  | 'join'
  | 'selector'
  | 'matcher'
  | 'stage'
  | 'call'
  | 'grouping'
  | 'window'
  | 'parentheses'

export interface ServerNode {
  kind: Kind
  from: number
  to: number
  value?: string
  children?: ServerNode[]
}

export interface SyntaxNode extends ServerNode {
  text: string
  /** The content of a string, and the text of any other node. */
  value: string
  children: SyntaxNode[]
}

export interface Syntax {
  text: string
  language: Language
  /** An empty or invalid query has none. */
  children: SyntaxNode[]
}

type Parent = Pick<Syntax, 'children'> | undefined

export function syntaxOf(text: string, language: Language, nodes: ServerNode[] = []): Syntax {
  const completed = (node: ServerNode): SyntaxNode => {
    const own = text.slice(node.from, node.to)
    return { value: own, ...node, text: own, children: (node.children ?? []).map(completed) }
  }
  return { text, language, children: nodes.map(completed) }
}

/** All nodes below a parent, in the order of the text. */
export const descendants = (parent: Parent): SyntaxNode[] =>
  parent?.children.flatMap((node) => [node, ...descendants(node)]) ?? []

export const findAll = (parent: Parent, kind: Kind): SyntaxNode[] =>
  descendants(parent).filter((node) => node.kind === kind)

export const childrenOf = (parent: Parent, kind: Kind): SyntaxNode[] =>
  parent?.children.filter((node) => node.kind === kind) ?? []

/** The nodes between the brackets of a node. */
export const inside = (parent: Parent): SyntaxNode[] => parent?.children.slice(1, -1) ?? []

export const groupLabels = (grouping: Parent): SyntaxNode[] =>
  inside(grouping)
    .slice(1)
    .filter(({ text }) => text !== ',')

export const textOf = ({ text }: Syntax, nodes: SyntaxNode[]): string =>
  text.slice(nodes[0]?.from, nodes.at(-1)?.to ?? 0)

/** The first selector of a query; empty if it has none. */
export const firstSelector = (parent: Parent): string => findAll(parent, 'selector')[0]?.text ?? ''

/** The siblings between the occurrences of an operator. */
export function splitAt(nodes: SyntaxNode[], operator: string): SyntaxNode[][] {
  const parts: SyntaxNode[][] = [[]]
  for (const node of nodes) {
    if (node.text === operator) parts.push([])
    else parts.at(-1)?.push(node)
  }
  return parts.filter((part) => part.length > 0)
}

export interface Edit {
  from: number
  to: number
  text: string
}

export const insertion = (at: number, text: string): Edit => ({ from: at, to: at, text })

/** Removes a node with the spaces on one side. Line breaks stay, because they may end a comment. */
export function removal({ text }: Syntax, { from, to }: SyntaxNode, side: 'before' | 'after' = 'before'): Edit {
  while (side === 'before' && text[from - 1] === ' ') from -= 1
  while (side === 'after' && text[to] === ' ') to += 1
  return { from, to, text: '' }
}

/** Applies edits that do not overlap. Insertions at one position keep their order. */
export const edited = ({ text }: Pick<Syntax, 'text'>, edits: Edit[]): string =>
  edits
    .toSorted((a, b) => a.from - b.from || a.to - b.to)
    .reduceRight((rest, edit) => rest.slice(0, edit.from) + edit.text + rest.slice(edit.to), text)

/** Whether the tree has all of the text. It lacks comments, and all of an invalid query. */
export function isComplete(syntax: Syntax): boolean {
  const tokens = descendants(syntax).filter(({ children }) => children.length === 0)
  return [...tokens, undefined].every((token, at) => syntax.text.slice(tokens[at - 1]?.to, token?.from).trim() === '')
}
