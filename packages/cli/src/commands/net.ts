/** `systole net`: shows members and links, and changes the network settings of all nodes without downtime. */
import { copyFileSync } from 'node:fs';
import { volumesOf } from '@systole/cib';
import { SystoleError, withErrorContext } from '@systole/kernel';
import { addressMoves, addressOn, movedVolumes, moveVolumeAddresses } from '@systole/procedures/volume-addresses';
import { table } from '../render/table.ts';
import { changeConfiguration } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';
import { UsageError } from '../shell/failure.ts';
import { clusterSettings } from '../shell/procedure.ts';
import { changeOnAllNodes } from './cluster/cluster-settings.ts';

export async function showNetwork(context: Context): Promise<void> {
  const facts = await context.client.getMessaging();
  const { renderNetwork } = await import('../render/network.ts');
  context.answer(facts, () => renderNetwork(facts));
}

const noLink = (link: string | number, ids: readonly number[]): SystoleError =>
  new SystoleError('notFound', `link ${link} does not exist; configured links: ${ids.join(', ')}`);

export async function showLinks(context: Context, args: readonly string[]): Promise<void> {
  const facts = await context.client.getMessaging();
  const { linksOf, renderLinks } = await import('../render/network.ts');
  const all = linksOf(facts);
  const [wanted] = args;
  const shown = wanted === undefined ? all : all.filter(({ link }) => String(link) === wanted);
  const ids = all.map(({ link }) => link);
  if (wanted !== undefined && shown.length === 0) throw noLink(wanted, ids);
  context.answer(shown, () => renderLinks(shown));
}

/**
 * Makes the local daemon write its recent messaging activity to a file, and copies the file if a destination is given.
 */
export async function record(context: Context, args: readonly string[]): Promise<void> {
  const { path: written } = await context.client.recordMessaging();
  const [file = written] = args;
  if (file !== written) withErrorContext('failed', `cannot copy ${written}`, () => copyFileSync(written, file));
  context.answer({ file }, `saved to ${file}; inspect it with: systoled --replay ${file}`);
}

// --- changes ---------------------------------------------------------------------------------------------------

const linkOptions: ReadonlySet<string> = new Set(['multicast', 'port', 'ttl', 'priority', 'mtu', 'mode', 'loopback']);
const LINKS_MAX = 8;

export async function addLink(context: Context, args: readonly string[]): Promise<void> {
  const { addresses, options } = readPairs(args);
  const { links } = await context.client.getNetwork();
  const used = new Set(links.map(({ id }) => id));
  const link = Array.from({ length: LINKS_MAX }, (_, id) => id).find((id) => !used.has(id));
  if (link === undefined) throw new SystoleError('refused', `cannot add a link: the maximum is ${LINKS_MAX}`);
  const change = { type: 'setLink', link, isNew: true, addresses, options } as const;
  if (!(await changeOnAllNodes(context, change, `add link ${link}`))) return;
  context.answer({ link }, `link ${link} is up on all members and saved in their configuration files`);
}

export async function updateLink(context: Context, [word = '', ...args]: readonly string[]): Promise<void> {
  const link = readLink(word);
  const { addresses, options } = readPairs(args);
  const change = { type: 'setLink', link, isNew: false, addresses, options } as const;
  const moves = await volumeMoves(context, link, addresses);
  if (!(await changeOnAllNodes(context, change, `update link ${link}`))) return;
  if (moves.length > 0)
    await changeConfiguration(context, `net link update ${link}`, (draft) => moveVolumeAddresses(draft, moves));
  context.answer({ link }, `link ${link} was updated and is up on all members`);
}

/** The address changes that replicated volumes must follow. */
async function volumeMoves(context: Context, link: number, addresses: Readonly<Record<string, string>>) {
  const { configuration } = await context.client.cib();
  if (volumesOf(configuration).length === 0) return [];
  const settings = await clusterSettings(context);
  const moves = Object.entries(addresses).flatMap(([node, to]) =>
    addressMoves(node, addressOn(settings, node, link), to),
  );
  const volumes = movedVolumes(configuration, moves);
  for (const { name } of volumes) context.remark(`note: the replication of ${name} moves to the new addresses too`);
  return volumes.length === 0 ? [] : moves;
}

export async function removeLink(context: Context, [word = '']: readonly string[]): Promise<void> {
  const link = readLink(word);
  const { links, members } = await context.client.getNetwork();
  const ids = links.map(({ id }) => id);
  if (!ids.includes(link)) throw noLink(link, ids);
  const isOnlyOnLink = (address: string): boolean =>
    members.some(({ addresses }) => ids.every((id) => (addresses[id] === address) === (id === link)));
  for (const { name, primitive, copies } of volumesOf((await context.client.cib()).configuration))
    if (copies.some(({ address }) => isOnlyOnLink(address)))
      context.remark(
        `warning: ${name} still replicates over the addresses of link ${link}. Keep them, or change the parameter copies: systole configure edit ${primitive}`,
      );
  if (!(await changeOnAllNodes(context, { type: 'removeLink', link }, `remove link ${link}`))) return;
  context.answer({ link }, `link ${link} was removed from all nodes`);
}

export async function getValue(context: Context, [name]: readonly string[]): Promise<void> {
  const { linkMode, timing } = await context.client.getNetwork();
  const values: Readonly<Record<string, string | number>> = {
    link_mode: linkMode,
    'timing.heartbeat': timing.heartbeatMs,
    'timing.suspect': timing.suspectMs,
    'timing.suspect_max': timing.suspectMaxMs,
  };
  if (name === undefined)
    return context.answer(values, () => table(Object.entries(values).map(([key, value]) => [key, String(value)])));
  const value = values[name];
  if (value === undefined)
    throw new SystoleError('notFound', `unknown setting "${name}"; expected one of ${Object.keys(values).join(', ')}`);
  context.answer({ [name]: value }, String(value));
}

export async function setValue(context: Context, [name = '', value = '']: readonly string[]): Promise<void> {
  const change = { type: 'setValue', name, value: typed(value) } as const;
  if (!(await changeOnAllNodes(context, change, `set ${name} to ${value}`))) return;
  context.answer({ [name]: value }, `${name} is now ${value} on all nodes`);
}

function readLink(word: string): number {
  const link = Number(word);
  if (!/^\d$/.test(word) || link >= LINKS_MAX)
    throw new UsageError(`invalid link "${word}": links are numbered from 0`);
  return link;
}

function readPairs(args: readonly string[]): {
  readonly addresses: Readonly<Record<string, string>>;
  readonly options: Readonly<Record<string, string | number | boolean>>;
} {
  const addresses: Record<string, string> = {};
  const options: Record<string, string | number | boolean> = {};
  for (const arg of args) {
    if (arg === 'options') continue; // crmsh syntax
    const at = arg.indexOf('=');
    if (at <= 0) throw new UsageError(`expected NODE=ADDRESS or OPTION=VALUE, found "${arg}"`);
    const [name, value] = [arg.slice(0, at), arg.slice(at + 1)];
    if (linkOptions.has(name)) options[name] = typed(value);
    else addresses[name] = value;
  }
  return { addresses, options };
}

/** Converts digits to a number, so that the value is not written to the configuration files as a string. */
function typed(value: string): string | number {
  return /^\d+$/.test(value) ? Number(value) : value;
}
