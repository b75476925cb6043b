/** `systole node`: node status, standby, maintenance and fencing. */
import type { NodeRow } from '@systole/api';
import { declaredDown, isOnlyByWatchdog, SystoleError } from '@systole/kernel';
import { factsOf, namedNodes, noNode } from '@systole/language/edits/operation';
import { table } from '../../render/table.ts';
import { letReplicasCatchUp } from '../../shell/broken-replicas.ts';
import { changeConfiguration, type Edit } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { waitIfAsked } from '../../shell/wait.ts';
import { emptied, outOfStandby, type WantedState } from '@systole/diagnostics/outcome/wanted-state';
import { beginStandby, endStandby, setNodeAttribute, standbyArguments } from '@systole/language/edits/edits';
import { readValues } from '@systole/language/model/values';
import { preparationOf } from '../cluster/new-machines.ts';

export async function show(context: Context, args: readonly string[]): Promise<void> {
  const [status, cib] = await Promise.all([context.client.status(), context.client.cib()]);
  const { fromConfiguration } = await import('@systole/language/model/items');
  const items = fromConfiguration(cib.configuration).filter((item) => item.kind === 'node');
  const [wanted] = args;
  const rows = wanted === undefined ? status.nodes : [nodeNamed(status.nodes, wanted)];
  const described = rows.map((node) => {
    const item = items.find((each) => each.id === node.name);
    return { ...node, attributes: item === undefined ? {} : Object.fromEntries(readValues(item, 'attributes')) };
  });
  context.answer(
    described,
    table(
      described.map((node) => [
        node.name,
        stateOf(node),
        node.isDc ? 'DC' : '',
        Object.entries(node.attributes)
          .map(([name, value]) => `${name}=${value}`)
          .join(' '),
      ]),
    ),
  );
}

function nodeNamed(nodes: readonly NodeRow[], name: string): NodeRow {
  const names = nodes.map((node) => node.name);
  const found = nodes[names.indexOf(name)];
  if (found === undefined) throw noNode(name, names);
  return found;
}

const stateOf = (node: NodeRow): string =>
  [
    node.unclean === true ? 'UNCLEAN' : node.state,
    node.standby === true ? 'standby' : '',
    node.maintenance === true ? 'maintenance' : '',
  ]
    .filter((word) => word !== '')
    .join(', ');

export async function standby(context: Context, args: readonly string[]): Promise<void> {
  const { names, isTransient } = standbyArguments(args);
  const nodes = await nodesOf(context, names);
  await letReplicasCatchUp(context, nodes);
  await changeNodes(context, 'standby', nodes, (draft) => beginStandby(draft, nodes, isTransient), emptied(nodes));
  for (const node of isTransient && !context.options.isDryRun ? nodes : [])
    context.remark(`${node} is in standby until it leaves the cluster or you run: systole node online ${node}`);
}

export async function online(context: Context, args: readonly string[]): Promise<void> {
  const nodes = await nodesOf(context, args);
  await prepareNewMachines(context, nodes);
  await changeNodes(
    context,
    'online',
    nodes,
    (draft, { status }) => endStandby(draft, nodes, status),
    outOfStandby(nodes),
  );
}

/** The services of a new machine may have been installed since it joined. */
async function prepareNewMachines(context: Context, nodes: readonly string[]): Promise<void> {
  if (context.options.isDryRun || context.copy !== undefined) return;
  const [cib, status] = await Promise.all([context.client.cib(), context.client.status()]);
  for (const { name, state, standby: isInStandby } of status.nodes)
    if (nodes.includes(name) && state === 'online' && isInStandby === true && preparationOf(cib, name) !== undefined)
      await (await import('../cluster/boot-units.ts')).disableUnitsAtBoot(context, cib, name);
}

export async function maintenance(context: Context, args: readonly string[]): Promise<void> {
  const nodes = await nodesOf(context, args);
  await changeNodes(context, 'maintenance', nodes, (draft) => setNodeAttribute(draft, nodes, 'maintenance', 'true'));
}

export async function ready(context: Context, args: readonly string[]): Promise<void> {
  const nodes = await nodesOf(context, args);
  await changeNodes(context, 'ready', nodes, (draft) => setNodeAttribute(draft, nodes, 'maintenance', undefined));
}

const nodesOf = async (context: Context, args: readonly string[]): Promise<readonly string[]> =>
  namedNodes(args, factsOf(await context.client.status(), Date.now()));

/** The attribute that each command sets, for its JSON result. */
const results = {
  standby: { standby: 'on' },
  online: { standby: null },
  maintenance: { maintenance: 'true' },
  ready: { maintenance: null },
} as const;

async function changeNodes(
  context: Context,
  word: keyof typeof results,
  nodes: readonly string[],
  edit: Edit,
  wanted?: WantedState,
): Promise<void> {
  const committed = await changeConfiguration(
    context,
    `node ${word} ${nodes.join(' ')}`,
    edit,
    [],
    wanted && (() => wanted),
  );
  if (committed !== undefined) context.answer({ nodes, ...results[word], version: committed.version }, '');
}

export async function fence(context: Context, args: readonly string[]): Promise<void> {
  const [target = '', action = 'reboot'] = args;
  const { nodes, resources } = await context.client.status();
  const node = nodeNamed(nodes, target);
  const bundle = resources.find(({ id, inside }) => id === target && inside !== undefined)?.within;
  const machine = bundle ?? node.machine;
  if (machine !== undefined)
    throw new SystoleError(
      'refused',
      `${target} is a guest node and has no fence device; restart its resource instead: systole resource restart ${machine}`,
    );
  const running = resources.filter((resource) => resource.nodes.includes(target)).map((resource) => resource.id);
  const what =
    running.length === 0
      ? 'It is not running any resources.'
      : `${running.join(', ')} will then be started on other nodes.`;
  const { confirmDeparture } = await import('../../shell/procedure.ts');
  const prompt = { question: `Fence ${target} (${action})? ${what}`, isAlwaysAsked: true };
  if (action !== 'on' && !(await confirmDeparture(context, target, 'fence', prompt))) return;
  const done = await context.client.fence({ target, action: action as 'reboot' | 'off' | 'on' });
  await waitIfAsked(context);
  const result = action === 'on' ? 'powered on' : isOnlyByWatchdog(done.devices) ? declaredDown : 'fenced';
  context.answer(done, `${target} was ${result}${done.reason === '' ? '' : `: ${done.reason}`}`);
}

export async function clearState(context: Context, args: readonly string[]): Promise<void> {
  const [target = ''] = args;
  const { nodes, lockspaces = [] } = await context.client.status();
  // A lockspace can still wait for a node that is no longer configured.
  const isAwaited = lockspaces.some(({ waitsFor }) => waitsFor?.what === 'proof' && waitsFor.nodes.includes(target));
  if (!isAwaited && nodeNamed(nodes, target).state === 'online')
    throw new SystoleError('refused', `cannot confirm that ${target} is down: it is online`);
  const question = `If ${target} is still running resources, they will run twice and may corrupt data. Are you sure that it is powered off?`;
  if (!(await context.confirm(question))) return;
  await context.client.confirmDown({ target });
  await waitIfAsked(context);
  context.answer({ node: target, confirmed: true }, `${target} is confirmed down`);
}

export async function readmit(context: Context, args: readonly string[]): Promise<void> {
  const [target] = await nodesOf(context, args);
  if (target === undefined) return;
  await context.client.readmitNode({ target });
  context.answer({ node: target, readmitted: true }, `${target} can now rejoin`);
}
