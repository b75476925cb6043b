/** Writes the configuration file and the key of a new node. */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { join as joinPath, resolve } from 'node:path';
import { type FileSettings, joiningNote, withSharedSettings } from '@systole/api';
import { formatDuration, SystoleError, withErrorContext } from '@systole/kernel';
import type { initOptions } from '../../options/cluster.ts';
import type { OptionValues } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { checkNodeFile } from './check-node-file.ts';
import { addressOfInterface, shortHostName, type Token } from './join-token.ts';
import { writeKey } from './key-file.ts';
import { networkPreflight } from './preflight.ts';

export const DIRECTORY = '/etc/systole';

/** The options of `cluster init`, which include those of `cluster join` that describe the node. */
export type NodeValues = OptionValues<typeof initOptions>;

export const watchdogDeviceOf = (values: NodeValues): string => values['watchdog-device'] ?? '/dev/watchdog';

/** Checks what does not depend on the cluster's settings. */
export function checkMachine(values: NodeValues): void {
  const file = joinPath(values.dir ?? DIRECTORY, 'systole.yaml');
  if (existsSync(file))
    throw new SystoleError('refused', `${file} already exists: this machine is already a cluster node`);
  const addresses = values.address?.split(',') ?? [];
  const local = Object.values(networkInterfaces()).flatMap((list) => (list ?? []).map((each) => each.address));
  const foreign = addresses.find((one) => !local.includes(one));
  if (foreign !== undefined) {
    throw new SystoleError(
      'invalid',
      `${foreign} is not an address of this machine; local addresses: ${local.join(', ')}`,
    );
  }
}

/**
 * Validates the options, and writes the configuration file and key. @returns the file's
 * path, or undefined for a dry run, whose result has then been printed.
 */
export async function writeNodeFiles(context: Context, token: Token, values: NodeValues): Promise<string | undefined> {
  const directory = values.dir ?? DIRECTORY;
  const file = joinPath(directory, 'systole.yaml');
  const addresses = values.address?.split(',') ?? [];
  const [address] = addresses;
  if (addresses.length > 1 && token.shared === undefined)
    throw new UsageError('expected one address; add further links later with systole net link add');
  const { isOverCorosync = false } = token;
  const strange =
    isOverCorosync && (['address', 'interface', 'multicast', 'peers', 'port'] as const).find((name) => name in values);
  if (typeof strange === 'string')
    throw new UsageError(`--${strange} cannot be used with Corosync, which takes its addresses from corosync.conf`);
  checkMachine(values);
  const node = values.node ?? shortHostName();
  const nodes = token.nodes ?? [];
  if (nodes.length > 0 && !nodes.includes(node)) {
    context.remark(
      `${node} is not in the token's node list (${nodes.join(', ')}); unless you have added it since, run this on an existing node: systole cluster add ${node}`,
    );
  }
  // Names such as 2024 or true must be quoted, or YAML does not read them as text.
  const { isScalar, parseDocument, stringify, visit } = await import('yaml');
  const scalar = (value: string): string => stringify(value, { lineWidth: 0 }).trimEnd();
  const list = (items: readonly string[]): string =>
    stringify(items, { collectionStyle: 'flow', flowCollectionPadding: false, lineWidth: 0 }).trimEnd();
  const place = address === undefined ? `interface: ${scalar(values.interface ?? '')}` : `address: ${scalar(address)}`;
  const others =
    token.multicast === undefined
      ? `peers: ${list((token.peers ?? []).filter((peer) => peer !== address))}`
      : `multicast: ${scalar(token.multicast)}`;
  const network = isOverCorosync
    ? 'messaging: corosync'
    : `links:\n  - ${place}\n    ${others}\n    port: ${token.port}`;
  const grace =
    token.graceMs === undefined
      ? ''
      : `# Copied to the cluster property fencing-grace when the cluster first forms, and not used afterwards.\ninitial_fencing_grace: ${formatDuration(token.graceMs)}\n`;
  const healing =
    token.isSelfHealing === true
      ? '# Sets the resource default self-healing when the cluster first forms, and is not used afterwards.\ninitial_self_healing: true\n'
      : '';
  const watchdog =
    token.watchdogS === undefined
      ? ''
      : `# Resets this machine if it hangs, or loses quorum and cannot stop its services.\nwatchdog: ${scalar(watchdogDeviceOf(values))}\nwatchdog_module: softdog\nwatchdog_timeout: ${token.watchdogS}s\n`;
  if (watchdog === '' && values['watchdog-device'] !== undefined)
    throw new UsageError('--watchdog-device requires a cluster that was created with --watchdog');
  let text = `# Systole node configuration. docs/reference/configuration.md explains every field.
cluster: ${scalar(token.cluster)}
${token.wireName === undefined ? '' : `wire_name: ${scalar(token.wireName)}\n`}node: ${scalar(node)}
${nodes.length === 0 ? '' : `nodes: ${list(nodes)}\n`}key: ${scalar(resolve(directory, 'key'))}
${network}
${grace}${healing}${watchdog}${token.isTwoNode === true ? 'quorum:\n  two_node: true\n' : ''}`;
  if (token.shared !== undefined) {
    const document = parseDocument(text);
    const { links } = token.shared;
    if (links.length > 0 && addresses.length > links.length)
      throw new UsageError(`expected one address per link (${links.length}), found ${addresses.length}`);
    const ends =
      address === undefined ? [{ interface: values.interface ?? '' }] : addresses.map((one) => ({ address: one }));
    const own = links
      .slice(0, ends.length)
      .map(({ id, options }, index) => ({ ...ends[index], ...options, ...(id === index ? {} : { id }) }));
    const draft = { ...(document.toJS() as FileSettings), links: isOverCorosync ? undefined : own };
    const shared = { ...token.shared, links: links.slice(0, ends.length) };
    const settings = withSharedSettings(draft, node, shared);
    for (const name of ['nodes', 'links', 'link_mode', 'timing', 'quorum'] as const)
      if (settings[name] !== undefined) document.set(name, document.createNode(settings[name]));
    visit(document, { Seq: (_key, items) => void (items.flow = items.items.every(isScalar)) });
    if (links.length > ends.length)
      context.remark(
        `warning: no address was given for ${links.length - ends.length} of the cluster's links; --address takes one address per link, separated by commas`,
      );
    text = document.toString({ flowCollectionPadding: false, lineWidth: 0 });
  }
  if (context.options.isDryRun) {
    const facts = { cluster: token.cluster, configuration: file, isDryRun: true };
    context.answer(facts, `would write ${joinPath(directory, 'key')} and ${file}:\n\n${text}`);
    return undefined;
  }
  withErrorContext('permission', `cannot create ${directory}`, () =>
    mkdirSync(directory, { recursive: true, mode: 0o755 }),
  );
  checkNodeFile(context, file, text);
  writeKey(joinPath(directory, 'key'), token.key);
  // Remove the membership marker of any previous node on this machine: this node is new.
  rmSync(`${file}.member`, { force: true });
  if (token.isEstablished === true) writeFileSync(`${file}.member`, joiningNote, { mode: 0o644 });
  writeFileSync(file, text, { mode: 0o644, flag: 'wx' });
  return file;
}

/** Warnings about the network. They must be collected before the daemon has bound its port. */
export function networkNotes(token: Token, values: NodeValues, isJoining: boolean): Promise<readonly string[]> {
  if (token.isOverCorosync === true) return Promise.resolve([]);
  const { port, multicast, nodes = [] } = token;
  const address = values.address?.split(',')[0] ?? addressOfInterface(values.interface);
  return networkPreflight({ node: values.node ?? shortHostName(), nodes, address, port, multicast, isJoining });
}
