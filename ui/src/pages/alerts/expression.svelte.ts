// The expression of a rule while it is edited. Each request names all of the user's choices, so only the last answer counts.

import type { Comparison } from '../../api/alerts'
import { asApiError } from '../../api/client'
import { splitRule, type RuleParts, type RuleText } from '../../api/ruleCondition'
import { parseLeniently } from '../../api/syntax'
import type { Language } from '../../language/joins'
import { edited, findAll, syntaxOf, type Syntax } from '../../language/syntax'
import { unitFor } from './value'

/** So long after the last key a typed text is split. */
const TYPING_MS = 300

/** A query without its matchers and windows, which select series but do not change the unit of their values. */
function shapeOf(syntax: Syntax): string {
  const parts = [
    ...findAll(syntax, 'matcher').filter(({ text }) => !text.startsWith('__name__')),
    ...findAll(syntax, 'window'),
  ]
  return edited(
    syntax,
    parts.map((part) => ({ ...part, text: '' })),
  ).replace(/[\s{}(),]/g, '')
}

export class RuleExpression {
  text = $state('')
  /** The parts of the last valid text. */
  parts = $state.raw<RuleParts>()
  error = $state('')
  operator = $state('>')
  threshold = $state<number>()
  /** The choice for missing data, if it is not the one that the comparison implies. */
  choice = $state<boolean>()
  source = $state.raw<RuleParts['source']>({ text: '', language: 'promql' })
  /** The tree of the source of `parts`. */
  syntax = $state.raw(syntaxOf('', 'promql'))
  isChanged = $state(false)
  /** Whether the first text has been split. */
  isReady = $state(false)
  /** The unit of the values; empty if it is not known. */
  unit = $state('')
  #firstShape: string | undefined
  #base: RuleText
  #requests = 0
  #wasChosen = false
  #last: Promise<void> | undefined

  constructor(
    first: RuleText,
    private readonly keepsLanguage: boolean,
    /** The unit of the first query, as its page or its rule names it. */
    private readonly firstUnit?: string,
  ) {
    this.#base = first
    this.text = first.query
    this.#split()
  }

  get #comparison(): Comparison | undefined {
    return this.threshold === undefined ? undefined : { operator: this.operator, threshold: this.threshold }
  }

  type(query: string): void {
    if (query === this.text) return
    // A copy has the language of its original until its query is written anew.
    const language = query.trim() === '' && !this.keepsLanguage ? undefined : this.#base.language
    this.#base = { query, language }
    this.text = query
    this.isChanged = true
    this.#split(false, TYPING_MS)
  }

  /** Takes over a query of the builder, and keeps the comparison and the choice for missing data. */
  build(text: string, language: Language): void {
    this.#base = { query: text, language, isFromPage: true }
    this.source = { text, language }
    this.isChanged = true
    this.#split(this.#comparison !== undefined || this.choice !== undefined)
  }

  compare(changes: Partial<Pick<RuleExpression, 'operator' | 'threshold' | 'choice'>>): void {
    Object.assign(this, changes)
    this.isChanged = true
    if (this.#comparison || 'choice' in changes) this.#split(true)
  }

  /** The parts after all changes so far. Throws if the text is no valid rule. */
  async settled(): Promise<RuleParts> {
    // The server may have been down at the last change.
    if (this.error) this.#split(this.#wasChosen)
    for (let awaited; awaited !== this.#last;) await (awaited = this.#last)
    if (this.error || !this.parts) throw new Error(this.error || 'Choose what the rule watches, or type a query.')
    return this.parts
  }

  /** `isChosen` writes the form's choices into the text, instead of reading them from it. */
  #split(isChosen = false, waitMs = 0): void {
    const [comparison, choice] = isChosen ? [this.#comparison, this.choice] : []
    const [request, base] = [++this.#requests, this.#base]
    const isCurrent = () => request === this.#requests
    const run = async () => {
      if (waitMs > 0) await new Promise((resolve) => setTimeout(resolve, waitMs))
      if (!isCurrent()) return
      const parts = base.query.trim() ? await splitRule(base, comparison, choice) : undefined
      const syntax = await parseLeniently(parts?.source.text ?? '', parts?.source.language ?? 'promql')
      if (!isCurrent()) return
      this.syntax = syntax
      this.#firstShape ??= shapeOf(syntax)
      this.unit = unitFor(parts?.unit ?? '', shapeOf(syntax) === this.#firstShape ? this.firstUnit : undefined)
      if (isChosen || base.isFromPage) this.text = parts?.expr ?? ''
      this.#show(parts, comparison !== undefined)
    }
    this.#wasChosen = isChosen
    this.#last = run()
      .catch((error: unknown) => void (isCurrent() && (this.error = asApiError(error).message)))
      .then(() => void (this.isReady = true))
  }

  #show(parts: RuleParts | undefined, isCompared: boolean): void {
    this.parts = parts
    this.error = ''
    this.source = parts?.source ?? { text: '', language: 'promql' }
    if (isCompared) return
    this.operator = parts?.comparison?.operator ?? this.operator
    this.threshold = parts?.comparison?.threshold
    this.choice = parts?.firesWithoutData === parts?.firesByItself ? undefined : (parts?.firesWithoutData ?? undefined)
  }
}
