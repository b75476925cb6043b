/** `stonith_admin`: fences nodes, and shows what was fenced and with which devices. */
import type { FencingRow } from '@systole/api';
import { allPrimitives } from '@systole/cib';
import { durationArgument } from './call/arguments.ts';
import { type Call, defineProgram } from './call/program.ts';
import {
  type CommandContext,
  type CommandOutput,
  exitCodes,
  failure,
  outputOf,
  success,
  unnamedCaller,
} from './call/command-context.ts';

const stonithOptions = {
  reboot: ['value', '-B', '--reboot'],
  fence: ['value', '-F', '--fence'],
  unfence: ['value', '-U', '--unfence'],
  confirm: ['value', '-C', '--confirm'],
  history: ['value', '-H', '--history'],
  cleanup: ['flag', '-c', '--cleanup'],
  broadcast: ['flag', '-b', '--broadcast'],
  tag: ['value', '-T', '--tag'],
  timeout: ['value', '-t', '--timeout'],
  tolerance: ['value', '--tolerance'],
  list: ['value', '-l', '--list'],
  registered: ['flag', '-L', '--list-registered'],
  quiet: ['flag', '-q', '-Q', '--quiet'],
} as const;

const actions = [
  ['reboot', 'reboot'],
  ['fence', 'off'],
  ['unfence', 'on'],
] as const;

async function runStonithAdmin(
  call: Call<keyof typeof stonithOptions>,
  context: CommandContext,
): Promise<CommandOutput> {
  const { args } = call;
  const text = (name: keyof typeof stonithOptions): string | undefined => args.value(name);
  const user = unnamedCaller;
  const tolerance = durationArgument(text('tolerance') ?? '0');
  if (!tolerance.ok) return failure(exitCodes.usage, `--tolerance: ${tolerance.error}`);
  for (const [option, action] of actions) {
    const target = text(option);
    if (target === undefined) continue;
    // Handlers of DRBD ask for a node that the cluster has just fenced.
    const isDone = context
      .status()
      .fencing.some((row) => isRecent(row, { target, action, since: context.wall - tolerance.value }));
    return isDone ? success() : outputOf(await context.request({ type: 'fence', target, action, user }));
  }
  const gone = text('confirm');
  if (gone !== undefined) return outputOf(await context.request({ type: 'confirmDown', target: gone, user }));
  const target = text('history');
  if (target !== undefined) {
    if (args.has('cleanup')) {
      const chosen = target === '*' ? {} : { target };
      return outputOf(await context.request({ type: 'cleanFencingHistory', ...chosen }));
    }
    return history(context, { target, isXml: call.format === 'xml' });
  }
  if (args.has('registered')) {
    return success(
      ...allPrimitives(context.cib.configuration.resources)
        .filter(({ agent }) => agent?.class === 'stonith')
        .map(({ id }) => id),
    );
  }
  const wanted = text('list');
  if (wanted !== undefined) {
    const answer = await context.request({ type: 'findDevices', target: wanted });
    const devices = answer.ok ? ((answer.value as { readonly devices?: readonly string[] }).devices ?? []) : [];
    return outputOf(answer, ...devices);
  }
  return failure(exitCodes.usage, 'what is to be done? use --reboot, --fence, --unfence, --history or --list');
}

/** That action has succeeded since then: more than what was asked for, as the node is off or has begun anew. */
const isRecent = (
  { target, action, state, endedAt = 0 }: FencingRow,
  asked: { readonly target: string; readonly action: string; readonly since: number },
): boolean => target === asked.target && action === asked.action && state === 'ok' && endedAt > asked.since;

function history(
  context: CommandContext,
  { target, isXml }: { readonly target: string; readonly isXml: boolean },
): CommandOutput {
  const rows = context.status().fencing.filter((row) => target === '*' || row.target === target);
  if (!isXml) {
    return success(
      ...rows.map((row) => `${row.target} ${row.action} ${row.state} by ${row.originator} for ${row.client}`),
    );
  }
  const events = rows.map((row) => {
    const status = row.state === 'ok' ? 'success' : row.state;
    const attributes = {
      target: row.target,
      action: row.action,
      client: row.client,
      origin: row.originator,
      status,
      'extended-status': status,
    };
    return { name: 'fence_event', attributes };
  });
  return { ...success(), xml: [{ name: 'fence_history', attributes: {}, children: events }] };
}

export const stonithAdmin = defineProgram({
  options: stonithOptions,
  formats: ['xml'],
  ignored: {
    broadcast: 'all members have the same history',
    tag: 'the history records the real user',
    timeout: 'the timeouts of the fence devices apply',
    quiet: 'the output has only the requested values anyway',
  },
  run: runStonithAdmin,
});
