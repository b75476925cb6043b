/** Parses `xml` statements, which contain any configuration element as XML. */
import { importCib } from '@systole/cib';
import { fromConfiguration, type Item } from '../model/items.ts';
import { didYouMean } from '../text/suggest.ts';
import { map, repeated } from './syntax.ts';
import { anyWord } from './terminals.ts';

/** Maps each element to the section that contains it. An empty string marks an element that is a section itself. */
const sectionOf: Readonly<Record<string, string>> = {
  primitive: 'resources',
  template: 'resources',
  group: 'resources',
  clone: 'resources',
  master: 'resources',
  bundle: 'resources',
  rsc_location: 'constraints',
  rsc_colocation: 'constraints',
  rsc_order: 'constraints',
  rsc_ticket: 'constraints',
  node: 'nodes',
  cluster_property_set: 'crm_config',
  tag: 'tags',
  alert: 'alerts',
  acl_role: 'acls',
  acl_target: 'acls',
  acl_group: 'acls',
  acl_user: 'acls',
  rsc_defaults: '',
  op_defaults: '',
  'fencing-topology': '',
};

/** Yields the items that the element defines. For a group, these are its primitives followed by the group. */
export const xmlElement = map(repeated(anyWord({ label: 'an element' }), 1), (words, input, first): readonly Item[] => {
  const text = words.join(' ');
  const name = /^\s*<([A-Za-z_][\w.-]*)/.exec(text)?.[1];
  if (name === undefined) return input.reject('expected an XML element', first);
  const section = Object.hasOwn(sectionOf, name) ? sectionOf[name] : undefined;
  if (section === undefined) {
    return input.reject(`<${name}> is not part of a configuration${didYouMean(name, Object.keys(sectionOf))}`, first);
  }
  const inside = section === '' ? text : `<${section}>${text}</${section}>`;
  const result = importCib(`<configuration>${inside}</configuration>`);
  if (!result.ok) return input.reject(result.error.message, first);
  const note = result.value.notes.find((each) => each.kind === 'ignored');
  if (note !== undefined) return input.reject(`${note.element}: ${note.message}`, first);
  const items = fromConfiguration(result.value.cib.configuration);
  if (items.length === 0) return input.reject(`<${name}> is empty`, first);
  return items;
});
