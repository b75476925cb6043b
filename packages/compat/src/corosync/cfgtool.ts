/** `corosync-cfgtool`: the state of the links, in Corosync's layout. Monitoring parses it with patterns. */
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { numericId } from '../call/numeric-id.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { addressOn, memberNames, membershipUnknown, sortedById } from './nodes.ts';

const options = {
  status: ['flag', '-s'],
  nodes: ['flag', '-n'],
  isBrief: ['flag', '-b'],
  link: ['value', '-i'],
  address: ['value', '-a'],
  change: ['flag', '-R', '-L', '-H', '--force'],
  kill: ['value', '-k'],
} as const;

function run(call: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const { args } = call;
  const membership = context.membership?.();
  if (membership === undefined) return membershipUnknown;
  const self = Number(numericId(context, context.self));
  const head = `Local node ID ${self}, transport knet`;
  const wanted = args.value('link');
  const links = membership.links.filter(
    ({ id, address }) => wanted === undefined || [String(id), address].includes(wanted),
  );

  const asked = args.value('address');
  if (asked !== undefined) {
    const name = sortedById(context, memberNames(context)).find(([id]) => String(id) === asked)?.[1];
    const known = name === undefined ? [] : membership.links.flatMap((link) => addressOn(link, name, context) ?? []);
    return known.length === 0
      ? failure(exitCodes.error, `no address is known for node ${asked}`)
      : success(known.join(' '));
  }
  if (args.has('status')) {
    const lines = links.flatMap(({ id, address = '', peers }) => {
      const states = sortedById(context, [context.self, ...peers.map(({ node }) => node)]).map(([number, name]) => {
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
    return success(head, ...lines);
  }
  if (args.has('nodes')) {
    const members = new Set(membership.members.map(({ node }) => node));
    return success(
      head,
      ...sortedById(context, memberNames(context)).flatMap(([id, name]) => {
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
      '-R, -L, -H and -k are not supported; nothing was changed. See "systole help net" and "systole help node"',
    );
  }
  return failure(exitCodes.error, 'no command given; use -s, -n or -a NODEID');
}

export const cfgtool = defineProgram({ options, isPacemaker: false, usageCode: exitCodes.error, run });
