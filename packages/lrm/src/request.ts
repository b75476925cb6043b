/** Accessors for operation requests (timeout, meta attributes, secrets), and construction of internal probes. */
import { operationAttributes, optionValue } from '@systole/cib';
import { byCodeUnit } from '@systole/kernel';
import { exitCode, strayMeta } from '@systole/ra';
import type { Execute } from './contract.ts';

/** The timeout of an operation that has none configured. */
export const defaultTimeoutMs = 20_000;

/** A parameter with this value is a secret stored on the node. */
const secretMark = 'lrm://';

export const timeoutOf = (request: Execute): number => (request.timeoutMs > 0 ? request.timeoutMs : defaultTimeoutMs);

/** Reads a meta attribute, whether its name is spelled with `_` or `-`. */
export const metaOf = ({ meta }: Execute, name: string): string | undefined =>
  meta[name] ?? meta[name.replaceAll('_', '-')];

/** Whether the operation is recorded as pending in the status section (`record-pending`, true by default). */
export const recordsPending = (request: Execute): boolean =>
  optionValue(operationAttributes['record-pending'], metaOf(request, 'record_pending'));

/** Pacemaker's operation name for a failure injected with `crm_resource --fail`. No agent is run. */
export const markedFailed = 'asyncmon';

/** Whether a one-time operation changes the resource's state, which invalidates its recurring operations. */
export const changesState = (operation: string): boolean =>
  !['monitor', 'notify', 'meta-data', 'validate-all'].includes(operation);

/** Whether the request is a probe: a one-time monitor that determines whether the resource is running here. */
export const isProbe = ({ operation, intervalMs }: Execute): boolean => operation === 'monitor' && intervalMs === 0;

/**
 * Whether the operation must be saved as in progress for the daemon's next run. A monitor changes nothing, so it need
 * not be.
 */
export const leavesTrace = (request: Execute): boolean => request.intervalMs === 0 && changesState(request.operation);

/** Whether an LRM process id belongs to a monitor, which is harmless if it outlives the daemon. */
export const isMonitor = (processId: string): boolean => processId.endsWith('/monitor');

/** The names of the parameters whose values come from the node's secret store. */
export const secretsIn = (request: Execute): readonly string[] =>
  Object.entries(request.parameters)
    .filter(([, value]) => value === secretMark)
    .map(([name]) => name);

/** Removes the start delay, which applies only to the first run of a recurring operation. */
export const withoutDelay = (request: Execute): Execute => {
  const { startDelayMs: _once, ...rest } = request;
  return rest;
};

const ownPrefix = 'look/';

/** Builds an internal probe, which checks the state of the resource that `origin` acted on. */
export const ownProbe = (origin: Execute, stray?: 'unit' | 'check'): Execute => ({
  ...withoutDelay(origin),
  meta: {
    ...Object.fromEntries(Object.entries(origin.meta).filter(([name]) => name !== strayMeta)),
    ...(stray === undefined ? {} : { [strayMeta]: stray }),
  },
  operationId: `${ownPrefix}${origin.resource}`,
  operation: 'monitor',
  intervalMs: 0,
  transitionKey: `-1:-1:${exitCode.notRunning}:looked`,
  expectedExitCode: exitCode.notRunning,
});

export const isOwnProbe = ({ operationId }: Execute): boolean => operationId.startsWith(ownPrefix);

/** Whether two requests have the same timeout and parameters, so that one run can answer both. */
export const isSameRun = (a: Execute, b: Execute): boolean => {
  const text = ({ parameters, timeoutMs }: Execute): string =>
    JSON.stringify([timeoutMs, Object.entries(parameters).toSorted(([x], [y]) => byCodeUnit(x, y))]);
  return text(a) === text(b);
};
