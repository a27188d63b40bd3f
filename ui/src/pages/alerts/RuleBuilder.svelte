<!-- The builder in the form of a rule. It proposes a name and a summary until the user writes others. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import QueryBuilder from '../../components/builder/QueryBuilder.svelte'
  import { describeQuery } from '../../language/builder/describe'
  import { readQuery } from '../../language/builder/text'
  import type { RuleExpression } from './expression.svelte'
  import { ruleName } from './rule'
  import { COMPARISONS, valueFormat } from './value'

  interface Props {
    expression: RuleExpression
    /** A stored rule keeps its signal, which decides its group, and its texts. */
    isNew: boolean
    name: string
    summary: string
    /** A proposal follows an answer of the server, and must not land in what is being typed. */
    hasFocus: { name: boolean; summary: boolean }
  }
  let { expression, isNew, hasFocus, name = $bindable(), summary = $bindable() }: Props = $props()

  const { text, language } = $derived(expression.source)
  const { syntax } = $derived(expression)
  // A summary is a template, in which two braces would begin an action.
  const title = $derived(isNew && syntax.text ? describeQuery(syntax).title.replace(/\{(?=\{)/g, '{ ') : '')

  const sentence = $derived.by(() => {
    const { unit } = expression
    const { comparison, firesWithoutData, firesByItself } = expression.parts ?? {}
    if (!title || !comparison) return title
    const { operator, threshold } = comparison
    // The title says what is counted.
    const limit = ['', 'none', 'short', '/s', 'lines', 'spans'].includes(unit)
      ? threshold
      : valueFormat(unit, threshold)(threshold)
    return `${title} is ${COMPARISONS[operator]} ${limit}${firesWithoutData && !firesByItself ? ', or has no data' : ''}`
  })

  const proposed = { name: '', summary: '' }
  $effect(() => {
    const next = ruleName(title)
    if (!hasFocus.name && untrack(() => name) === proposed.name) name = proposed.name = next
  })
  $effect(() => {
    const next = sentence
    if (!hasFocus.summary && untrack(() => summary) === proposed.summary) summary = proposed.summary = next
  })
</script>

<QueryBuilder
  {text}
  {language}
  choosesSignal={isNew && readQuery(syntax) !== undefined}
  needsSeries
  change={(next, nextLanguage) => expression.build(next, nextLanguage)}
/>
