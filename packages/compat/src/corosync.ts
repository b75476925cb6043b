/**
 * `corosync-cfgtool`, `corosync-quorumtool`, `corosync-cmapctl`: links, votes and members in Corosync's layout, which monitoring
 * takes apart by patterns. They only look; what changes links and votes is `systole net` and `systole quorum`.
 */
import type { Membership } from '@systole/status/membership';
import { type Call, defineProgram } from './call/program.ts';
import {
  type AgentCall,
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  success,
} from './call/command-context.ts';
import { calendarDate } from './call/dates.ts';
import { nodelistIndex, numericId } from './call/numeric-id.ts';

/** The release of Corosync whose programs these are like. */
const likeVersion = '3.1.7';

const unavailable = failure(exitCodes.error, 'members and links are not known yet');

const byId = (context: CommandContext, names: readonly string[]): readonly (readonly [id: number, name: string])[] =>
  names.map((name) => [Number(numericId(context, name)), name] as const).toSorted(([a], [b]) => a - b);

/** Where a node is on a link; undefined: nobody has written it down, and it was never heard. */
const addressOn = (
  { address, peers }: Membership['links'][number],
  name: string,
  { self }: CommandContext,
): string | undefined => (name === self ? address : peers.find(({ node }) => node === name)?.address);

const configurationOptions = {
  status: ['flag', '-s'],
  nodes: ['flag', '-n'],
  isBrief: ['flag', '-b'],
  link: ['value', '-i'],
  address: ['value', '-a'],
  change: ['flag', '-R', '-L', '-H', '--force'],
  kill: ['value', '-k'],
} as const;

function runCfgtool(call: Call<keyof typeof configurationOptions>, context: CommandContext): CommandOutput {
  const { args } = call;
  const membership = context.membership?.();
  if (membership === undefined) return unavailable;
  const self = Number(numericId(context, context.self));
  const head = `Local node ID ${self}, transport knet`;
  const wanted = args.value('link');
  const links = membership.links.filter(
    ({ id, address }) => wanted === undefined || [String(id), address].includes(wanted),
  );

  const asked = args.value('address');
  if (asked !== undefined) {
    const name = byId(context, allNames(context)).find(([id]) => String(id) === asked)?.[1];
    const known = name === undefined ? [] : membership.links.flatMap((link) => addressOn(link, name, context) ?? []);
    return known.length === 0
      ? failure(exitCodes.error, `no address is known of a node ${asked}`)
      : success(known.join(' '));
  }
  if (args.has('status')) {
    const told = links.flatMap(({ id, address = '', peers }) => {
      const states = byId(context, [context.self, ...peers.map(({ node }) => node)]).map(([number, name]) => {
        if (name === context.self) return [number, 'localhost', 'n'] as const;
        const isUp = peers.find(({ node }) => node === name)?.isUp === true;
        return isUp ? ([number, 'connected', '3'] as const) : ([number, 'disconnected', '1'] as const);
      });
      return [
        `LINK ID ${id} udp`,
        `\taddr\t= ${address}`,
        ...(args.has('isBrief')
          ? [`\tstatus\t= ${states.map(([, , mark]) => mark).join('')}`]
          : ['\tstatus:', ...states.map(([number, state]) => `\t\tnodeid: ${String(number).padStart(10)}:\t${state}`)]),
      ];
    });
    return success(head, ...told);
  }
  if (args.has('nodes')) {
    const members = new Set(membership.members.map(({ node }) => node));
    return success(
      head,
      ...byId(context, allNames(context)).flatMap(([id, name]) => {
        if (name === context.self || !members.has(name)) return [];
        const lines = links.flatMap(({ id: link, address = '', mtu, peers }) => {
          const peer = peers.find(({ node }) => node === name);
          const state = peer?.isUp === true ? 'enabled connected' : 'enabled';
          return [`   LINK: ${link} udp (${address}->${peer?.address ?? name}) ${state} mtu: ${mtu}`];
        });
        return [`nodeid: ${id} reachable`, ...lines, ''];
      }),
    );
  }
  if (args.has('change') || args.has('kill')) {
    return failure(
      exitCodes.error,
      'corosync-cfgtool: only -s, -n, -b, -i and -a here; nothing was done. Links: systole net; a node: systole node',
    );
  }
  return failure(exitCodes.error, 'what is to be shown? use -s, -n or -a NODEID');
}

const allNames = (context: CommandContext): readonly string[] => context.status().nodes.map(({ name }) => name);

const quorumOptions = {
  status: ['flag', '-s'],
  list: ['flag', '-l'],
  isParsable: ['flag', '-p'],
  hasAllNames: ['flag', '-a'],
  isHexadecimal: ['flag', '-H'],
  hasAddresses: ['flag', '-i'],
  order: ['value', '-o'],
  version: ['flag', '-V'],
  watch: ['flag', '-m'],
  change: ['value', '-v', '-e', '-n'],
  device: ['flag', '-f'],
} as const;

const underlined = (title: string): readonly string[] => [title, '-'.repeat(title.length)];
const field = (name: string, value: string | number): string => `${`${name}:`.padEnd(17)} ${value}`;

function runQuorumtool(call: Call<keyof typeof quorumOptions>, context: CommandContext): CommandOutput {
  const { args } = call;
  if (args.has('version')) return success(`corosync-quorumtool version: ${likeVersion}`);
  if (args.has('change') || args.has('device') || args.has('watch')) {
    return failure(
      exitCodes.error,
      "corosync-quorumtool: it only shows, once; nothing was done. Votes and the device are in the nodes' files: systole quorum",
    );
  }
  const membership = context.membership?.();
  if (membership === undefined) return unavailable;
  const { view, first, members, votes, device } = membership;
  const written = (id: number): string =>
    args.has('isHexadecimal') ? `0x${id.toString(16).padStart(8, '0')}` : String(id);
  const addressOf = (name: string): string => {
    const [link] = membership.links;
    return (link && addressOn(link, name, context)) ?? name;
  };
  const hasColumn = args.has('isParsable') || device !== undefined;
  const column = device === undefined ? 'NR' : device.hasVoted ? 'A,V,NMW' : 'A,NV,NMW';
  const votesOf = new Map(members.map(({ node, votes: count }) => [node, count]));
  const rows = [
    ...byId(context, [...votesOf.keys()]).map(([id, name]) => {
      const shown = args.has('hasAddresses') ? addressOf(name) : name;
      const middle = hasColumn ? ` ${column.padStart(10)}` : '';
      const local = name === context.self ? ' (local)' : '';
      return `${written(id).padStart(10)} ${String(votesOf.get(name)).padStart(10)}${middle} ${shown}${local}`;
    }),
    ...(device === undefined
      ? []
      : [`${written(0).padStart(10)} ${String(device.hasVoted ? device.votes : 0).padStart(10)}            Qdevice`]),
  ];
  const table = [
    ...underlined('Membership information'),
    `    Nodeid      Votes ${hasColumn ? '   Qdevice ' : ''}Name`,
    ...rows,
  ];
  const code = context.isQuorate ? exitCodes.ok : quorumLost;
  if (args.has('list')) return { ...success('', ...table), code };
  const flags = [
    ...(membership.isTwoNode ? ['2Node'] : []),
    ...(context.isQuorate ? ['Quorate'] : []),
    ...(membership.waitsForAll ? ['WaitForAll'] : []),
    ...(membership.isLastManStanding ? ['LastManStanding'] : []),
    ...(membership.hasTieBreaker ? ['AutoTieBreaker'] : []),
    ...(device === undefined ? [] : ['Qdevice']),
  ];
  const lines = [
    ...underlined('Quorum information'),
    field('Date', calendarDate(Math.floor(context.wall / 1000), context.timeZone)),
    field('Quorum provider', 'corosync_votequorum'),
    field('Nodes', members.length),
    field('Node ID', written(Number(numericId(context, context.self)))),
    field('Ring ID', `${Number(numericId(context, first)).toString(16)}.${view.toString(16)}`),
    field('Quorate', context.isQuorate ? 'Yes' : 'No'),
    '',
    ...underlined('Votequorum information'),
    field('Expected votes', votes.total),
    field('Highest expected', votes.total),
    field('Total votes', votes.present),
    field('Quorum', `${votes.needed} ${context.isQuorate ? ' ' : 'Activity blocked'}`),
    field('Flags', flags.map((flag) => `${flag} `).join('')),
    '',
    ...table,
  ];
  return { ...success(...lines), code };
}

/** Of a partition without quorum. */
const quorumLost = 2;

/** `corosync-cmapctl KEY`: the keys of names, numbers, addresses and members; `fence_scsi` asks for some. */
export function cmapctl(call: AgentCall, context: CommandContext): CommandOutput {
  const { cluster } = context.status();
  const membership = context.membership?.();
  const nodes = byId(context, allNames(context));
  const addressesOf = (name: string): readonly (readonly [link: number, address: string])[] =>
    (membership?.links ?? []).flatMap((link) => {
      const found = addressOn(link, name, context);
      return found === undefined ? [] : [[link.id, found] as const];
    });
  const members = new Set(membership?.members.map(({ node }) => node));
  const rows = [
    ...nodes.flatMap(([id, name]) => {
      const key = `nodelist.node.${nodelistIndex(context, name)}`;
      return [
        `${key}.name (str) = ${name}`,
        `${key}.nodeid (u32) = ${id}`,
        ...addressesOf(name).map(([link, address]) => `${key}.ring${link}_addr (str) = ${address}`),
      ];
    }),
    ...nodes.flatMap(([id, name]) => {
      const addresses = addressesOf(name).map(([link, address]) => `r(${link}) ip(${address})`);
      return [
        ...(addresses.length === 0 ? [] : [`runtime.members.${id}.ip (str) = ${addresses.join(' ')} `]),
        `runtime.members.${id}.status (str) = ${members.has(name) ? 'joined' : 'left'}`,
      ];
    }),
    `totem.cluster_name (str) = ${cluster}`,
  ];
  const wanted = call.argv.find((word) => !word.startsWith('-')) ?? '';
  const found = rows.filter((row) => row.startsWith(wanted));
  return found.length === 0 ? failure(exitCodes.error, `there is nothing under ${wanted}`) : success(...found);
}

export const cfgtool = defineProgram({
  options: configurationOptions,
  isPacemaker: false,
  usageCode: exitCodes.error,
  run: runCfgtool,
});

export const quorumtool = defineProgram({
  options: quorumOptions,
  isPacemaker: false,
  usageCode: exitCodes.error,
  ignored: {
    status: 'the status is the default output',
    hasAllNames: 'a node has one name',
    order: 'rows are always sorted by node id',
  },
  run: runQuorumtool,
});
