/**
 * Moving resources by constraints, and leaving none behind. A move sets a preference, waits until the resource is
 * there, and takes the preference back if the resource would stay without it.
 */
import type { ResourceRow, Trouble } from '@systole/api';
import { type Cib, type Configuration, diff, INFINITY } from '@systole/cib';
import { parseDuration, SystoleError } from '@systole/kernel';
import { fromConfiguration, toConfiguration } from '@systole/language/items';
import { mapSets } from '@systole/language/walk';
import { didYouMean } from '@systole/language/suggest';
import { banResource, clearPlacement, moveResource } from '@systole/language/edits/placement';
import { changeConfiguration, liveCib } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { waitUntilIdle } from '../../shell/wait.ts';
import type { WantedState } from '../../shell/wanted-state.ts';
import { present } from '../../shell/time-zone.ts';

/** A move that takes longer than this keeps its preference. */
const MOVE_WAIT_MS = 600_000;

export async function move(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', ...rest] = args;
  const { nodes, resources } = await context.client.status();
  const names = nodes.map((node) => node.name);
  const { node, duration, isKept } = readTarget(rest, names);
  const at = placesOf(resources, id);
  if (node !== undefined && at.length > 0 && at.every((each) => each === node) && duration === undefined) {
    context.remark(`${id} is on ${node} already`);
    return;
  }
  if (node === undefined && at.length === 0)
    throw new SystoleError('refused', `${id} runs nowhere, or is promoted nowhere; name the node`);
  const command = `resource move ${args.join(' ')}`;
  const ids: string[] = [];
  let planned: Cib | undefined;
  const wanted = placedElsewhere(id, node, at);
  const { waitMs = MOVE_WAIT_MS, ...options } = context.options;
  // What is taken back afterwards is waited for here.
  const isTakenBack = !isKept && duration === undefined && context.copy === undefined;
  const committed = await changeConfiguration(
    isTakenBack ? context.withOptions(options) : context,
    command,
    (draft, cib) => {
      ids.push(...moveResource(draft, id, { ...(node === undefined ? {} : { node }), at, ...lifetime(duration) }));
      if (context.options.isDryRun) planned = { ...cib, configuration: draft.finish() };
    },
    [id],
    () => wanted,
  );
  if (planned !== undefined) {
    const { describeInstalled, whyNoMigration } = await import('./why-no-migration.ts');
    for (const text of whyNoMigration(planned, await describeInstalled())) context.remark(text);
  }
  if (committed === undefined || !isTakenBack) return;
  context.committed = committed.version;
  try {
    await waitUntilIdle(context, waitMs, wanted);
  } catch (error) {
    // `failed`: the cluster is idle and has not moved it, so it will not. Otherwise it may still do so.
    if (error instanceof SystoleError && error.code === 'failed') {
      await takeBack(context, command, id, ids);
      throw notMoved(error, id);
    }
    context.remark(`${ids.join(', ')} stays until: systole resource clear ${id}`);
    throw error;
  }
  await takeBack(context, command, id, ids);
}

/** Without the note on a preference that has been taken back since. */
function notMoved({ code, message, details }: SystoleError, id: string): SystoleError {
  const all = (details['troubles'] ?? []) as readonly Trouble[];
  const troubles = all.filter((one) => one.code !== 'move.leftover' || one.about.resource !== id);
  return new SystoleError(code, `${message}; why: systole explain ${id}`, { details: { ...details, troubles } });
}

const keptOff = (id: string, node: string): WantedState => ({
  concerns: ({ resources }) => rowsOf(resources, id),
  unmet: ({ resources }) => (placesOf(resources, id).includes(node) ? [`${id} is still on ${node}`] : []),
});

/** On `node`, or without one no longer where it was. */
function placedElsewhere(id: string, node: string | undefined, before: readonly string[]): WantedState {
  const isAsked = (place: string): boolean => (node === undefined ? !before.includes(place) : place === node);
  return {
    concerns: ({ resources }) => rowsOf(resources, id),
    unmet: ({ resources }) => {
      const places = placesOf(resources, id);
      if (places.length > 0 && places.every(isAsked)) return [];
      return [`${id} ${places.length === 0 ? 'runs nowhere' : `is on ${places.join(', ')}`}`];
    },
  };
}

const rowsOf = (rows: readonly ResourceRow[], id: string): readonly ResourceRow[] =>
  rows.filter((row) => row.id.replace(/:\d+$/, '') === id || row.within === id);

/** Where that is which a move or a ban is about: of a promotable clone the promoted instance, else all of the resource. */
export function placesOf(rows: readonly ResourceRow[], id: string): readonly string[] {
  const own = rowsOf(rows, id);
  return [...new Set(own.filter(({ role }) => role !== 'Unpromoted').flatMap(({ nodes }) => nodes))];
}

/** Removes the preference if nothing would move without it; else says what keeps it. */
async function takeBack(context: Context, command: string, id: string, ids: readonly string[]): Promise<void> {
  const cib = await liveCib(context);
  const after: Cib = {
    ...cib,
    configuration: {
      ...cib.configuration,
      constraints: cib.configuration.constraints.filter((each) => !ids.includes(each.id)),
    },
  };
  const { disturbances } = await import('@systole/diagnostics/decision/plan');
  const moved = disturbances(cib, after, present());
  if (moved.length > 0) {
    context.remark(
      `${ids.join(', ')} stays, because without it: ${moved.join('; ')}. End it with: systole resource clear ${id}`,
    );
    return;
  }
  await changeConfiguration(context, `${command} (done)`, (draft) =>
    draft.remove(ids.filter((each) => draft.find(each) !== undefined)),
  );
}

/** Everything to where it prefers to be: for a while, nothing is sticky. */
export async function relocate(context: Context, args: readonly string[]): Promise<void> {
  const [action = 'show'] = args;
  const cib = await liveCib(context);
  const loose: Cib = { ...cib, configuration: withoutStickiness(cib.configuration) };
  const { disturbances } = await import('@systole/diagnostics/decision/plan');
  const moves = disturbances(cib, loose, present());
  if (action === 'show' || moves.length === 0) {
    context.answer(moves, moves.length === 0 ? 'everything is where it prefers to be' : moves.join('\n'));
    return;
  }
  const { commit } = await import('../../shell/change.ts');
  const { waitMs = MOVE_WAIT_MS, ...options } = context.options;
  const committed = await commit(context.withOptions(options), 'resource relocate', cib, loose);
  if (committed === undefined) return;
  try {
    await waitUntilIdle(context, waitMs);
  } finally {
    // The opposite change, so that what others changed meanwhile stays.
    await context.client.change(diff(loose, { ...loose, configuration: cib.configuration }), {
      command: 'resource relocate (done)',
    });
  }
  const now = await liveCib(context);
  const left = disturbances(now, { ...now, configuration: withoutStickiness(now.configuration) }, present());
  const others = now.version.epoch > cib.version.epoch + 2 ? ' (others changed the configuration meanwhile)' : '';
  if (left.length > 0)
    throw new SystoleError(
      'failed',
      `not everything is where it prefers to be; still to do: ${left.join('; ')}${others}`,
    );
  context.answer(moves, `moved: ${moves.join('; ')}${others}`);
}

/** No stickiness anywhere. The default is 1 for clones, so it is said, not only left out. */
function withoutStickiness(configuration: Configuration): Configuration {
  const items = fromConfiguration(configuration).map((item) =>
    mapSets(item, (set) => ({
      ...set,
      pairs: set.pairs.map((pair) => (pair.name === 'resource-stickiness' ? { ...pair, value: '0' } : pair)),
    })),
  );
  const loose = toConfiguration(items, configuration);
  const id = 'systole-relocate';
  const defaults = {
    id,
    score: INFINITY,
    pairs: [{ id: `${id}-stickiness`, name: 'resource-stickiness', value: '0' }],
  };
  return { ...loose, resourceDefaults: [...loose.resourceDefaults, defaults] };
}

export async function ban(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', ...rest] = args;
  const { nodes, resources } = await context.client.status();
  const { node, duration } = readTarget(
    rest,
    nodes.map((each) => each.name),
  );
  const at = placesOf(resources, id);
  const targets = node === undefined ? at : [node];
  if (targets.length !== 1)
    throw new UsageError(`name the node: ${id} runs ${at.length === 0 ? 'nowhere' : `on ${at.join(', ')}`}`);
  const [target = ''] = targets;
  await changeConfiguration(
    context,
    `resource ban ${args.join(' ')}`,
    (draft) => {
      banResource(draft, id, { node: target, ...lifetime(duration) });
    },
    [],
    () => keptOff(id, target),
  );
  if (duration === undefined) context.remark(`${id} stays off ${target} until: systole resource clear ${id}`);
}

export async function clear(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', node] = args;
  await changeConfiguration(context, `resource clear ${args.join(' ')}`, (draft) => {
    clearPlacement(draft, id, node);
  });
}

/** Until when a constraint holds. */
const lifetime = (duration: number | undefined): { readonly until?: number } =>
  duration === undefined ? {} : { until: Date.now() + duration };

function readTarget(
  args: readonly string[],
  nodes: readonly string[],
): { readonly node?: string; readonly duration?: number; readonly isKept: boolean } {
  let node: string | undefined;
  let duration: number | undefined;
  let isKept = false;
  for (const arg of args) {
    const parsed = parseDuration(arg);
    if (arg === 'keep' || arg === 'force') isKept = arg === 'keep';
    else if (nodes.includes(arg)) node = arg;
    else if (parsed.ok) duration = parsed.value;
    else throw new SystoleError('notFound', `there is no node "${arg}"${didYouMean(arg, nodes)}`);
  }
  return { ...(node === undefined ? {} : { node }), ...(duration === undefined ? {} : { duration }), isKept };
}
