/** Converts between the short names of ACL targets, such as `meta:web:target-role`, and their XPath expressions. */
import { idPattern } from '../model/items.ts';

/** Each short form and its path. Upper-case words are placeholders. */
const paths: Readonly<Record<string, string>> = {
  cib: '/cib',
  status: '/cib/status',
  property: '//crm_config/cluster_property_set',
  'property:NAME': "//crm_config/cluster_property_set/nvpair[@name='NAME']",
  node: '//nodes/node',
  'node:NODE': "//nodes/node[@uname='NODE']",
  nodeattr: '//nodes/node/instance_attributes',
  'nodeattr:NAME': "//nodes/node/instance_attributes/nvpair[@name='NAME']",
  nodeutil: '//nodes/node/utilization',
  'nodeutil:NODE': "//nodes/node/utilization[@uname='NODE']",
  'params:ID': "//primitive[@id='ID']/instance_attributes",
  'params:ID:NAME': "//primitive[@id='ID']/instance_attributes/nvpair[@name='NAME']",
  'meta:ID': "//primitive[@id='ID']/meta_attributes",
  'meta:ID:NAME': "//primitive[@id='ID']/meta_attributes/nvpair[@name='NAME']",
  'utilization:ID': "//primitive[@id='ID']/utilization",
  'location:ID': "//rsc_location[@id='cli-prefer-ID' and @rsc='ID']",
};

export const shortForms = Object.keys(paths);

const placeholder = /[A-Z]+/g;

/** Returns the XPath expression for a short name, if it is one. */
export function expandPath(text: string): string | undefined {
  const given = text.split(':');
  for (const [form, path] of Object.entries(paths)) {
    const parts = form.split(':');
    if (parts[0] === given[0] && parts.length === given.length)
      return path.replace(placeholder, (name) => given[parts.indexOf(name)] ?? '');
  }
  return undefined;
}

/** Returns the short name that expands to exactly this expression, if any. Its arguments are the last quoted strings. */
export function abbreviatePath(xpath: string): string | undefined {
  const quoted = xpath.split("'").filter((text, index) => index % 2 === 1 && idPattern.test(text));
  return shortForms
    .map((form) => {
      const [name, ...parameters] = form.split(':');
      return [name, ...quoted.slice(quoted.length - parameters.length)].join(':');
    })
    .find((text) => expandPath(text) === xpath);
}
