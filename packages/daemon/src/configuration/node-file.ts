/**
 * Edits the configuration file while the daemon runs: network and quorum settings, the cluster name, the node list, and the
 * console sections. Comments and the order of settings are preserved. The previous content is kept in memory, so that
 * the last change can be undone.
 */
import { readFile } from 'node:fs/promises';
import { fail, ok, type Result } from '@systole/kernel';
import { parseDocument } from 'yaml';
import { type DaemonConfiguration, readConfiguration } from './configuration.ts';
import { replaceFile } from '@systole/linux/system/replace-file';
import type { NetworkChange } from '@systole/api';
import { addNode, removeNode, setQuorum } from './membership-edits.ts';

/** The settings outside `links` that a running engine can apply. */
const settable: ReadonlySet<string> = new Set([
  'link_mode',
  'timing.profile',
  'timing.heartbeat',
  'timing.suspect',
  'timing.suspect_max',
]);

/** The link settings that are the same on all nodes. */
const linkOptions: ReadonlySet<string> = new Set(['multicast', 'port', 'ttl', 'priority', 'mtu', 'mode', 'loopback']);

/** Applies a change to the file's text, and returns the new text with its parsed configuration. */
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

/** Keeps a JSON file in JSON, since other programs may read it. */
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
  if (change.type === 'addNode') return addNode(document, { node, nodes, links }, change);
  if (change.type === 'setQuorum') return setQuorum(document, change.settings);
  if (change.type === 'setValue') {
    if (!settable.has(change.name))
      return `${change.name} cannot be changed in a running cluster; only ${[...settable].join(', ')} can`;
    // The wait for watchdog fencing is derived from the timing with which this node started.
    if (isOverCorosync && change.name.startsWith('timing.'))
      return `with Corosync as the transport, change ${change.name} in every node's configuration file, in maintenance mode and with all daemons stopped`;
    document.setIn(change.name.split('.'), change.value);
    return undefined;
  }
  if (isOverCorosync) return "this cluster uses Corosync's links: change them in corosync.conf";
  const at = links.findIndex(({ id }) => id === change.link);
  // Make the link ids explicit, because list positions no longer match once there are gaps.
  for (const [index, { id }] of links.entries()) document.setIn(['links', index, 'id'], id);
  if (change.type === 'removeLink') {
    if (at >= 0 && links.length === 1) return `link ${change.link} is the only link`;
    if (at >= 0) document.deleteIn(['links', at]);
    return undefined;
  }
  const strange = Object.keys(change.options).find((name) => !linkOptions.has(name));
  if (strange !== undefined) return `unknown link option ${strange}; valid options are ${[...linkOptions].join(', ')}`;
  const known = links[at];
  if (known === undefined && !change.isNew) return `link ${change.link} does not exist`;
  const address = change.addresses[node];
  if (known !== undefined && change.isNew && known.address !== address) return `link ${change.link} already exists`;
  const before = (known === undefined ? {} : (document.toJS() as { links: Record<string, unknown>[] }).links[at]) ?? {};
  const { interface: device, ...kept } = before;
  const place = address === undefined ? (device === undefined ? {} : { interface: device }) : { address };
  const link = { ...kept, id: change.link, ...place, ...change.options };
  // A file without a complete node list learns of the other nodes here, because peers are matched to it by position.
  const all = [...new Set([...nodes, ...(change.isNew ? Object.keys(change.addresses) : [])])];
  if (all.length > nodes.length) document.set('nodes', document.createNode(all, { flow: true }));
  const others = all.filter((other) => other !== node);
  const peers = others.map((other, index) => change.addresses[other] ?? known?.peers[index] ?? '');
  const whole = 'multicast' in link ? link : { ...link, peers };
  document.setIn(['links', at < 0 ? links.length : at], document.createNode(whole));
  return undefined;
}

export class NodeFile {
  readonly #path: string;
  #before: string | undefined;

  constructor(path: string) {
    this.#path = path;
  }

  async read(): Promise<Result<DaemonConfiguration, string>> {
    const read = readConfiguration(await readFile(this.#path, 'utf8'), this.#path);
    return read.ok ? read : fail(read.error.join('; '));
  }

  async check(change: NetworkChange): Promise<Result<DaemonConfiguration, string>> {
    const result = changed(await readFile(this.#path, 'utf8'), this.#path, change);
    return result.ok ? ok(result.value.configuration) : result;
  }

  /** @throws if the file cannot be written, in which case it is unchanged. */
  async apply(change: NetworkChange): Promise<Result<DaemonConfiguration, string>> {
    this.#before = undefined; // if this change fails, undoing it must not revert the previous one
    const before = await readFile(this.#path, 'utf8');
    const result = changed(before, this.#path, change);
    if (!result.ok) return result;
    await this.#write(result.value.text);
    this.#before = before;
    return ok(result.value.configuration);
  }

  /**
   * Sets fields of a section. Undefined deletes a field, and the section once it is empty. An earlier change can still
   * be undone.
   */
  async setFields(section: string, fields: Readonly<Record<string, unknown>>): Promise<void> {
    await this.#write(withFields(await readFile(this.#path, 'utf8'), section, fields));
    if (this.#before !== undefined) this.#before = withFields(this.#before, section, fields);
  }

  /** Restores the file as it was before the last change. */
  async undo(): Promise<Result<DaemonConfiguration, string>> {
    if (this.#before === undefined) return fail('there is no change to undo');
    await this.#write(this.#before);
    const read = readConfiguration(this.#before, this.#path);
    this.#before = undefined;
    return read.ok ? read : fail(read.error.join('; '));
  }

  #write(text: string): Promise<void> {
    return replaceFile(this.#path, text, 0o644);
  }
}
