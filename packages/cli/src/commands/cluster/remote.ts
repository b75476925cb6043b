/** `systole remote`: keys of remote nodes, and whether the members reach them. */
import type { GatheredPart } from '@systole/api';
import {
  allPrimitives,
  type Configuration,
  guestAddress,
  isRemoteAgent,
  nodesOutside,
  type RemoteAddress,
  remoteAddress,
  remotePort,
  replicaAddress,
  writtenParameters,
} from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { parseDefinition } from '@systole/language/parse';
import { readText } from '@systole/language/words';
import { rowsNamed } from '@systole/diagnostics/troubles/names';
import { table } from '../../render/table.ts';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';

interface Address extends RemoteAddress {
  readonly node: string;
  /** Of a guest node: the resource that it runs in. Only that one's host is a way to it. */
  readonly machine?: string;
}

export async function remoteKey(context: Context, [node = '']: readonly string[]): Promise<void> {
  const key = await context.client.remoteKey(node);
  context.answer(key, () => key.lines.join('\n'));
}

function configured(configuration: Configuration): readonly Address[] {
  const outside = nodesOutside(configuration);
  const replicas = outside.flatMap(({ kind, name, resource }) =>
    kind === 'bundle' ? [{ node: name, machine: resource, ...replicaAddress }] : [],
  );
  const guests = new Map(outside.flatMap(({ kind, name, resource }) => (kind === 'guest' ? [[resource, name]] : [])));
  const machines = allPrimitives(configuration.resources).flatMap((primitive): readonly Address[] => {
    const { id, agent } = primitive;
    const guest = guests.get(id);
    if (guest !== undefined) return [{ node: guest, machine: id, ...guestAddress(guest, primitive) }];
    if (agent === undefined || !isRemoteAgent(agent)) return [];
    return [{ node: id, ...remoteAddress(id, writtenParameters(primitive)) }];
  });
  return [...machines, ...replicas];
}

/** `HOST`, `HOST:PORT`, `[IPV6]:PORT` or an IPv6 address. */
function readAddress(node: string, text: string): Address {
  const match =
    /^\[(.+)\](?::(\d+))?$/.exec(text) ?? (text.split(':').length > 2 ? null : /^([^:]+)(?::(\d+))?$/.exec(text));
  const port = Number(match?.[2] ?? remotePort);
  if (port < 1 || port > 65_535) throw new UsageError(`there is no port ${port}`, '  usage: HOST[:PORT]');
  return { node, server: match?.[1] ?? text, port };
}

interface Row extends Pick<Address, 'node'> {
  readonly member: string;
  readonly isReached: boolean;
  readonly text: string;
}

async function look(context: Context, { node, server, port }: Address): Promise<readonly Row[]> {
  const { parts, missing } = await context.client.checkRemote(node, server, port);
  return [
    ...parts.map((part) => ({
      node,
      member: part.node,
      isReached: part.remote !== undefined && part.remote.problem === undefined,
      text: words(part),
    })),
    ...missing.map((member) => ({ node, member, isReached: false, text: 'did not answer: an older release?' })),
  ].toSorted((a, b) => (a.member < b.member ? -1 : 1));
}

/** From its host; a row of its own says that it does not run. */
async function lookInside(context: Context, address: Address, machine: string): Promise<readonly Row[]> {
  const { resources } = await context.client.status();
  const hosts = new Set(rowsNamed(resources, machine).flatMap(({ nodes }) => nodes));
  if (hosts.size === 0)
    return [{ node: address.node, member: '-', isReached: false, text: `NOT REACHED: ${machine} does not run` }];
  return (await look(context, address)).filter(({ member }) => hosts.has(member));
}

function words({ remote, problem = 'cannot tell: an older release?' }: GatheredPart): string {
  if (remote === undefined) return problem;
  if (remote.problem !== undefined) return `NOT REACHED: ${remote.problem}`;
  const { holder, heardMs = 0, durationMs } = remote;
  const heard = heardMs < 0 ? '' : `, heard ${(heardMs / 1000).toFixed(1)} s ago`;
  const state = holder === undefined ? 'waits: nobody has connected to it yet' : `obeys ${holder}${heard}`;
  return `reached in ${durationMs} ms; it ${state}`;
}

export async function checkRemotes(context: Context, [node, address]: readonly string[]): Promise<number> {
  const known = configured((await context.client.cib()).configuration);
  const wanted =
    node === undefined
      ? known
      : address === undefined
        ? known.filter((one) => one.node === node)
        : [readAddress(node, address)];
  if (node !== undefined && wanted.length === 0)
    throw new SystoleError(
      'notFound',
      `${node} is no remote node of this cluster; to look before it is configured: systole remote check ${node} ADDRESS`,
    );
  const rows = (
    await Promise.all(
      wanted.map((one) => (one.machine === undefined ? look(context, one) : lookInside(context, one, one.machine))),
    )
  ).flat();
  context.answer(rows, () =>
    rows.length === 0
      ? 'there are no remote nodes; to add one: systole remote add NODE ADDRESS'
      : table(rows.map((row) => [row.node, `from ${row.member}`, row.text])),
  );
  return rows.some(({ isReached }) => !isReached) ? exitStatus.failed : exitStatus.done;
}

export async function addRemote(context: Context, [node = '', given = '']: readonly string[]): Promise<void> {
  const address = readAddress(node, given);
  const rows = await look(context, address);
  for (const { member, text: said, isReached } of rows) if (!isReached) context.remark(`from ${member}: ${said}`);
  if (!rows.some(({ isReached }) => isReached) && !context.options.isForced) {
    const { cluster } = await context.client.remoteKey(node);
    throw new SystoleError(
      'refused',
      `no member reaches ${node}. On ${node}: install systole, write /etc/systole/remote.yaml with "cluster: ${cluster}" and "node: ${node}", ` +
        `put what "systole remote key ${node}" prints into /etc/systole/remote-key (mode 0600), and start systole-remote. --force configures it all the same`,
    );
  }
  const { server, port } = address;
  const places = port === remotePort ? `server=${server}` : `server=${server} port=${port}`;
  const text = `primitive ${node} ocf:pacemaker:remote params ${places} op monitor interval=10s`;
  const items = readText(text).statements.flatMap((one) => parseDefinition(one, { mode: 'typed', nodes: () => [] }));
  const committed = await changeConfiguration(
    context,
    `remote add ${node} ${given}`,
    (draft) => {
      for (const item of items) draft.add(item);
    },
    [node],
  );
  if (committed !== undefined) context.answer({ ...address, version: committed.version }, '');
}
