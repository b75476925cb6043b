/** `corosync-cmapctl`: the keys for names, ids, addresses and members. `fence_scsi` derives reservation keys from them. */
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from '../call/command-context.ts';
import { nodelistIndex, numericId } from '../call/numeric-id.ts';
import { type Call, defineProgram } from '../call/program.ts';
import { addressOn, memberNames, sortedById } from './nodes.ts';

const options = {
  get: ['flag', '-g'],
  binary: ['flag', '-b'],
  map: ['value', '-m'],
  change: ['flag', '-s', '-d', '-D', '-C'],
  load: ['value', '-p'],
  track: ['flag', '-t'],
} as const;

function run({ args }: Call<keyof typeof options>, context: CommandContext): CommandOutput {
  const isGet = args.has('get');
  const [map = 'icmap', names] = [args.value('map'), args.operands()];
  if (args.inOrder(['change', 'load', 'track']).length > 0) {
    return failure(
      exitCodes.error,
      'keys can only be read; nothing was changed. See "systole help quorum" and "systole help net"',
    );
  }
  if (map !== 'icmap')
    return failure(exitCodes.error, 'only the map icmap exists; statistics are in "systole net link show"');
  const rows = allKeys(context);
  if (names.length === 0) return isGet ? failure(exitCodes.error, '-g requires a key') : success(...rows);
  const found = names.map((name) => rows.filter((row) => row.startsWith(isGet ? `${name} (` : name)));
  const errors = names.flatMap((name, index) =>
    found[index]?.length === 0 ? `Can't get key ${name}. Error CS_ERR_NOT_EXIST` : [],
  );
  return { code: errors.length === 0 ? exitCodes.ok : exitCodes.error, out: found.flat(), errors };
}

function allKeys(context: CommandContext): readonly string[] {
  const { cluster } = context.status();
  const membership = context.membership?.();
  const nodes = sortedById(context, memberNames(context));
  const addressesOf = (name: string): readonly (readonly [link: number, address: string])[] =>
    (membership?.links ?? []).flatMap((link) => {
      const found = addressOn(link, name, context);
      return found === undefined ? [] : [[link.id, found] as const];
    });
  const members = new Set(membership?.members.map(({ node }) => node));
  return [
    ...nodes.flatMap(([id, name]) => {
      const key = `nodelist.node.${nodelistIndex(context, name)}`;
      return [
        `${key}.name (str) = ${name}`,
        `${key}.nodeid (u32) = ${id}`,
        ...addressesOf(name).map(([link, address]) => `${key}.ring${link}_addr (str) = ${address}`),
      ];
    }),
    'quorum.provider (str) = corosync_votequorum',
    ...nodes.flatMap(([id, name]) => {
      const addresses = addressesOf(name).map(([link, address]) => `r(${link}) ip(${address})`);
      return [
        ...(addresses.length === 0 ? [] : [`runtime.members.${id}.ip (str) = ${addresses.join(' ')} `]),
        `runtime.members.${id}.status (str) = ${members.has(name) ? 'joined' : 'left'}`,
      ];
    }),
    `runtime.votequorum.this_node_id (u32) = ${numericId(context, context.self)}`,
    ...(membership === undefined ? [] : [`runtime.votequorum.two_node (u8) = ${Number(membership.isTwoNode)}`]),
    `totem.cluster_name (str) = ${cluster}`,
  ];
}

export const cmapctl = defineProgram({
  options,
  isPacemaker: false,
  usageCode: exitCodes.error,
  ignored: { binary: 'no key has a binary value' },
  run,
});
