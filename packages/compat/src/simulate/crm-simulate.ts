/** `crm_simulate`: shows what the policy engine would do with the cluster or a CIB file, optionally after synthetic events. */
import { withQuorum } from '@systole/cib';
import type { Arguments } from '../call/arguments.ts';
import { changeCib } from '../call/change.ts';
import { type CommandContext, type CommandOutput, exitCodes, outputOf } from '../call/command-context.ts';
import { cibFromText, inputText, isOffline } from '../call/input-cib.ts';
import { withNumericNodeIds } from '../call/numeric-id.ts';
import { type Call, defineProgram } from '../call/program.ts';
import type { SimulationInput } from '../call/planning.ts';
import { type SimulationOption, simulationOptions } from './options.ts';

const options = {
  live: ['flag', '-L', '--live-check'],
  xmlFile: ['value', '-x', '--xml-file'],
  xmlPipe: ['flag', '-p', '--xml-pipe'],
  cibText: ['value', '--cib-text'],
  ...simulationOptions,
  pending: ['flag', '-j', '--pending'],
  allActions: ['flag', '-a', '--all-actions'],
  profile: ['value', '-P', '--profile'],
  repeat: ['value', '-N', '--repeat'],
} as const;

type Options = Arguments<keyof typeof options>;

async function run({ args }: Call<keyof typeof options>, context: CommandContext): Promise<CommandOutput> {
  const input = readInput(args, context);
  if ('code' in input) return input;
  const given = args.inOrder(Object.keys(simulationOptions) as SimulationOption[]);
  const outcome = await context.plan({ type: 'simulate', input, given, now: context.wall, timeZone: context.timeZone });
  if (!outcome.ok) return outputOf(outcome);
  const { output, result } = outcome.value;
  if (result === undefined || input.path !== undefined) return output;
  if (input.isLive || args.has('xmlPipe')) {
    return { ...output, errors: ['warning: --in-place only updates a file; the cluster was not changed'] };
  }
  const stored = await changeCib(context, { command: 'crm_simulate' }, () => result);
  return stored.code === exitCodes.ok ? output : stored;
}

function readInput(args: Options, context: CommandContext): SimulationInput | CommandOutput {
  const source = args.last(['live', 'xmlFile', 'xmlPipe']);
  const path = source === 'xmlFile' ? args.value('xmlFile') : source === 'xmlPipe' ? '-' : undefined;
  const text = path === undefined ? args.value('cibText') : inputText(path, context);
  if (typeof text === 'object') return text;
  const cib = cibFromText(text, context, exitCodes.unreadable);
  if ('code' in cib) return cib;
  if (text !== undefined || isOffline(context)) {
    return { cib, isLive: false, ...(path === undefined || path === '-' ? {} : { path }) };
  }
  // A remote node is shown masked secrets, which would look like changed parameters. It must not save the unmasked CIB.
  const savesCib = args.has('saveInput') || args.has('saveOutput');
  const planned = savesCib ? cib : (context.planningCib?.() ?? cib);
  return { cib: withNumericNodeIds(withQuorum(planned, context.isQuorate)), isLive: true };
}

export const crmSimulate = defineProgram({
  options,
  formats: ['xml'],
  ignored: { pending: 'pending operations are always shown' },
  unsupported: {
    allActions: 'the graph has only the actions that run; "systole explain RESOURCE" shows why another one does not',
    profile: 'time "systole simulate" instead',
    repeat: 'time "systole simulate" instead',
  },
  run,
});
