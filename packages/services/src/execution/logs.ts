/** What a service has logged, as paragraphs to append to the answer of a command. */
import type { ResourceLog, ResourceLogs } from '@systole/api';
import { indented, printable } from '@systole/kernel';
import type { Progress } from '@systole/procedures/driven-record';
import { ask, ifAnswered, type Planning } from '../planning/planner.ts';
import { logEndsOf, logsSince } from '../steps/health.ts';
import type { ServiceMemory } from '../steps/memory.ts';

const logLines = 15;

function* readLogs(resource: string): Planning<ResourceLogs['logs']> {
  return (yield* ifAnswered(ask('getResourceLogs', { resource, lines: logLines })))?.logs ?? [];
}

const paragraphs = (node: string, logs: NonNullable<ServiceMemory['logs']>): string =>
  logs.map(({ source, lines }) => `\nThe log on ${node} (${printable(source)}):${indented(lines)}`).join('');

/** Returns a function that reads what the service has logged on the node since this call. `now` is Unix time in milliseconds. */
export function* markLog(name: string, node: string, now: number): Planning<() => Planning<string>> {
  const ends = logEndsOf(yield* readLogs(name));
  return function* () {
    return paragraphs(node, logsSince(yield* readLogs(name), node, now, ends));
  };
}

const isOfRollout = ({ isDeploy, check }: ResourceLog): boolean => isDeploy === true || check === 'standby';

/** Adds the logs that the daemon has read before it rolled the procedure back. */
export function* withFailureLogs(progress: Progress<ServiceMemory>): Planning<Progress<ServiceMemory>> {
  const { rollback, memory } = progress;
  if (memory?.readLog === undefined) return progress;
  const { service, since } = memory.readLog;
  const { logs = [] } = (yield* ifAnswered(ask('getResourceLogs', { resource: service, procedure: true }))) ?? {};
  const own = logs.filter((log) => !isOfRollout(log));
  return { ...progress, memory: { ...memory, logs: logsSince(own, rollback?.node, since, memory.logEnds) } };
}

/** What the commands of a release, or a standby check, have printed on a node since a time. */
export function* deployOutput(name: string, node: string | undefined, since: number): Planning<string> {
  if (node === undefined) return '';
  const own = (yield* readLogs(name)).filter(
    (log) => isOfRollout(log) && log.node === node && (log.at ?? since) >= since,
  );
  return paragraphs(node, own);
}

/** What the service logged on the node where it failed. */
export const logOf = ({ rollback, memory }: Progress<ServiceMemory>): string =>
  paragraphs(rollback?.node ?? '', memory?.logs ?? []);
