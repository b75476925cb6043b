/** `systole cluster add` and `remove`: changes the nodes of a running cluster. Both can be repeated after an interruption. */
import type { NetworkChange } from '@systole/api';
import { clusterMembersMax, SystoleError } from '@systole/kernel';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { changeConfiguration } from '../../shell/change.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import {
  changeOnAllNodes,
  type ClusterSettings,
  clusterSettings,
  remainingSteps,
  untilVotesSettle,
} from './cluster-settings.ts';
import { noNode } from './node.ts';
import { fencingDelayStep, isFencingEnabled } from './quorum-settings.ts';

const twoNodeMode = { type: 'setQuorum', settings: { two_node: 'auto' } } as const;

const bothNeededStep =
  'With two nodes, quorum needs both, so losing either node stops all resources. Add an arbiter (systole quorum device add), or set up fencing and enable two-node mode: systole quorum set two_node auto';

export async function add(context: Context, [name = '', ...given]: readonly string[]): Promise<void> {
  const [settings, { nodes }] = await Promise.all([clusterSettings(context), context.client.status()]);
  const known = nodes.find((node) => node.name === name);
  if (known !== undefined && known.kind !== 'member')
    throw new SystoleError('refused', `${name} is already the name of a remote or guest node`);
  if (known?.state === 'online') throw new SystoleError('refused', `${name} is already a member of the cluster`);
  if (known?.unclean === true)
    throw new SystoleError('refused', `${name} is unclean and must be fenced before it can be replaced`);
  const others = settings.members.filter((member) => member.name !== name);
  if (others.length >= clusterMembersMax)
    throw new SystoleError('refused', `a cluster can have at most ${clusterMembersMax} nodes`);
  const change = additionOf(name, given, settings);

  const isPair = lacksTieRule(settings, [...others, { name, votes: 1 }]);
  // The quorum settings can be changed only while all nodes are online, so before the new one is listed.
  const enablesTwoNode = isPair && known === undefined && (await isFencingEnabled(context));
  const action = `add ${name} in standby${enablesTwoNode ? ' and enable two-node mode' : ''}`;
  if (enablesTwoNode && !context.options.isDryRun) {
    await context.client.changeNetwork(change, true);
    await context.client.changeNetwork(twoNodeMode);
  }
  if (!(await changeOnAllNodes(context, change, action))) return;
  await changeConfiguration(context, `cluster add ${name}`, (draft) =>
    setNodeAttribute(draft, [name], 'standby', 'on'),
  );

  const address = given.length === 0 ? settings.links.map(() => 'ADDRESS').join(',') : given.join(',');
  const steps = [
    ...(settings.quorum.device === 'disk'
      ? ['Give it a slot on the witness disk: systoled --config /etc/systole/systole.yaml --make-witness']
      : []),
    'Print the join token on this node: systole cluster token',
    `On ${name}, run: systole cluster join TOKEN --node ${name} --address ${address}`,
    `On ${name}, run: systole cluster enable && systole cluster start`,
    `Set up a fence device for ${name}, and check it: systole stonith verify`,
    ...(isPair ? [enablesTwoNode ? fencingDelayStep : bothNeededStep] : []),
    `Let ${name} run resources: systole node online ${name}`,
  ];
  const mode = enablesTwoNode ? ' Two-node mode is enabled.' : '';
  context.answer(
    { node: name, nextSteps: steps },
    `Added ${name} in standby. Its vote counts once it has joined.${mode}${remainingSteps(steps)}`,
  );
}

function additionOf(name: string, given: readonly string[], { links, members }: ClusterSettings): NetworkChange {
  if (!/^[A-Za-z0-9]([A-Za-z0-9._-]{0,62}[A-Za-z0-9])?$/.test(name))
    throw new UsageError(`invalid node name "${name}": use up to 64 letters, digits, dots, hyphens and underscores`);
  if (given.length > 0 && given.length !== links.length)
    throw new UsageError(`expected one address per link (${links.length}), found ${given.length}`);
  const others = members.filter((member) => member.name !== name);
  for (const address of given) {
    const owner = others.find(({ addresses }) => Object.values(addresses).includes(address));
    if (owner !== undefined) throw new SystoleError('refused', `${address} is already the address of ${owner.name}`);
  }
  const own = Object.fromEntries(given.map((address, index) => [String(links[index]?.id), address]));
  const addresses = Object.fromEntries(others.map((member) => [member.name, member.addresses]));
  return { type: 'addNode', name, addresses: { ...addresses, [name]: own } };
}

/** Whether these nodes are a pair in which neither could have quorum alone. */
function lacksTieRule(
  { quorum }: ClusterSettings,
  members: readonly { readonly name: string; readonly votes: number }[],
): boolean {
  const voters = members.filter(({ votes }) => votes > 0);
  const isEvenPair = voters.length === 2 && voters.every(({ votes }) => votes === 1);
  return isEvenPair && quorum.tieRule === undefined && quorum.device === undefined;
}

export async function remove(context: Context, [target = '']: readonly string[]): Promise<void> {
  const { nodes } = await context.client.status();
  const node = nodes.find((each) => each.name === target);
  if (node?.state === 'online') {
    throw new SystoleError(
      'refused',
      `${target} is still a cluster member; first run systole cluster stop on that node`,
    );
  }
  if (node?.unclean === true)
    throw new SystoleError('refused', `${target} is unclean and must be fenced before it can be removed`);
  const isLive = context.copy === undefined;
  const { isDryRun } = context.options;
  // Remove the node from the configuration files too. Otherwise it would be added back and its vote would still count.
  if (node !== undefined && !isDryRun) await context.client.changeNetwork({ type: 'removeNode', name: target });
  await changeConfiguration(context, `node delete ${target}`, (draft) => {
    if (!draft.nodeNames.includes(target)) throw noNode(target, draft.nodeNames);
    draft.removeNode(target);
  });
  if (!isLive || node?.kind !== 'member') return;
  await adjustQuorum(context, target);
}

/** Enables two-node mode if a pair remains and fencing can resolve a split brain. */
async function adjustQuorum(context: Context, removed: string): Promise<void> {
  const { quorum } = await context.client.network();
  if (quorum === undefined) return; // a daemon of an earlier release
  const settings = await clusterSettings(context);
  const remaining = settings.members.filter(({ name }) => name !== removed);
  const isPair = lacksTieRule(settings, remaining);
  const canEnable = isPair && remaining.every(({ isOnline }) => isOnline) && (await isFencingEnabled(context));
  if (context.options.isDryRun) {
    if (isPair) context.remark(canEnable ? 'two-node mode would be enabled' : bothNeededStep);
    return;
  }
  await untilVotesSettle(context);
  const isEnabled = canEnable && (await tryTwoNodeMode(context));
  const steps = [
    `Delete the fence device of ${removed}, or remove ${removed} from its pcmk_host_list`,
    `On ${removed}, delete /etc/systole and /var/lib/systole. If you cannot, rotate the cluster key: systole key rotate`,
    ...(isPair ? [isEnabled ? fencingDelayStep : bothNeededStep] : []),
  ];
  const mode = isEnabled ? ' Two nodes remain, so two-node mode is enabled.' : '';
  const facts = { done: true, version: context.committed, node: removed, nextSteps: steps };
  context.answer(facts, `Removed ${removed}.${mode}${remainingSteps(steps)}`);
}

/** The node is removed by now, so a refusal, for example during a rolling upgrade, must not fail the command. */
async function tryTwoNodeMode(context: Context): Promise<boolean> {
  try {
    await context.client.changeNetwork(twoNodeMode);
    return true;
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    context.remark(`warning: could not enable two-node mode: ${error.message}`);
    return false;
  }
}
