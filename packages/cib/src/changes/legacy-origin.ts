/**
 * Compatibility with release 0.7.0 and earlier, which stated a change's origin only in its command text. This applies to their
 * history records and their clients, and to the records that are written while such a member is in the cluster.
 */
import type { Origin } from './origin.ts';

/** Ends the command if an operator, and not an agent or a hook, has changed the state of agents with Pacemaker's tools. */
export const operatorSuffix = ' (operator)';

/** The origin of a request or of a history record. */
export const originOf = ({ origin, command }: { readonly origin?: Origin; readonly command?: string }): Origin =>
  origin ?? parseOrigin(command ?? '');

function parseOrigin(command: string): Origin {
  const [, verb, service] = /^service (\S+) ([^\s:]+)/.exec(command) ?? [];
  if (verb !== undefined && service !== undefined) {
    // These commands can execute their steps without a stored procedure, and name each commit `COMMAND: STEP`.
    const run = /^(service (?:add|remove|deploy) .*?): /.exec(command)?.[1];
    return { type: 'service', verb, service, ...(run !== undefined && { run: { runId: run, command: run } }) };
  }
  const epoch = /^undo to (\d+)$/.exec(command)?.[1];
  if (epoch !== undefined) return { type: 'undo', epoch: Number(epoch) };
  if (command.endsWith(operatorSuffix)) return { type: 'other' };
  const name = /^crm_attribute ([^ =]*)/.exec(command)?.[1];
  if (name !== undefined) return { type: 'attribute', name };
  if (!command.startsWith('cibadmin ')) return { type: 'other' };
  const action = (['create', 'delete'] as const).find((one) => command.startsWith(`cibadmin --${one}`));
  return { type: 'cibadmin', action: action ?? 'edit' };
}
