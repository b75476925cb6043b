/**
 * `systole resource move`, `ban`, `clear` and `relocate`. A move adds a location constraint, waits until the resource
 * has moved, and removes the constraint if the resource would stay without it.
 */
import type { ResourceRow, StatusFinding } from '@systole/api';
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

/** Default timeout for a move. After a timeout, the constraint is left in place. */
const MOVE_WAIT_MS = 600_000;

export async function move(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', ...rest] = args;
  const { nodes, resources } = await context.client.status();
  const names = nodes.map((node) => node.name);
  const { node, duration, isKept } = readTarget(rest, names);
  const at = placesOf(resources, id);
  if (node !== undefined && at.length > 0 && at.every((each) => each === node) && duration === undefined) {
    context.remark(`${id} is already on ${node}`);
    return;
  }
  if (node === undefined && at.length === 0)
    throw new SystoleError('refused', `${id} is not running or not promoted on any node; specify the target node`);
  const command = `resource move ${args.join(' ')}`;
  const ids: string[] = [];
  let planned: Cib | undefined;
  const wanted = placedElsewhere(id, node, at);
  const { waitMs = MOVE_WAIT_MS, ...options } = context.options;
  // If the constraint will be removed afterwards, this function does the waiting instead of `changeConfiguration`.
  const isTemporary = !isKept && duration === undefined && context.copy === undefined;
  const committed = await changeConfiguration(
    isTemporary ? context.withOptions(options) : context,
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
  if (committed === undefined || !isTemporary) return;
  context.committed = committed.version;
  try {
    await waitUntilIdle(context, waitMs, wanted);
  } catch (error) {
    // `failed` means that the cluster is idle and will not move the resource. After any other error it still might.
    if (error instanceof SystoleError && error.code === 'failed') {
      await removeConstraints(context, command, id, ids);
      throw notMoved(error, id);
    }
    context.remark(`${ids.join(', ')} remains in effect; remove it with: systole resource clear ${id}`);
    throw error;
  }
  await removeConstraints(context, command, id, ids);
}

/** Builds the error for a failed move, dropping the finding about the constraint that has just been removed. */
function notMoved({ code, message, details }: SystoleError, id: string): SystoleError {
  const all = (details['troubles'] ?? []) as readonly StatusFinding[];
  const troubles = all.filter((one) => one.code !== 'move.leftover' || one.about.resource !== id);
  return new SystoleError(code, `${message}; for details: systole explain ${id}`, {
    details: { ...details, troubles },
  });
}

const bannedFrom = (id: string, node: string): WantedState => ({
  concerns: ({ resources }) => rowsOf(resources, id),
  unmet: ({ resources }) => (placesOf(resources, id).includes(node) ? [`${id} is still on ${node}`] : []),
});

/** The resource runs on `node` or, if no node is given, on none of its previous nodes. */
function placedElsewhere(id: string, node: string | undefined, before: readonly string[]): WantedState {
  const isAsked = (place: string): boolean => (node === undefined ? !before.includes(place) : place === node);
  return {
    concerns: ({ resources }) => rowsOf(resources, id),
    unmet: ({ resources }) => {
      const places = placesOf(resources, id);
      if (places.length > 0 && places.every(isAsked)) return [];
      return [`${id} ${places.length === 0 ? 'is not running' : `is on ${places.join(', ')}`}`];
    },
  };
}

const rowsOf = (rows: readonly ResourceRow[], id: string): readonly ResourceRow[] =>
  rows.filter((row) => row.id.replace(/:\d+$/, '') === id || row.within === id);

/**
 * Returns the nodes that a move or ban applies to: those of the promoted instances for a promotable clone, otherwise
 * all that run the resource.
 */
export function placesOf(rows: readonly ResourceRow[], id: string): readonly string[] {
  const own = rowsOf(rows, id);
  return [...new Set(own.filter(({ role }) => role !== 'Unpromoted').flatMap(({ nodes }) => nodes))];
}

/** Removes the move's constraints if no resource would move as a result. Otherwise explains why they are kept. */
async function removeConstraints(context: Context, command: string, id: string, ids: readonly string[]): Promise<void> {
  const cib = await liveCib(context);
  const after: Cib = {
    ...cib,
    configuration: {
      ...cib.configuration,
      constraints: cib.configuration.constraints.filter((each) => !ids.includes(each.id)),
    },
  };
  const { disturbances, textsOf } = await import('@systole/diagnostics/decision/plan');
  const moved = textsOf(disturbances(cib, after, present()));
  if (moved.length > 0) {
    context.remark(
      `${ids.join(', ')} remains in effect, because without it the cluster would: ${moved.join('; ')}. Remove it with: systole resource clear ${id}`,
    );
    return;
  }
  await changeConfiguration(context, `${command} (done)`, (draft) =>
    draft.remove(ids.filter((each) => draft.find(each) !== undefined)),
  );
}

/** Moves all resources to their preferred nodes by temporarily disabling stickiness. */
export async function relocate(context: Context, args: readonly string[]): Promise<void> {
  const [action = 'show'] = args;
  const cib = await liveCib(context);
  const loose: Cib = { ...cib, configuration: withoutStickiness(cib.configuration) };
  const { disturbances, textsOf } = await import('@systole/diagnostics/decision/plan');
  const moves = textsOf(disturbances(cib, loose, present()));
  if (action === 'show' || moves.length === 0) {
    context.answer(moves, moves.length === 0 ? 'all resources are on their preferred nodes' : moves.join('\n'));
    return;
  }
  const { commit } = await import('../../shell/change.ts');
  const { waitMs = MOVE_WAIT_MS, ...options } = context.options;
  const committed = await commit(context.withOptions(options), 'resource relocate', cib, loose);
  if (committed === undefined) return;
  try {
    await waitUntilIdle(context, waitMs);
  } finally {
    // Apply the inverse change instead of restoring the old CIB, so that concurrent changes are kept.
    await context.client.change(diff(loose, { ...loose, configuration: cib.configuration }), {
      command: 'resource relocate (done)',
    });
  }
  const now = await liveCib(context);
  const left = disturbances(now, { ...now, configuration: withoutStickiness(now.configuration) }, present());
  const others = now.version.epoch > cib.version.epoch + 2 ? ' (the configuration was changed concurrently)' : '';
  if (left.length > 0)
    throw new SystoleError(
      'failed',
      `some resources are not on their preferred nodes; remaining actions: ${textsOf(left).join('; ')}${others}`,
    );
  context.answer(moves, `moved: ${moves.join('; ')}${others}`);
}

/** Sets all stickiness to 0. The default must be set explicitly too, because clones default to 1. */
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
    throw new UsageError(`specify a node: ${id} is ${at.length === 0 ? 'not running' : `running on ${at.join(', ')}`}`);
  const [target = ''] = targets;
  await changeConfiguration(
    context,
    `resource ban ${args.join(' ')}`,
    (draft) => {
      banResource(draft, id, { node: target, ...lifetime(duration) });
    },
    [],
    () => bannedFrom(id, target),
  );
  if (duration === undefined)
    context.remark(`${id} is banned from ${target} until you run: systole resource clear ${id}`);
}

export async function clear(context: Context, args: readonly string[]): Promise<void> {
  const [id = '', node] = args;
  await changeConfiguration(context, `resource clear ${args.join(' ')}`, (draft) => {
    clearPlacement(draft, id, node);
  });
}

/** Converts a duration to the constraint's expiry time. */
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
