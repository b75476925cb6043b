/** `dlm_tool ls` and `dlm_tool status`, in the layout that the agents of cluster file systems parse. */
import { type CommandContext, type CommandOutput, exitCodes, failure, success } from './call/command-context.ts';
import { type Call, defineProgram } from './call/program.ts';
import { numericId } from './call/numeric-id.ts';

const dlmToolOptions = { isVerbose: ['flag', '-v'] } as const;

function runDlmTool(call: Call<keyof typeof dlmToolOptions>, context: CommandContext): CommandOutput {
  const { args } = call;
  const [verb, asked] = args.operands();
  const { lockspaces = [], nodes } = context.status();
  const ids = (names: readonly string[]): string => names.map((name) => numericId(context, name)).join(' ');
  if (verb === 'ls') {
    // Only local lockspaces are listed, because the stop of `lvmlockd` fails while its lockspace appears here.
    const own = lockspaces.filter(({ name, members }) => members.includes(context.self) && name === (asked ?? name));
    if (own.length === 0) return success();
    const rows = own.flatMap(({ name, members, waitsFor }) => [
      `name          ${name}`,
      `change        member ${members.length}`,
      `members       ${ids(members)} `,
      ...(waitsFor === undefined ? [] : [`new status    wait ${waitsFor.what} ${ids(waitsFor.nodes)}`.trimEnd()]),
      '',
    ]);
    return success('dlm lockspaces', ...rows);
  }
  if (verb === 'status') {
    const members = nodes.filter(({ kind, state }) => kind === 'member' && state !== 'offline');
    return success(
      `cluster nodeid ${numericId(context, context.self)} quorate ${Number(context.isQuorate)}`,
      ...(args.has('isVerbose') ? ['stateful_merge_wait=0'] : []),
      ...members.map(({ name }) => `node ${numericId(context, name)} M`),
    );
  }
  return failure(exitCodes.usage, 'only the commands ls and status are supported; "systole status" shows the rest');
}

export const dlmTool = defineProgram({ options: dlmToolOptions, isPacemaker: false, run: runDlmTool });
