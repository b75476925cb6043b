/** `systole cluster rename`, and `cluster diff`, which shows how the nodes differ. */
import { clusterOption } from '@systole/cib';
import { SystoleError } from '@systole/kernel';
import { table } from '../../render/table.ts';
import type { Context } from '../../shell/context.ts';
import { exitStatus, UsageError } from '../../shell/failure.ts';
import { changeOnAllNodes } from './cluster-settings.ts';

export async function rename(context: Context, [name = '']: readonly string[]): Promise<void> {
  if (!/^[^\s]{1,64}$/.test(name))
    throw new UsageError(`invalid cluster name "${name}": use 1 to 64 characters without whitespace`);
  const { cluster } = await context.client.status();
  if (cluster === name) throw new SystoleError('refused', `the cluster is already named ${name}`);
  if (!(await changeOnAllNodes(context, { type: 'rename', name }, `rename cluster ${cluster} to ${name}`))) return;
  context.renamedTo = name;
  context.answer({ cluster: name, before: cluster }, `renamed cluster ${cluster} to ${name} on all nodes`);
  // Rules may depend on the cluster-name property, so the operator must decide whether to change it.
  const option = clusterOption((await context.client.cib()).configuration, 'cluster-name');
  if (option !== undefined && option !== name)
    context.remark(
      `the cluster-name property, which rules may refer to, is still ${option}; to update it: systole configure property cluster-name=${name}`,
    );
}

interface ProfileRow {
  readonly name: string;
  readonly values: readonly string[];
}

interface NodeProfiles {
  readonly known: readonly { readonly node: string; readonly facts: Readonly<Record<string, string>> }[];
  readonly rows: readonly ProfileRow[];
  readonly differing: readonly ProfileRow[];
  readonly missing: readonly string[];
}

/** The versions, settings and agents of all nodes. Each row has one value for each node that responded. */
export async function nodeProfiles(context: Context): Promise<NodeProfiles> {
  const { parts, missing } = await context.client.gather('likeness');
  const known = parts
    .flatMap(({ node, likeness: facts }) => (facts === undefined ? [] : [{ node, facts }]))
    .toSorted((a, b) => (a.node < b.node ? -1 : 1));
  const names = [...new Set(known.flatMap(({ facts }) => Object.keys(facts)))];
  const rows = names.map((name) => ({ name, values: known.map(({ facts }) => facts[name] ?? 'not set') }));
  return { known, rows, differing: rows.filter(({ values }) => new Set(values).size > 1), missing };
}

/**
 * Shows the versions, settings and agents that differ between nodes; with `all`, also the identical ones. @returns 1 if
 * any differ, like diff(1).
 */
export async function compare(context: Context, [word]: readonly string[]): Promise<number> {
  const { known, rows, differing, missing } = await nodeProfiles(context);
  const nodes = known.map(({ node }) => node);
  const shown = word === 'all' ? rows : differing;
  const answer = {
    nodes: Object.fromEntries(known.map(({ node, facts }) => [node, facts])),
    differing: differing.map(({ name }) => name),
    missing,
  };
  const same = `${nodes.join(', ')} have the same versions, settings and agents`;
  context.answer(answer, () =>
    [
      ...(differing.length === 0 ? [same] : []),
      ...(shown.length === 0 ? [] : [table([['', ...nodes], ...shown.map(({ name, values }) => [name, ...values])])]),
    ].join('\n'),
  );
  if (missing.length > 0) context.remark(`no response from ${missing.join(', ')}`);
  return differing.length === 0 ? exitStatus.done : exitStatus.failed;
}
