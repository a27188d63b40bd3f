import { expect, test } from 'vitest'
import { changesBetween } from './changes'
import {
  addPanel,
  addRow,
  copyPanel,
  movePanel,
  movePanelTo,
  moveRow,
  removeRow,
  renameRow,
  renameVariable,
  replacePanel,
} from './edits'
import { sectionsOf, type Dashboard, type Panel } from './model'

const panel = (id: number, y: number): Panel => ({
  id,
  type: 'stat',
  title: `p${id}`,
  gridPos: { x: 0, y, w: 12, h: 4 },
})
const row = (id: number, y: number, more: Partial<Panel> = {}): Panel => ({
  id,
  type: 'row',
  title: `r${id}`,
  gridPos: { x: 0, y, w: 24, h: 1 },
  panels: [],
  ...more,
})
const DASHBOARD: Dashboard = {
  title: 'B',
  panels: [panel(1, 0), row(2, 4), panel(3, 5), panel(4, 9), row(5, 13, { collapsed: true, panels: [panel(6, 14)] })],
}

/** Titles of the rows with the panels below them and their upper edges. */
const shape = (dashboard: Dashboard) =>
  sectionsOf(dashboard).map((section) => [section.title, ...section.panels.map((one) => `${one.id}@${one.gridPos?.y}`)])
const key = (dashboard: Dashboard, title: string) =>
  sectionsOf(dashboard).find((section) => section.title === title)?.key ?? ''
const find = (dashboard: Dashboard, id: number) =>
  sectionsOf(dashboard)
    .flatMap((section) => section.panels)
    .find((one) => one.id === id) as Panel

test('rows are added, renamed, moved and removed', () => {
  expect(shape(DASHBOARD)).toEqual([
    ['', '1@0'],
    ['r2', '3@5', '4@9'],
    ['r5', '6@14'],
  ])
  expect(shape(addRow(DASHBOARD)).at(-1)).toEqual(['New row'])
  expect(shape(renameRow(DASHBOARD, key(DASHBOARD, 'r2'), 'x'))[1]?.[0]).toBe('x')
  expect(shape(moveRow(DASHBOARD, key(DASHBOARD, 'r5'), -1))).toEqual([
    ['', '1@0'],
    ['r5', '6@5'],
    ['r2', '3@6', '4@10'],
  ])
  expect(moveRow(DASHBOARD, key(DASHBOARD, 'r2'), -1)).toBe(DASHBOARD)
  expect(shape(removeRow(DASHBOARD, key(DASHBOARD, 'r2'), true))).toEqual([
    ['', '1@0', '3@4', '4@8'],
    ['r5', '6@13'],
  ])
  expect(shape(removeRow(DASHBOARD, key(DASHBOARD, 'r2'), false))).toEqual([
    ['', '1@0'],
    ['r5', '6@5'],
  ])
})

test('panels below rows are moved, copied and put elsewhere', () => {
  const swapped = movePanel(DASHBOARD, key(DASHBOARD, 'r2'), find(DASHBOARD, 4), { x: 0, y: 5, w: 12, h: 4 })
  expect(shape(swapped)[1]).toEqual(['r2', '4@5', '3@9'])
  expect(shape(movePanelTo(DASHBOARD, find(DASHBOARD, 1), key(DASHBOARD, 'r5')))).toEqual([
    ['r2', '3@1', '4@5'],
    ['r5', '6@10', '1@14'],
  ])
  expect(shape(copyPanel(DASHBOARD, find(DASHBOARD, 6)))[2]).toEqual(['r5', '6@14', '7@18'])
  const others = replacePanel(DASHBOARD, find(DASHBOARD, 6), [])
  expect(shape(others)[2]).toEqual(['r5'])
  expect(others.panels?.[0]).toBe(DASHBOARD.panels?.[0])
})

test('rows of old documents can be edited', () => {
  const old: Dashboard = { title: 'O', rows: [{ title: 'A', panels: [{ id: 1, type: 'graph', span: 12 }] }] }
  const changed = replacePanel(old, find(old, 1), [{ ...find(old, 1), title: 'x' }])
  expect(changed.rows).toBeUndefined()
  expect(changed.panels?.map((one) => [one.type, one.title])).toEqual([
    ['row', 'A'],
    ['graph', 'x'],
  ])
})

test('the difference between versions in words', () => {
  const next = replacePanel({ ...DASHBOARD, title: 'C' }, find(DASHBOARD, 3), [
    { ...find(DASHBOARD, 3), targets: [{ expr: 'up' }] },
  ])
  expect(changesBetween(DASHBOARD, replacePanel(next, find(next, 1), []))).toEqual([
    'Title: B → C',
    '“p3”: queries',
    '“p1” was removed',
  ])
  expect(changesBetween(DASHBOARD, DASHBOARD)).toEqual([])
})

test('a panel joins a dashboard with rows of the old kind', () => {
  const old: Dashboard = { rows: [{ title: 'r', panels: [{ id: 7, type: 'stat' }] }] }
  expect(shape(addPanel(old, panel(8, 20)))).toEqual([['r', '7@1', '8@20']])
})

test('renaming a variable renames its references and no other text', () => {
  const using = (name: string) =>
    ({
      templating: { list: [{ name, type: 'custom' }] },
      title: '[[env-a]] [[env, b]] ${env-c} ${env',
      panels: [{ type: 'stat', repeat: name, title: `env $${name} \${${name}:csv} [[${name}]] $environment` }],
    }) as Dashboard
  expect(renameVariable(using('env'), 'env', 'stage')).toEqual(using('stage'))
})
