import { expect, test } from 'vitest'
import { textNodes, type TextNode } from './markdown'

const outline = (nodes: TextNode[]): string =>
  nodes
    .map((node) => {
      if (typeof node === 'string') return node.trim()
      const { children, ...rest } = node
      return `${Object.values(rest).join(' ')}(${outline(children)})`
    })
    .join('')

test.each([
  ['# T\n- [x](https://a.b) [y](javascript:alert)', 'h1(T)ul(li(a https://a.b(x)a(y)))'],
  ['3. a\n   - b\n4. c', 'ol 3(li(aul(li(b)))li(c))'],
  ['a|b\n-|-:\n1|`<i>`', 'table(thead(tr(th(a)th right(b)))tbody(tr(td(1)td right(code(<i>)))))'],
  ['<div onclick="x()"><script>x()</script><img src=x alt=logo><a href="&#106;avascript:x">y', 'div(logoa(y))'],
  ['[a](//b.c) [d](data:text/html,x) [e](/d/x)', 'p(a(a)a(d)a /d/x(e))'],
  ['<form action=x><input onfocus=x()><svg onload=x()><a>b</a></svg><style>*{}</style><base href=x>c', 'c'],
  ['1 < 2 &#x41; &#99999999;', 'p(1 < 2 A &#99999999;)'],
])('%j becomes harmless elements', (text, expected) => expect(outline(textNodes(text, 'markdown'))).toBe(expected))

test('the depth of elements is bounded', () => {
  expect(outline(textNodes('<b>'.repeat(10_000) + 'x', 'html'))).toBe('b('.repeat(31) + 'x' + ')'.repeat(31))
})

test.each(['markdown', 'html'])('the value of a variable stays text in %s', (mode) => {
  const value = '<a href="https://a.test">**x**</a>'
  const values = new Map([['a', { variable: { name: 'a', type: 'textbox' }, options: [], chosen: [value], error: '' }]])
  expect(outline(textNodes('<p><b>$a</b><a href="/d/x?var-a=$a">$other</a></p>', mode, values))).toBe(
    `p(b(${value})a /d/x?var-a=$a($other))`,
  )
})
