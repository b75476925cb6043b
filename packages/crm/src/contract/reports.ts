/** Events for the log and the timeline, each with a human-readable text and structured fields. */
import { type Cib, formatVersion, isForcedStop, isReloadRecord, type ResourceNames, touchesCopies } from '@systole/cib';
import {
  byDevices,
  confirmedManually,
  declaredDown,
  describeOutcome,
  isOnlyByWatchdog,
  type Report,
} from '@systole/kernel';
import type { DepartedMember } from './contract.ts';
import type { ChangeMessage, Fenced, ResultMessage } from './messages.ts';

export const report = (
  level: Report['level'],
  event: string,
  text: string,
  fields: Readonly<Record<string, unknown>> = {},
): Report => ({ type: 'report', level, event, text, fields });

/** Describes an operation, such as `monitor (every 10 s) of www on n1`. */
export function operationName(from: string, { resource, record }: ResultMessage, names: ResourceNames): string {
  const { intervalMs } = record;
  const operation = isReloadRecord(record) ? 'reload' : record.operation;
  if (names.isOfService(resource)) return `${names.operation(resource, operation)} of ${names.of(resource)} on ${from}`;
  const name = intervalMs > 0 ? `${operation} (every ${intervalMs / 1000} s)` : operation;
  return `${name} of ${resource} on ${from}`;
}

const causes: Readonly<Record<string, string>> = {
  lost: 'heartbeat timeout',
  partial: 'partial network failure: it cannot exchange heartbeats with all members',
  restarted: 'its daemon restarted',
  laggard: 'too slow to acknowledge messages',
};

/** Describes messaging's cause for an unclean departure. */
export const causeOfLoss = (cause: string): string => causes[cause] ?? cause;

export function memberDeparted({ name, cause, silentMs }: DepartedMember, isFencingEnabled: boolean): Report {
  const fields = { node: name, cause, ...(silentMs === undefined ? {} : { silentMs }) };
  if (cause === 'left') return report('info', 'node.left', `${name} has left`, fields);
  const consequence = isFencingEnabled
    ? 'it must be fenced before its resources are recovered'
    : 'fencing is disabled, so nothing ensures that its resources have stopped';
  const summary = `${name} is lost (${causeOfLoss(cause)})`;
  return report('warn', 'node.lost', `${summary}: ${consequence}`, { ...fields, summary });
}

export function operationEnded(from: string, message: ResultMessage, names: ResourceNames): Report {
  const { resource, record, hasSucceeded } = message;
  const { operation, intervalMs, exitCode, execMs } = record;
  const isProbe = operation === 'monitor' && intervalMs === 0 && !isReloadRecord(record);
  const took = execMs === undefined ? {} : { execMs };
  const fields = { resource, node: from, operation, intervalMs, exitCode, status: record.status, ...took };
  const name = operationName(from, message, names);
  if (isForcedStop(record))
    return report('warn', 'resource.killed', `${name}: ${record.exitReason}`, {
      ...fields,
      exitReason: record.exitReason ?? '',
    });
  if (hasSucceeded) {
    const level = isProbe || intervalMs > 0 ? 'debug' : 'info';
    return report(level, 'operation.done', `${name} done`, fields);
  }
  if (isProbe) {
    return report(
      'info',
      'resource.found',
      `${names.of(resource)} on ${from}: the probe returned ${describeOutcome(record)}`,
      fields,
    );
  }
  if (operation === 'asyncmon') {
    return report('warn', 'resource.failed', `${names.of(resource)} on ${from} was marked as failed`, fields);
  }
  return report('warn', 'resource.failed', `${name} failed: ${describeOutcome(record)}`, {
    ...fields,
    reason: describeOutcome(record),
    ...(record.exitReason === undefined ? {} : { exitReason: record.exitReason }),
    ...(message.output === undefined ? {} : { output: message.output }),
  });
}

export function ranTwice(
  {
    resource,
    nodes,
    externalStarts,
  }: {
    readonly resource: string;
    readonly nodes: readonly string[];
    readonly externalStarts?: readonly string[];
  },
  isHarmless: boolean,
  names: ResourceNames,
): Report {
  const text = `${names.of(resource)} is running on ${nodes.join(' and ')} at the same time`;
  if (externalStarts !== undefined && !isHarmless) {
    const causes = [`${text}: it was started outside the cluster`, ...externalStarts];
    return report('warn', 'resource.twice', causes.join('; '), { resource, nodes });
  }
  return isHarmless
    ? report('warn', 'resource.twice', `${text}: only one copy will remain`, { resource, nodes })
    : report('error', 'resource.twice', `${text}: its data may be corrupted`, { resource, nodes });
}

export function nodeFenced({ target, action, devices, executor }: Fenced): Report {
  const what = action === 'on' ? 'powered on or unfenced' : `fenced (${action})`;
  const text = devices.includes(confirmedManually)
    ? `an operator confirmed that ${target} is down`
    : isOnlyByWatchdog(devices)
      ? `${target} was ${declaredDown}`
      : `${target} was ${what}${byDevices(devices)}${executor === undefined ? '' : ` from ${executor}`}`;
  return report('warn', 'node.fenced', text, { node: target, action, devices });
}

/** Ticket renewals occur every few seconds or minutes, so they are logged only at debug level. */
export function configurationChanged(
  from: string,
  { user, command, change }: ChangeMessage,
  cib: Cib,
  isRenewal: boolean,
): Report {
  const version = formatVersion(cib.version);
  const what =
    command
      ?.trim()
      .replaceAll(/\s*\\\n\s*/g, ' ')
      .replaceAll(/\s*\n\s*/g, '; ') ?? `${change.edits.length} edits`;
  return report(
    isRenewal && !touchesCopies(change) ? 'debug' : 'info',
    'cib.changed',
    `CIB ${version} by ${user} on ${from}: ${what}`,
    {
      user,
      version,
    },
  );
}
