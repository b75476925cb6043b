/** `systole resource`, except for moves (`move.ts`) and parameter values (`values.ts`). */
import type { ResourceRow, StatusReport } from '@systole/api';
import { failCountName, namedResources, type OperationRecord, resourceIdOf } from '@systole/cib';
import { rowsNamed } from '@systole/diagnostics/findings/names';
import { formatSpan, formatTime } from '@systole/diagnostics/text/time';
import { executionStatusWord, exitCodeWord, SystoleError } from '@systole/kernel';
import { Draft } from '@systole/language/draft/draft';
import { cleanUpTargets } from '@systole/language/edits/clean-up';
import { namesWithin, untagged } from '@systole/language/edits/find';
import {
  type ResourceRole,
  setResourceMaintenance,
  setResourceMeta,
  setRole,
} from '@systole/language/edits/resource-meta';
import { restartResources } from '@systole/language/edits/restart';
import { fromConfiguration } from '@systole/language/model/items';
import { printItems } from '@systole/language/print/print';
import { noSuch } from '@systole/language/text/suggest';
import { present } from '../../host/time-zone.ts';
import { table } from '../../render/table.ts';
import { changeConfiguration, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { operationFacts, untilFinished, withoutWaiting } from '../../shell/operations.ts';
import { waitIfAsked } from '../../shell/wait.ts';
import {
  promoted,
  restarted,
  started,
  stopped,
  type Subject,
  subjectsNamed,
  type WantedState,
  withoutFailures,
} from '@systole/diagnostics/outcome/wanted-state';

// --- queries ---------------------------------------------------------------------------------------------------

export async function status(context: Context, args: readonly string[]): Promise<number> {
  const { resources } = await context.client.status();
  const rows = args.length === 0 ? resources : args.flatMap((id) => rowsOf(resources, id));
  context.answer(
    rows,
    table(
      rows.map((row) => [
        row.id,
        row.role,
        row.nodes.join(', '),
        row.within === undefined ? '' : `in ${row.within}`,
        row.flags.join(', '),
      ]),
    ),
  );
  return exitStatus.done;
}

/** Returns the status rows that a name refers to. @throws SystoleError `notFound` if there are none. */
function rowsOf(resources: StatusReport['resources'], id: string): readonly ResourceRow[] {
  const rows = rowsNamed(resources, id);
  if (rows.length > 0) return rows;
  const names = resources.flatMap((row) => [row.id, row.within ?? row.id]);
  throw noSuch('resource', id, names);
}

export async function locate(context: Context, args: readonly string[]): Promise<number> {
  const [id = ''] = args;
  const rows = rowsOf((await context.client.status()).resources, id);
  const places = rows.flatMap((row) => row.nodes.map((node) => ({ resource: row.id, node, role: row.role })));
  const text =
    places.length === 0
      ? `${id} is not running`
      : places.map((place) => `${place.resource} is ${place.role} on ${place.node}`).join('\n');
  context.answer(places, text);
  return places.length === 0 ? exitStatus.failed : exitStatus.done;
}

export async function constraints(context: Context, args: readonly string[]): Promise<void> {
  const [id = ''] = args;
  const items = fromConfiguration((await context.client.cib()).configuration);
  const ids = items.map((item) => item.id);
  if (!ids.includes(id)) throw noSuch('resource', id, ids);
  const found = items.filter((item) => item.kind === 'constraint' && namedResources(item.value).includes(id));
  context.answer(
    found.map((item) => item.value),
    found.length === 0 ? `no constraints refer to ${id}` : printItems(found, items),
  );
}

export async function operations(context: Context, args: readonly string[]): Promise<void> {
  const [id, node] = args;
  const cib = await context.client.cib();
  const rows = cib.status.nodes
    .filter((state) => node === undefined || state.name === node)
    .flatMap((state) =>
      state.history
        .filter((history) => id === undefined || history.id === id || resourceIdOf(history.id) === id)
        .flatMap((history) =>
          history.operations.map((record) => ({ resource: history.id, node: state.name ?? state.id, record })),
        ),
    )
    .toSorted((a, b) => (a.record.lastChange ?? 0) - (b.record.lastChange ?? 0));
  if (rows.length === 0 && id !== undefined) throw new SystoleError('notFound', `no operation history for "${id}"`);
  context.answer(
    rows.map(({ resource, node: where, record }) => ({ resource, node: where, ...record })),
    table(rows.map(({ resource, node: where, record }) => operationRow(resource, where, record))),
  );
}

function operationRow(resource: string, node: string, record: OperationRecord): readonly string[] {
  const every = record.intervalMs > 0 ? ` every ${formatSpan(record.intervalMs)}` : '';
  return [
    record.lastChange === undefined ? '' : formatTime(record.lastChange * 1000),
    node,
    resource,
    `${record.operation}${every}`,
    outcome(record),
    record.execMs === undefined ? '' : formatSpan(record.execMs),
    record.exitReason ?? '',
  ];
}

const outcome = (record: OperationRecord): string =>
  record.status === 0 || record.status === 4 ? exitCodeWord(record.exitCode) : executionStatusWord(record.status);

// --- starting and stopping -------------------------------------------------------------------------------------

export const start = (context: Context, ids: readonly string[]): Promise<void> =>
  changeRole(context, 'start', ids, 'Started');
export const stop = (context: Context, ids: readonly string[]): Promise<void> =>
  changeRole(context, 'stop', ids, 'Stopped');
export const promote = (context: Context, ids: readonly string[]): Promise<void> =>
  changeRole(context, 'promote', ids, 'Promoted');
export const demote = (context: Context, ids: readonly string[]): Promise<void> =>
  changeRole(context, 'demote', ids, 'Unpromoted');

async function changeRole(context: Context, word: string, ids: readonly string[], role: ResourceRole): Promise<void> {
  const before = context.options.waitMs === undefined ? undefined : await context.client.status();
  const wants = (subjects: readonly Subject[]): WantedState => {
    if (role === 'Stopped') return stopped(subjects);
    return role === 'Started' ? started(subjects, before) : promoted(subjects, role === 'Promoted');
  };
  const command = `resource ${word} ${ids.join(' ')}`;
  await changeConfiguration(context, command, (draft) => setRole(draft, ids, role), ids, wants);
}

/** Stops the resources only if no other resource would be affected. */
export async function safeStop(context: Context, ids: readonly string[]): Promise<void> {
  const cib = await liveCib(context);
  const draft = new Draft(cib.configuration);
  setRole(draft, ids, 'Stopped');
  const own = new Set(namesWithin(draft, untagged(draft, ids)));
  const { disturbances, textsOf } = await import('@systole/diagnostics/decision/plan');
  const others = disturbances(cib, { ...cib, configuration: draft.finish() }, present()).filter(
    ({ kind, resource = '' }) => kind !== 'stop' || !own.has(resource),
  );
  if (others.length > 0) {
    throw new SystoleError('refused', `stopping ${ids.join(', ')} would also: ${textsOf(others).join('; ')}`);
  }
  await stop(context, ids);
}

export async function restart(context: Context, ids: readonly string[]): Promise<void> {
  const { checkBeforeRestart } = await import('../../shell/release-checks.ts');
  const before = await checkBeforeRestart(context, ids);
  const begun = await changeConfiguration(
    withoutWaiting(context),
    `resource restart ${ids.join(' ')}`,
    (draft, { status }) =>
      restartResources(draft, ids, { ...operationFacts(context, before), status, isForced: context.options.isForced }),
    ids,
  );
  if (begun === undefined) return;
  context.committed = begun.version;
  const draft = new Draft(begun.cib.configuration);
  try {
    await untilFinished(context, begun, restarted(draft, untagged(draft, ids), before, begun.cib));
  } catch (error) {
    if (!(error instanceof SystoleError) || error.code !== 'failed') throw error;
    const { stallsOfRestart } = await import('@systole/diagnostics/decision/stalled-restart');
    const stalls = stallsOfRestart(begun.cib.configuration, await liveCib(context), present());
    throw new SystoleError('failed', [error.message, ...stalls].join('; '), { details: error.details });
  }
}

// --- managing --------------------------------------------------------------------------------------------------

export const manage = (context: Context, ids: readonly string[]): Promise<void> =>
  setManaged(context, 'manage', ids, 'true');
export const unmanage = (context: Context, ids: readonly string[]): Promise<void> =>
  setManaged(context, 'unmanage', ids, 'false');

export async function maintenance(context: Context, args: readonly string[]): Promise<void> {
  await changeConfiguration(context, `resource maintenance ${args.join(' ')}`, (draft) =>
    setResourceMaintenance(draft, args),
  );
}

async function setManaged(context: Context, word: string, ids: readonly string[], value: string): Promise<void> {
  await changeConfiguration(context, `resource ${word} ${ids.join(' ')}`, (draft) =>
    setResourceMeta(draft, ids, 'is-managed', value),
  );
}

// --- failures --------------------------------------------------------------------------------------------------

export const cleanUp = (context: Context, args: readonly string[]): Promise<void> => clearHistory(context, args, false);
export const refresh = (context: Context, args: readonly string[]): Promise<void> => clearHistory(context, args, true);

export async function clearHistory(
  context: Context,
  args: readonly string[],
  isWhole: boolean,
  scope: 'service' | 'resource' = isWhole ? 'resource' : 'service',
): Promise<void> {
  const [given, node] = args;
  const report = await context.client.status();
  const { nodes, resources, failures } = report;
  // A guest node's connection has the node's name and is not listed among the resources.
  const isGuest =
    given !== undefined &&
    rowsNamed(resources, given).length === 0 &&
    failures.some((failure) => failure.resource === given);
  // A single argument may also name a node.
  const isNode =
    node === undefined &&
    given !== undefined &&
    !isGuest &&
    nodes.some((each) => each.name === given) &&
    !resources.some((row) => row.id === given);
  const resource = isNode ? undefined : given;
  const where = isNode ? given : node;
  const rows = resource === undefined ? resources : isGuest ? [] : rowsOf(resources, resource);
  const ids = resource === undefined || isGuest ? [resource] : [...new Set(rows.map((row) => row.id))];
  for (const target of cleanUpTargets(resources, { resource, node: where }, scope))
    await context.client.cleanUp({ isWhole, ...target });
  for (const { name } of nodes.filter(({ state }) => state === 'offline')) {
    const kept = rows.filter((row) => row.nodes.includes(name) && (where ?? name) === name).map((row) => row.id);
    if (kept.length === 0) continue;
    context.remark(
      `${name} is offline and cannot be probed: ${kept.join(', ')} may still be running there, so that history is kept`,
    );
  }
  const subjects = subjectsNamed(report, resource);
  if (context.options.waitMs !== undefined) await waitIfAsked(context, withoutFailures(subjects, where));
  context.answer({ resources: ids, node: where ?? null }, '');
}

export async function failCount(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', action = '', node, value] = args;
  if (action === 'show') {
    const report = await context.client.status();
    // For a group or clone, show the fail counts of all members.
    const names = new Set([
      id,
      ...rowsOf(report.resources, id)
        .filter(({ within, group }) => [within, group].includes(id))
        .map((row) => resourceIdOf(row.id)),
    ]);
    const failures = report.failures.filter(
      ({ resource, node: where }) =>
        (names.has(resource) || names.has(resourceIdOf(resource))) && (node ?? where) === where,
    );
    const rows = failures.map((failure) => [
      failure.node,
      resourceIdOf(failure.resource) === resourceIdOf(id)
        ? failure.operation
        : `${failure.operation} of ${failure.resource}`,
      failure.count >= 1_000_000 ? 'INFINITY' : String(failure.count),
    ]);
    context.answer(failures, rows.length === 0 ? `${id} has no failures` : table(rows));
    return;
  }
  if (action === 'delete') return await clearHistory(context, node === undefined ? [id] : [id, node], false);
  if (node === undefined || value === undefined) throw new UsageError('failcount set requires a node and a count');
  const count = /^(?:INFINITY|\d+)$/i.test(value) ? value.toUpperCase() : undefined;
  if (count === undefined) throw new UsageError(`invalid fail count "${value}"; expected a number or INFINITY`);
  await context.client.setAttributes({ node, values: { [failCountName(id, 'monitor', 0)]: count } });
  await waitIfAsked(context);
}
