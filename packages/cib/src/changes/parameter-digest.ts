/**
 * Digests of an operation's parameters, which the policy engine uses to detect that a running resource's parameters
 * have changed. They match Pacemaker's byte for byte, so that an imported status can be compared. A digest is the MD5
 * of an XML element `parameters` with the parameters as attributes sorted by name, preceded by a space and followed by
 * a newline.
 *
 * Semantics: Pacemaker's lib/common/digest.c (v1 digests) and lib/pengine/pe_digest.c.
 */
import { byCodeUnit } from '@systole/kernel';
import { md5 } from './digest.ts';

/** Parameters that identify the node or the operation rather than configure it. They are excluded from digests. */
const notConfiguration: ReadonlySet<string> = new Set([
  'id',
  'crm_feature_set',
  'op-digest',
  'on_node',
  'on_node_uuid',
  'pcmk_external_ip',
]);

const escapes: Readonly<Record<string, string>> = { '<': '&lt;', '>': '&gt;', '&': '&amp;', '"': '&quot;' };

// oxlint-disable-next-line no-control-regex -- control characters are what has to be escaped
const special = /[<>&"\u0000-\u001f\u007f]/g;

const escaped = (character: string): string =>
  escapes[character] ?? `&#x${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')};`;

/** Searching first is much faster than a replacement that matches nothing. */
const escapeAttribute = (value: string): string =>
  value.search(special) === -1 ? value : value.replace(special, escaped);

const fewNames = 16;

/** The digest of the given pairs, unfiltered and sorted by name. No pairs give the digest of an empty element. */
export function digestOfPairs(pairs: ReadonlyMap<string, string>): string {
  let attributes = '';
  for (const name of sortedNames(pairs)) attributes += ` ${name}="${escapeAttribute(pairs.get(name) ?? '')}"`;
  return md5(` <parameters${attributes}/>\n`);
}

/** Uses insertion sort for short lists, because the built-in sort allocates a kilobyte of scratch space. */
function sortedNames(pairs: ReadonlyMap<string, string>): readonly string[] {
  if (pairs.size > fewNames) return [...pairs.keys()].toSorted(byCodeUnit);
  const names: string[] = [];
  for (const name of pairs.keys()) {
    let at = names.length;
    for (; at > 0 && (names[at - 1] as string) > name; at--) names[at] = names[at - 1] as string;
    names[at] = name;
  }
  return names;
}

export const digestOf = (parameters: Readonly<Record<string, string>>): string =>
  digestOfPairs(new Map(Object.entries(parameters)));

/** `op-digest`: all configured parameters, plus a recurring operation's timeout as `CRM_meta_timeout`. */
export function operationDigest(
  parameters: Readonly<Record<string, string>>,
  recurring?: { readonly timeoutMs: number },
): string {
  const pairs = configured(parameters);
  if (recurring !== undefined) pairs.set('CRM_meta_timeout', String(recurring.timeoutMs));
  return digestOfPairs(pairs);
}

/** The digest of the configured parameters except `leftOut`. Used for the restart digest and the secure digest. */
export function digestWithout(parameters: Readonly<Record<string, string>>, leftOut: ReadonlySet<string>): string {
  const pairs = configured(parameters);
  for (const name of leftOut) pairs.delete(name);
  return digestOfPairs(pairs);
}

function configured(parameters: Readonly<Record<string, string>>): Map<string, string> {
  const pairs = new Map<string, string>();
  for (const name of Object.keys(parameters))
    if (!name.startsWith('CRM_meta_') && !notConfiguration.has(name)) pairs.set(name, parameters[name] ?? '');
  return pairs;
}
