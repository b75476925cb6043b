/** `crm_resource --query-xml`, `--get-property`, `--set-property` and `--delete`: the XML element that defines a resource. */
import {
  type Configuration,
  type Resource,
  resourcesWithin,
  selectNodes,
  treeOf,
  writeXml,
  type XmlOutput,
} from '@systole/cib';
import { changeCib } from '../call/change.ts';
import { type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { element, textElement } from '../call/result-xml.ts';
import { editXml } from '../cib/edit-xml.ts';
import { monitorFacts, scopeOf } from '../monitor/facts.ts';
import type { Item } from '../monitor/list.ts';
import { resourceItems } from '../monitor/text-resources.ts';
import { resourceElement } from '../monitor/xml-resources.ts';
import { type CallAbout, changeOptions, type Output } from './call.ts';

/** A resource's template, if it has one, and the resource. Empty for a resource that is not configured. */
export function definitionsOf({ resources }: Configuration, id: string): readonly Resource[] {
  const own = resources.flatMap(resourcesWithin).find((one) => one.id === id);
  const template = own?.kind === 'primitive' ? resources.filter((one) => one.id === own.template) : [];
  return own === undefined ? [] : [...template, own];
}

/** `isExpanded` merges the template into the element. */
function elementOf({ context, resource }: CallAbout, isExpanded: boolean): XmlOutput | undefined {
  const root = treeOf({ ...context.cib, status: { nodes: [], tickets: [] } });
  const [own, template] = definitionsOf(context.cib.configuration, resource.configId)
    .toReversed()
    .flatMap(({ kind, id }) => {
      const found = selectNodes(root, `/cib/configuration/resources//${kind}[@id='${id}']`);
      return found.ok ? found.value : [];
    });
  if (own === undefined || template === undefined || !isExpanded) return own;
  const operationsOf = ({ children = [] }: XmlOutput): readonly XmlOutput[] =>
    children.filter(({ name }) => name === 'operations').flatMap((list) => list.children ?? []);
  const key = ({ attributes }: XmlOutput): string => `${attributes['name']} ${attributes['role'] ?? ''}`;
  const overridden = new Set(operationsOf(own).map(key));
  const operations = [...operationsOf(own), ...operationsOf(template).filter((one) => !overridden.has(key(one)))];
  const sets = [...(template.children ?? []), ...(own.children ?? [])].filter(({ name }) => name !== 'operations');
  const children = operations.length === 0 ? sets : [...sets, element('operations', {}, operations)];
  return element(own.name, { ...template.attributes, id: resource.configId }, children);
}

const textOf = ({ text, items }: Item): readonly string[] =>
  items === undefined ? [text] : [`${text}:`, ...items.flatMap(textOf)];

export function showXml(call: CallAbout): CommandOutput {
  const { command, context, resource } = call;
  const definition = elementOf(call, command === 'expandedXml');
  if (definition === undefined)
    return failure(exitCodes.noSuch, `${resource.id} has no definition of its own in the configuration`);
  const xml = writeXml(definition);
  const facts = monitorFacts(context);
  const scope = scopeOf(facts.state, {});
  const shown = facts.state.instanceById.get(resource.id) ?? resource;
  const status = resourceItems(facts, shown, { scope, hasInactive: true, isDetailed: false, isBrief: false });
  return {
    ...success(...status.flatMap(textOf), 'Resource XML:', xml.trimEnd()),
    xml: [element('resource_config', {}, [...resourceElement(facts, shown, scope), textElement('xml', xml)])],
  };
}

export function getProperty(call: CallAbout): CommandOutput {
  const name = call.args.value('getProperty') ?? '';
  const value = elementOf(call, true)?.attributes[name];
  if (value === undefined) return success();
  return {
    ...success(value),
    xml: [element('list', { name: 'properties', count: '1' }, [textElement('item', value, { name })])],
  };
}

export function setProperty(call: CallAbout): Output {
  const value = call.args.value('value') ?? '';
  if (value === '') return failure(exitCodes.noSuch, 'specify the value with --parameter-value');
  return editElement(call, 'modify', { [call.args.value('setProperty') ?? '']: value });
}

export const deleteResource = (call: CallAbout): Output => editElement(call, 'delete', {});

/** Unlike the shell's `delete`, this leaves constraints alone, so admission control refuses to delete a resource that has any. */
function editElement(call: CallAbout, action: 'modify' | 'delete', attributes: XmlOutput['attributes']): Output {
  const { args, context, resource } = call;
  const type = args.value('type');
  if (call.name !== resource.configId)
    return failure(exitCodes.noSuch, `${call.name} is an instance; specify ${resource.configId}`);
  if (type !== resource.kind)
    return failure(
      exitCodes.noSuch,
      `${resource.configId} is a ${resource.kind}; confirm that with --resource-type ${resource.kind}`,
    );
  const xml = writeXml(element(type, { ...attributes, id: resource.configId }));
  return changeCib(context, changeOptions(call, `${action} ${resource.configId}`), (cib) =>
    editXml(context, cib, { action, section: 'resources', xml }),
  );
}
