/** Pacemaker's MD5 digests of XML, which do not depend on its layout. */
import { type Element, escapeXml, md5 } from '@systole/cib';

/** Attributes that differ between copies of the same CIB. */
const volatile: ReadonlySet<string> = new Set([
  'crm-debug-origin',
  'cib-last-written',
  'update-origin',
  'update-client',
  'update-user',
]);

function serialize({ name, attributes, children }: Element, omitted: ReadonlySet<string>): string {
  const pairs = Object.entries(attributes).filter(([key]) => !omitted.has(key));
  const open = `<${name}${pairs.map(([key, value]) => ` ${key}="${escapeXml(value).replaceAll("'", '&apos;')}"`).join('')}`;
  return children.length === 0
    ? `${open}/>`
    : `${open}>${children.map((child) => serialize(child, omitted)).join('')}</${name}>`;
}

/** `cibadmin --md5-sum`. */
export const fileDigest = (root: Element): string => md5(` ${serialize(root, new Set())}\n`);

/** `cibadmin --md5-sum-versioned`, and the digest in a patch. XML without a feature set is taken to be of the oldest format. */
export const versionedDigest = (root: Element): string =>
  root.attributes['crm_feature_set'] === undefined ? fileDigest(root) : md5(serialize(root, volatile));
