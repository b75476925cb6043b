/** Reads requests for operations: timeout, meta attributes, secrets; and makes the executor's own probes. */
import { operationAttributes, optionValue } from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { exitCode } from '@systole/ra';
import type { Execute } from './contract.ts';

/** An operation whose configuration gives no timeout. */
export const defaultTimeoutMs = 20_000;

/** A parameter with this value is a secret that is kept on the node. */
const secretMark = 'lrm://';

export const timeoutOf = (request: Execute): number => (request.timeoutMs > 0 ? request.timeoutMs : defaultTimeoutMs);

/** A meta attribute, under either spelling. */
export const metaOf = ({ meta }: Execute, name: string): string | undefined =>
  meta[name] ?? meta[name.replaceAll('_', '-')];

/** Whether the status is to say that the operation is under way: yes, unless its configuration says no. */
export const recordsPending = (request: Execute): boolean =>
  optionValue(operationAttributes['record-pending'], metaOf(request, 'record_pending'));

/** A failure that an operator declares (`crm_resource --fail`), under Pacemaker's name for it. No agent is run. */
export const markedFailed = 'asyncmon';

/** Whether an operation, run once, makes what recurs meaningless. */
export const changesState = (operation: string): boolean =>
  !['monitor', 'notify', 'meta-data', 'validate-all'].includes(operation);

/** A monitor done once, to find out whether the resource runs here. */
export const isProbe = ({ operation, intervalMs }: Execute): boolean => operation === 'monitor' && intervalMs === 0;

/** Whether the daemon's next run must know that it was in flight: a monitor changes nothing, and may be killed without a trace. */
export const leavesTrace = (request: Execute): boolean => request.intervalMs === 0 && changesState(request.operation);

/** Whether a process with an id of ours only looks at its resource: one that a daemon leaves behind does no harm. */
export const isMonitor = (processId: string): boolean => processId.endsWith('/monitor');

/** Names of the parameters whose values are to be read from the node's own store. */
export const secretsIn = (request: Execute): readonly string[] =>
  Object.entries(request.parameters)
    .filter(([, value]) => value === secretMark)
    .map(([name]) => name);

/** A recurring operation waits for its start delay only once. */
export const withoutDelay = (request: Execute): Execute => {
  const { startDelayMs: _once, ...rest } = request;
  return rest;
};

const ownPrefix = 'look/';

/** A probe that the executor makes for itself, to see what became of something that was asked for before. */
export const ownProbe = (origin: Execute): Execute => ({
  ...withoutDelay(origin),
  operationId: `${ownPrefix}${origin.resource}`,
  operation: 'monitor',
  intervalMs: 0,
  transitionKey: `-1:-1:${exitCode.notRunning}:looked`,
  expectedExitCode: exitCode.notRunning,
});

export const isOwnProbe = ({ operationId }: Execute): boolean => operationId.startsWith(ownPrefix);

/** Whether a run of the one answers the other, too. */
export const isSameRun = (a: Execute, b: Execute): boolean => {
  const text = ({ parameters, timeoutMs }: Execute): string =>
    JSON.stringify([timeoutMs, Object.entries(parameters).toSorted(([x], [y]) => byCodeUnit(x, y))]);
  return text(a) === text(b);
};
