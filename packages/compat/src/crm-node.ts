/** `crm_node`: the names, ids and membership of cluster nodes. */
import type { Arguments } from './call/arguments.ts';
import { changeCib } from './call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { numericId } from './call/numeric-id.ts';
import { type Call, defineProgram } from './call/program.ts';

const options = {
  name: ['flag', '-n', '--name'],
  id: ['flag', '-i', '--cluster-id'],
  list: ['flag', '-l', '--list'],
  partition: ['flag', '-p', '--partition'],
  quorum: ['flag', '-q', '--quorum'],
  nameFor: ['value', '-N', '--name-for-id'],
  remove: ['value', '-R', '--remove'],
  force: ['flag', '-f', '--force'],
  quiet: ['flag', '-Q', '--quiet'],
} as const;

function run({ args }: Call<keyof typeof options>, context: CommandContext): CommandOutput | Promise<CommandOutput> {
  const members = context.status().nodes.filter(({ kind }) => kind === 'member');
  switch (args.last(['name', 'id', 'nameFor', 'quorum', 'partition', 'list', 'remove'])) {
    case 'name':
      return success(context.self);
    case 'id':
      return success(numericId(context, context.self));
    case 'nameFor': {
      const id = args.value('nameFor');
      const node = context.status().nodes.find(({ name }) => numericId(context, name) === id);
      return node === undefined ? failure(exitCodes.noSuch, `no node has the id ${id}`) : success(node.name);
    }
    case 'quorum':
      return success(context.isQuorate ? '1' : '0');
    case 'partition':
      return success(members.flatMap(({ name, state }) => (state === 'online' ? name : [])).join(' '));
    case 'list':
      return success(
        ...members.map(
          ({ name, state }) => `${numericId(context, name)} ${name} ${state === 'online' ? 'member' : 'lost'}`,
        ),
      );
    case 'remove':
      return remove(args, context);
    case undefined:
      return failure(exitCodes.usage, 'no command given; use --name, --list, --partition or --quorum');
  }
}

/** `pcs` runs this after it has deleted the connection resource of a remote or guest node. */
async function remove(args: Arguments<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const name = args.value('remove') ?? '';
  if (!args.has('force')) return failure(exitCodes.usage, '--remove requires --force');
  const node = context.cib.configuration.nodes.find(
    (one) => one.name === name || numericId(context, one.name) === name,
  );
  if (node === undefined) return success();
  if ((node.type ?? 'member') === 'member') {
    const advice = `run "systole node delete ${node.name}", which also updates the voters and the network settings`;
    return failure(exitCodes.unsupported, `${node.name} is a cluster member; ${advice}`);
  }
  return await changeCib(context, { command: `crm_node --remove ${node.name}` }, (cib) => ({
    ...cib,
    configuration: { ...cib.configuration, nodes: cib.configuration.nodes.filter(({ id }) => id !== node.id) },
  }));
}

export const crmNode = defineProgram({
  options,
  ignored: { quiet: 'the output has only the requested value anyway' },
  run,
});
