/** `corosync-quorumtool`: votes and members, in Corosync's layout. `pcs` and monitoring parse it with patterns. */
import { byCodeUnit } from '@systole/kernel';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { calendarDate } from '../call/dates.ts';
import { numericId } from '../call/numeric-id.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { addressOn, membershipUnknown, sortedById } from './nodes.ts';

/** The Corosync release whose output is imitated. */
const likeVersion = '3.1.7';

/** The exit status in a partition without quorum. */
const quorumLost = 2;

const options = {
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

function run(call: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const { args } = call;
  if (args.has('version')) return success(`corosync-quorumtool version: ${likeVersion}`);
  if (args.has('change') || args.has('device') || args.has('watch')) {
    return failure(
      exitCodes.error,
      '-m, -v, -e, -n and -f are not supported; nothing was changed. Set votes and the quorum device in systole.yaml, and see "systole help quorum"',
    );
  }
  const membership = context.membership?.();
  if (membership === undefined) return membershipUnknown;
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
  const order = args.value('order') ?? 'i';
  if (!['a', 'i', 'n'].includes(order)) return failure(exitCodes.error, '-o must be a (address), i (id) or n (name)');
  const sortKey = (name: string): string => (order === 'a' ? addressOf(name) : order === 'n' ? name : '');
  const sorted = sortedById(context, [...votesOf.keys()]).toSorted(([, a], [, b]) =>
    byCodeUnit(sortKey(a), sortKey(b)),
  );
  const rows = [
    ...sorted.map(([id, name]) => {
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

export const quorumtool = defineProgram({
  options,
  isPacemaker: false,
  usageCode: exitCodes.error,
  ignored: { status: 'the status is the default output', hasAllNames: 'a node has one name' },
  run,
});
