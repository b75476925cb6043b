/** `systole remote`: prints keys for remote nodes, adds them and checks that the members can reach them. */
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
import { parseDefinition } from '@systole/language/grammar/parse';
import { readText } from '@systole/language/text/words';
import { rowsNamed } from '@systole/diagnostics/findings/names';
import { table } from '../render/table.ts';
import { changeConfiguration } from '../shell/change.ts';
import type { Context } from '../shell/context.ts';
import { exitStatus, UsageError } from '../shell/failure.ts';

interface Address extends RemoteAddress {
  readonly node: string;
  /**
   * For a guest node, the resource that it runs in. The guest is reachable only from the node that hosts that resource.
   */
  readonly machine?: string;
}

export async function remoteKey(context: Context, [node = '']: readonly string[]): Promise<void> {
  const key = await context.client.getRemoteKey({ node });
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

/** Parses `HOST`, `HOST:PORT`, `[IPV6]:PORT` or a bare IPv6 address. */
function readAddress(node: string, text: string): Address {
  const match =
    /^\[(.+)\](?::(\d+))?$/.exec(text) ?? (text.split(':').length > 2 ? null : /^([^:]+)(?::(\d+))?$/.exec(text));
  const port = Number(match?.[2] ?? remotePort);
  if (port < 1 || port > 65_535) throw new UsageError(`invalid port ${port}`, '  usage: HOST[:PORT]');
  return { node, server: match?.[1] ?? text, port };
}

interface Row extends Pick<Address, 'node'> {
  readonly member: string;
  readonly isReached: boolean;
  readonly text: string;
}

async function checkRemote(context: Context, { node, server, port }: Address): Promise<readonly Row[]> {
  const { parts, missing } = await context.client.queryMembers({ what: 'remote', node, server, port });
  return [
    ...parts.map((part) => ({
      node,
      member: part.node,
      isReached: part.remote !== undefined && part.remote.problem === undefined,
      text: words(part),
    })),
    ...missing.map((member) => ({
      node,
      member,
      isReached: false,
      text: 'no response',
    })),
  ].toSorted((a, b) => (a.member < b.member ? -1 : 1));
}

/** Checks a guest node from its host only. Returns a single failure row if the guest's resource is not running. */
async function checkGuest(context: Context, address: Address, machine: string): Promise<readonly Row[]> {
  const { resources } = await context.client.status();
  const hosts = new Set(rowsNamed(resources, machine).flatMap(({ nodes }) => nodes));
  if (hosts.size === 0)
    return [{ node: address.node, member: '-', isReached: false, text: `UNREACHABLE: ${machine} is not running` }];
  return (await checkRemote(context, address)).filter(({ member }) => hosts.has(member));
}

function words({ remote, problem = 'unknown' }: GatheredPart): string {
  if (remote === undefined) return problem;
  if (remote.problem !== undefined) return `UNREACHABLE: ${remote.problem}`;
  const { holder, heardMs = 0, durationMs } = remote;
  const lastContact = heardMs < 0 ? '' : `, last contact ${(heardMs / 1000).toFixed(1)} s ago`;
  const state = holder === undefined ? 'waiting for a first connection' : `controlled by ${holder}${lastContact}`;
  return `reached in ${durationMs} ms; ${state}`;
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
      `${node} is not a configured remote node; to check it before adding it: systole remote check ${node} ADDRESS`,
    );
  const rows = (
    await Promise.all(
      wanted.map((one) =>
        one.machine === undefined ? checkRemote(context, one) : checkGuest(context, one, one.machine),
      ),
    )
  ).flat();
  context.answer(rows, () =>
    rows.length === 0
      ? 'no remote nodes are configured; to add one: systole remote add NODE ADDRESS'
      : table(rows.map((row) => [row.node, `from ${row.member}`, row.text])),
  );
  return rows.some(({ isReached }) => !isReached) ? exitStatus.failed : exitStatus.done;
}

export async function addRemote(context: Context, [node = '', given = '']: readonly string[]): Promise<void> {
  const address = readAddress(node, given);
  const rows = await checkRemote(context, address);
  for (const { member, text: detail, isReached } of rows) if (!isReached) context.remark(`from ${member}: ${detail}`);
  if (!rows.some(({ isReached }) => isReached) && !context.options.isForced) {
    const { cluster } = await context.client.getRemoteKey({ node });
    throw new SystoleError(
      'refused',
      `no member can reach ${node}. On ${node}: install systole, create /etc/systole/remote.yaml with "cluster: ${cluster}" and "node: ${node}", ` +
        `save the output of "systole remote key ${node}" as /etc/systole/remote-key (mode 0600), and start systole-remote. Use --force to add the node anyway`,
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
