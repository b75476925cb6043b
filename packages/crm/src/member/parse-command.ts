/** Translates a DC's command into the local action to take, or a refusal. */
import { executorMeta } from '@systole/pe';
import { agentName, cancelled, historyName } from '../contract/transition-action.ts';
import type { CrmEffect } from '../contract/contract.ts';
import type { Perform, Refused } from '../contract/messages.ts';

/** The Pacemaker feature set whose environment is presented to agents. */
const agentFeatureSet = '3.20.0';

/** The timeout for actions that specify none, as in Pacemaker. */
const timeoutDefaultMs = 20_000;

export type LocalCommand =
  | { readonly type: 'leave' }
  | Extract<CrmEffect, { type: 'execute' | 'cancel' | 'forget' }>
  | Refused;

/** `refusal` is the reason, if any, why the operation must not start on this node now. */
export function parseCommand(
  { operationId, transitionKey, action }: Perform,
  refusal: string | undefined,
): LocalCommand {
  if (action.kind === 'cluster' && action.operation === 'do_shutdown') return { type: 'leave' };
  const resource = historyName(action);
  if (action.operation === 'delete' || action.operation === 'lrm_delete') {
    return { type: 'forget', operationId, resource };
  }
  if (action.operation === 'cancel') return { type: 'cancel', operationId, ...cancelled(action) };
  const agent = agentName(action);
  if (agent === undefined) {
    return { type: 'refused', operationId, resource, reason: `"${action.agent ?? ''}" is not a valid agent name` };
  }
  if (refusal !== undefined) return { type: 'refused', operationId, resource, reason: refusal };
  const startDelayMs = Number(action.meta['start_delay'] ?? 0);
  return {
    type: 'execute',
    operationId,
    resource,
    agent,
    operation: action.operation,
    intervalMs: action.intervalMs ?? 0,
    timeoutMs: action.timeoutMs ?? timeoutDefaultMs,
    ...(action.stopTimeoutMs === undefined ? {} : { stopTimeoutMs: action.stopTimeoutMs }),
    ...(startDelayMs > 0 ? { startDelayMs } : {}),
    parameters: action.parameters,
    ...(action.resourceParameters === undefined ? {} : { resourceParameters: action.resourceParameters }),
    meta: executorMeta(action),
    transitionKey,
    expectedExitCode: action.expectedExitCode ?? 0,
    featureSet: agentFeatureSet,
  };
}
