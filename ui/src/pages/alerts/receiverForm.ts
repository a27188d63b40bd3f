// Edits of the configuration by the form for receivers. Comments and other keys stay.

import { isMap, isSeq, parseDocument, YAMLSeq, type Document, type YAMLMap } from 'yaml'
import { FORMS } from './integrations'

/** An integration of a receiver; without `at`, a new one. */
export interface IntegrationAddress {
  receiver: string
  kind: string
  at: number | undefined
}

/** Long lines stay whole, because a placeholder such as `<secret 1>` must not be folded. */
const textOf = (document: Document) => document.toString({ lineWidth: 0, flowCollectionPadding: false })

function asMap(node: unknown): YAMLMap {
  if (!isMap(node)) throw new Error('The form cannot change this part of the configuration. Change it in the YAML.')
  return node
}

/** The list at `key`, which is made if it is missing. */
function listAt(parent: YAMLMap, key: string): YAMLSeq {
  const list = parent.get(key) ?? (parent.has('<<') ? undefined : new YAMLSeq())
  if (!isSeq(list)) throw new Error(`${key} comes from a YAML anchor. Change it in the YAML.`)
  parent.set(key, list)
  return list
}

function integrationsOf(document: Document, { receiver, kind }: IntegrationAddress): YAMLSeq {
  const receivers = listAt(asMap(document.contents), 'receivers')
  const known = receivers.items.find((one) => isMap(one) && String(one.get('name')) === receiver)
  if (!known) {
    receivers.add(document.createNode({ name: receiver }))
    receivers.flow = false
  }
  return listAt(asMap(known ?? receivers.items.at(-1)), `${kind}_configs`)
}

/** The values of the form's fields. */
export function readIntegration(text: string, { receiver, kind, at = 0 }: IntegrationAddress): Record<string, string> {
  const { receivers } = parseDocument(text, { merge: true }).toJS() as { receivers: Record<string, unknown>[] }
  const list = receivers.find((one) => String(one.name) === receiver)?.[`${kind}_configs`] as
    Record<string, unknown>[] | undefined
  return Object.fromEntries((FORMS[kind]?.fields ?? []).map(({ key }) => [key, String(list?.[at]?.[key] ?? '')]))
}

/** Sets `values`; an empty one removes its key. */
export function withIntegration(
  text: string,
  address: IntegrationAddress,
  values: Record<string, string | boolean>,
): string {
  const document = parseDocument(text)
  const list = integrationsOf(document, address)
  if (address.at === undefined) list.add(document.createNode({}))
  const integration = asMap(list.items.at(address.at ?? -1))
  for (const [key, value] of Object.entries(values)) {
    if (value === '') integration.delete(key)
    else integration.set(key, value)
  }
  return textOf(document)
}

export function withoutIntegration(text: string, address: IntegrationAddress): string {
  const document = parseDocument(text)
  integrationsOf(document, address).delete(address.at)
  return textOf(document)
}

/** Sends the alerts that `matchers` choose to `receiver`. Without matchers it becomes the default receiver. */
export function withRoute(text: string, receiver: string, matchers: string[]): string {
  const document = parseDocument(text)
  const root = asMap(document.get('route'))
  if (matchers.length === 0) root.set('receiver', receiver)
  else {
    // It comes first and continues, so that no other route hides it or loses alerts to it.
    listAt(root, 'routes').items.unshift(document.createNode({ receiver, matchers, continue: true }))
    root.flow = false
  }
  return textOf(document)
}
