/** The sections of a CIB that `cibadmin --scope` can name. */
import type { XmlNode } from './xpath.ts';

const ofConfiguration = [
  'crm_config',
  'nodes',
  'resources',
  'constraints',
  'op_defaults',
  'rsc_defaults',
  'acls',
  'fencing-topology',
  'tags',
  'alerts',
];

/** The names of the elements from the root down to each section. */
const paths: ReadonlyMap<string, readonly string[]> = new Map([
  ['all', []],
  ['cib', []],
  ['configuration', ['configuration']],
  ['status', ['status']],
  ['tickets', ['status', 'tickets']],
  ...ofConfiguration.map((name): [string, readonly string[]] => [name, ['configuration', name]]),
]);

/** As in Pacemaker, an unknown name stands for the whole CIB. */
export const unknownSection = (name: string): string =>
  `"${name}" is not a section, so the whole CIB is used; the sections are ${[...paths.keys()].slice(2).join(', ')}`;

export const sectionPath = (name: string): readonly string[] | undefined => paths.get(name);

/** Undefined if the name is not that of a section, or if the CIB does not have it. */
export function findSection<T extends XmlNode<T>>(root: T, name: string): T | undefined {
  const path = sectionPath(name);
  if (path === undefined) return undefined;
  let found: T | undefined = root;
  for (const step of path) found = found?.children?.find((child) => child.name === step);
  return found;
}

const contents: Readonly<Record<string, RegExp>> = {
  constraints: /^rsc_(?:location|colocation|order|ticket)$/,
  resources: /^(?:primitive|group|clone|master|bundle|template)$/,
  nodes: /^node$/,
  tags: /^tag$/,
  crm_config: /^cluster_property_set$/,
};

/** The section that an element is, or that it can only belong to. */
export const sectionOf = (name: string): string | undefined =>
  paths.has(name) ? name : Object.keys(contents).find((section) => contents[section]?.test(name));
