/**
 * The node's own file, changed while the daemon runs: what it says about the network, the cluster's name and its
 * nodes, and nothing else. Comments and the order of its fields stay. The file as it was is kept in memory until the next change, for taking one back.
 */
import { readFile } from 'node:fs/promises';
import { fail, ok, type Result } from '@systole/kernel';
import { parseDocument } from 'yaml';
import { type DaemonConfiguration, readConfiguration } from './configuration.ts';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { NetworkChange } from '@systole/api';

/** What may be set outside the links; all of it is taken over by a running engine. */
const settable: ReadonlySet<string> = new Set([
  'link_mode',
  'timing.profile',
  'timing.heartbeat',
  'timing.suspect',
  'timing.suspect_max',
]);

/** Fields of a link that all nodes have in common. */
const linkOptions: ReadonlySet<string> = new Set(['multicast', 'port', 'ttl', 'priority', 'mtu', 'mode', 'loopback']);

/** The file's text with the change in it, and what it then says; fails with a sentence. */
export function changed(
  text: string,
  path: string,
  change: NetworkChange,
): Result<{ readonly text: string; readonly configuration: DaemonConfiguration }, string> {
  const before = readConfiguration(text, path);
  if (!before.ok) return fail(before.error.join('; '));
  const document = parseDocument(text);
  const problem = edit(document, before.value, change);
  if (problem !== undefined) return fail(problem);
  const written = textOf(document, text);
  const after = readConfiguration(written, path);
  return after.ok ? ok({ text: written, configuration: after.value }) : fail(after.error.join('; '));
}

/** JSON stays JSON: other programs may read the file. */
const textOf = (document: ReturnType<typeof parseDocument>, before: string): string =>
  isJson(before) ? `${JSON.stringify(document.toJS(), undefined, 2)}\n` : document.toString();

function withFields(text: string, section: string, fields: Readonly<Record<string, unknown>>): string {
  const document = parseDocument(text);
  for (const [name, value] of Object.entries(fields)) {
    if (value !== undefined) document.setIn([section, name], document.createNode(value));
    else if (document.hasIn([section, name])) document.deleteIn([section, name]);
  }
  const left = (document.toJS() as Readonly<Record<string, unknown>>)[section];
  if (left === null || (typeof left === 'object' && Object.keys(left).length === 0)) document.delete(section);
  return textOf(document, text);
}

function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function edit(
  document: ReturnType<typeof parseDocument>,
  { node, nodes, links, wireName, isOverCorosync }: DaemonConfiguration,
  change: NetworkChange,
): string | undefined {
  if (change.type === 'rename') {
    document.set('cluster', change.name);
    if (change.name === wireName) document.delete('wire_name');
    else document.set('wire_name', wireName);
    return undefined;
  }
  if (change.type === 'removeNode') return removeNode(document, { node, nodes }, change.name);
  if (change.type === 'setValue') {
    if (!settable.has(change.name))
      return `${change.name} cannot be changed in a running cluster; ${[...settable].join(', ')} can`;
    // Who is fenced by its watchdog is waited for by the time that this node has started with.
    if (isOverCorosync && change.name.startsWith('timing.'))
      return `over Corosync ${change.name} is changed in the files of all nodes, in maintenance, with all daemons stopped`;
    document.setIn(change.name.split('.'), change.value);
    return undefined;
  }
  if (isOverCorosync) return 'links are those of Corosync here: change them in corosync.conf';
  const at = links.findIndex(({ id }) => id === change.link);
  // Numbers must not depend on places any more once there are holes.
  for (const [index, { id }] of links.entries()) document.setIn(['links', index, 'id'], id);
  if (change.type === 'removeLink') {
    if (at >= 0 && links.length === 1) return `link ${change.link} is the only one`;
    if (at >= 0) document.deleteIn(['links', at]);
    return undefined;
  }
  const strange = Object.keys(change.options).find((name) => !linkOptions.has(name));
  if (strange !== undefined) return `a link has no option ${strange}; it has ${[...linkOptions].join(', ')}`;
  const known = links[at];
  if (known === undefined && !change.isNew) return `there is no link ${change.link}`;
  const address = change.addresses[node];
  if (known !== undefined && change.isNew && known.address !== address) return `there is a link ${change.link} already`;
  const before = (known === undefined ? {} : (document.toJS() as { links: Record<string, unknown>[] }).links[at]) ?? {};
  const { interface: device, ...kept } = before;
  const place = address === undefined ? (device === undefined ? {} : { interface: device }) : { address };
  const link = { ...kept, id: change.link, ...place, ...change.options };
  const others = nodes.filter((other) => other !== node);
  const peers = others.map((other, index) => change.addresses[other] ?? known?.peers[index] ?? '');
  const whole = 'multicast' in link ? link : { ...link, peers };
  document.setIn(['links', at < 0 ? links.length : at], document.createNode(whole));
  return undefined;
}

/** Whom the file does not name needs no change of it. */
function removeNode(
  document: ReturnType<typeof parseDocument>,
  { node, nodes }: Pick<DaemonConfiguration, 'node' | 'nodes'>,
  gone: string,
): string | undefined {
  if (gone === node) return 'a node cannot take itself out of its own file';
  const written = document.toJS() as { nodes?: readonly string[]; links?: readonly { peers?: readonly string[] }[] };
  const place = written.nodes?.indexOf(gone) ?? -1;
  if (place < 0) return undefined;
  document.deleteIn(['nodes', place]);
  // Peers stand in the order of the nodes.
  const peer = nodes.filter((other) => other !== node).indexOf(gone);
  for (const [index, { peers }] of (written.links ?? []).entries())
    if (peers !== undefined) document.deleteIn(['links', index, 'peers', peer]);
  const votes = ['quorum', 'votes', gone];
  if (document.hasIn(votes)) document.deleteIn(votes);
  return undefined;
}

export class NodeFile {
  readonly #path: string;
  #before: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  async check(change: NetworkChange): Promise<Result<DaemonConfiguration, string>> {
    const result = changed(await readFile(this.#path, 'utf8'), this.#path, change);
    return result.ok ? ok(result.value.configuration) : result;
  }

  /** @throws if it cannot be written; then the file is as it was. */
  async apply(change: NetworkChange): Promise<Result<DaemonConfiguration, string>> {
    const before = await readFile(this.#path, 'utf8');
    const result = changed(before, this.#path, change);
    if (!result.ok) return result;
    await this.#write(result.value.text);
    this.#before = before;
    return ok(result.value.configuration);
  }

  /** Fields of a section; undefined: the field goes, and the section with its last one. A change before can still be taken back. */
  async setFields(section: string, fields: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#write(withFields(await readFile(this.#path, 'utf8'), section, fields));
    if (this.#before !== undefined) this.#before = withFields(this.#before, section, fields);
  }

  /** The file as it was before the last change. */
  async undo(): Promise<Result<DaemonConfiguration, string>> {
    if (this.#before === undefined) return fail('there is nothing to take back');
    await this.#write(this.#before);
    const read = readConfiguration(this.#before, this.#path);
    this.#before = undefined;
    return read.ok ? read : fail(read.error.join('; '));
  }

  #write(text: string): Promise<void> {
    return replaceFile(this.#path, text, 0o644);
  }
}
