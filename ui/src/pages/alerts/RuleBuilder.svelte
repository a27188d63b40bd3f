<!-- The builder in the form of a rule. It proposes a name and a summary until the user writes others. -->
<script lang="ts">
  import { untrack } from 'svelte'
  import QueryBuilder from '../../components/builder/QueryBuilder.svelte'
  import { describeQuery } from '../../language/builder/describe'
  import { readQuery } from '../../language/builder/text'
  import type { Language } from '../../language/joins'
  import { builderQuery, ownChoice, readRule, ruleName, ruleValues } from './ruleQuery'
  import { COMPARISONS } from './value'

  interface Props {
    expression: string
    prefersPromql: boolean
    /** A stored rule keeps its signal, which decides its group, and its texts. */
    isNew: boolean
    name: string
    summary: string
    change: (values: string, language: Language) => void
  }
  let { expression, prefersPromql, isNew, name = $bindable(), summary = $bindable(), change }: Props = $props()

  const { text, language } = $derived(builderQuery(expression, prefersPromql))
  // A summary is a template, in which two braces would begin an action.
  const title = $derived(isNew && text ? describeQuery(text, language).title.replace(/\{(?=\{)/g, '{ ') : '')

  const sentence = $derived.by(() => {
    const form = readRule(expression, prefersPromql)
    if (!title || !form.comparison) return title
    const condition = `${title} is ${COMPARISONS[form.comparison.operator]} ${form.comparison.threshold}`
    return ownChoice(form) ? `${condition}, or has no data` : condition
  })

  let proposed = { name: '', summary: '' }
  $effect(() => {
    const next = { name: ruleName(title), summary: sentence }
    untrack(() => {
      if (name === proposed.name) name = next.name
      if (summary === proposed.summary) summary = next.summary
      proposed = next
    })
  })
</script>

<QueryBuilder
  {text}
  {language}
  choosesSignal={isNew && readQuery(text, language) !== undefined}
  needsSeries
  change={(next, nextLanguage) => change(ruleValues(next, nextLanguage), nextLanguage)}
/>
