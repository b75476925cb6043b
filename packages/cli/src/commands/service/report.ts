/** Output that the `service` commands share. */
import type { ResourceLog } from '@systole/api';
import { reasonCodes, type ServiceParts } from '@systole/cib';
import type { Snapshot } from '@systole/diagnostics/outcome/verdict';
import { unspecific } from '@systole/diagnostics/outcome/wanted-state';
import { defined, indented, printable, SystoleError } from '@systole/kernel';
import type { Progress } from '@systole/procedures/driven-record';
import { defaultTimeoutMs } from '@systole/procedures/run';
import { logEndsOf, logsSince } from '@systole/services/steps/health';
import type { ServiceMemory } from '@systole/services/steps/memory';
import type { Context } from '../../shell/context.ts';
import { ignoreRequestError } from '../../shell/failure.ts';
import { waitForResult } from '../../shell/wait.ts';

const logLines = 15;

/** Prints a step to standard error, also without a terminal, because these commands take a while. */
export const announce = (context: Context, text: string): void =>
  context.isJson ? undefined : context.terminal.error(`${text}\n`);

/** Returns a function that reads what the service has logged on the node since this call, as a paragraph to append to an error. */
export async function markLog(
  client: Pick<Context['client'], 'getResourceLogs'>,
  name: string,
  node: string,
): Promise<() => Promise<string>> {
  const read = async () =>
    (await client.getResourceLogs({ resource: name, lines: logLines }).catch(ignoreRequestError))?.logs ?? [];
  const ends = logEndsOf(await read());
  const since = Date.now();
  return async () => paragraphs(node, logsSince(await read(), node, since, ends));
}

/** Adds the logs that the daemon has read before it rolled the procedure back. */
export async function withFailureLogs(
  { client }: Context,
  progress: Progress<ServiceMemory>,
): Promise<Progress<ServiceMemory>> {
  const { rollback, memory } = progress;
  if (memory?.readLog === undefined) return progress;
  const { service, since } = memory.readLog;
  const { logs = [] } =
    (await client.getResourceLogs({ resource: service, procedure: true }).catch(ignoreRequestError)) ?? {};
  const own = logsSince(
    logs.filter((log) => !isOfRollout(log)),
    rollback?.node,
    since,
    memory.logEnds,
  );
  return { ...progress, memory: { ...memory, logs: own } };
}

const isOfRollout = ({ isDeploy, check }: ResourceLog): boolean => isDeploy === true || check === 'standby';

/** What the commands of a release, or a standby check, have printed on a node since a time, as a paragraph to append to an error. */
export async function deployOutput(
  { client }: Context,
  name: string,
  node: string | undefined,
  since: number,
): Promise<string> {
  if (node === undefined) return '';
  const { logs = [] } =
    (await client.getResourceLogs({ resource: name, lines: logLines }).catch(ignoreRequestError)) ?? {};
  const own = logs.filter((log) => isOfRollout(log) && log.node === node && (log.at ?? since) >= since);
  return paragraphs(node, own);
}

const paragraphs = (node: string, logs: NonNullable<ServiceMemory['logs']>): string =>
  logs.map(({ source, lines }) => `\nThe log on ${node} (${printable(source)}):${indented(lines)}`).join('');

/** What the service logged on the node where it failed, as a paragraph to append to the error. */
export const logOf = ({ rollback, memory }: Progress<ServiceMemory>): string =>
  paragraphs(rollback?.node ?? '', memory?.logs ?? []);

/** The options that fix common causes of a failed start. */
const hints: ReadonlyMap<string | undefined, string> = new Map([
  [reasonCodes.daemonized, '\nIf the program starts a daemon, add --forking.'],
  [
    reasonCodes.notReady,
    '\nIf the service needs longer to warm up, raise --start-timeout. Otherwise, correct --check.',
  ],
]);

/** Prints the warnings of a procedure that has succeeded. @throws SystoleError with the cause and `outcome` if it was rolled back. */
export async function needSuccess(
  context: Context,
  name: string,
  progress: Progress<ServiceMemory>,
  outcome: { readonly verb: string; readonly restored?: string },
): Promise<void> {
  const { rollback, warnings = [] } = progress;
  if (rollback === undefined) {
    for (const text of warnings) context.remark(`warning: ${text}`);
    return;
  }
  const { cause, code = 'failed', node, reasonCode } = rollback;
  const details = reasonCode === reasonCodes.notStarted ? await whyNotStarted(context) : logOf(progress);
  const advice = hints.get(reasonCode === reasonCodes.notAnswering ? reasonCodes.notReady : reasonCode) ?? '';
  const result =
    warnings.length === 0
      ? `${outcome.restored ?? ''}.`
      : `, but its previous state was not restored:${indented(warnings)}`;
  throw new SystoleError(code, `${cause}${details}${advice}\n${name} was not ${outcome.verb}${result}`, {
    details: defined({ node }),
  });
}

/**
 * Gets the verdict on a procedure whose own steps have succeeded. They verify only the service, not what depends on it.
 *
 * @throws SystoleError `failed` if a program was killed, or another service has stopped.
 */
export async function needFulfilled(
  context: Context,
  { ids }: Pick<ServiceParts, 'ids'>,
  before: Snapshot,
): Promise<void> {
  const { waitMs = defaultTimeoutMs, isForced } = context.options;
  const change = { before, after: before.cib, forecast: { touched: ids, stops: [] }, command: '', isForced };
  await waitForResult(context, waitMs, { wanted: unspecific, change });
}

async function whyNotStarted(context: Context): Promise<string> {
  const { troubles = [] } = await context.client.status();
  const causes = troubles.filter(({ level }) => level === 'error').map(({ text }) => text);
  return causes.length === 0
    ? '; check for standby nodes and cluster properties with systole status'
    : `:${indented(causes)}`;
}
