/**
 * `systole cluster add`, `replace` and `remove`: changes the nodes of a running cluster. Each can be repeated after an
 * interruption.
 */
import type { NetworkChange, NodeRow } from '@systole/api';
import { clusterMembersMax, SystoleError } from '@systole/kernel';
import { setNodeAttribute } from '@systole/language/edits/edits';
import { changeConfiguration } from '../../shell/change.ts';
import { readCommandOptions } from '../../shell/command-options.ts';
import type { Context } from '../../shell/context.ts';
import { UsageError } from '../../shell/failure.ts';
import { warnOfLowerResilience } from '../../shell/resilience.ts';
import {
  changeOnAllNodes,
  type ClusterSettings,
  clusterSettings,
  lacksTieRule,
  remainingSteps,
  untilVotesSettle,
} from './cluster-settings.ts';
import { drain } from './drain.ts';
import { bothNeededStep, type MemberChange, stepsAfterRemoval, stepsToJoin } from './member-steps.ts';
import { noNode } from './node.ts';
import { isFencingEnabled } from './quorum-settings.ts';
import { drainOptions } from '../../options/members.ts';

const twoNodeMode = { type: 'setQuorum', settings: { two_node: 'auto' } } as const;

function readArguments(args: readonly string[]): { readonly words: readonly string[]; readonly mayDrain: boolean } {
  const { values, positionals } = readCommandOptions(args, drainOptions, { allowPositionals: true });
  if (positionals.length === 0) throw new UsageError('missing argument NODE');
  return { words: positionals, mayDrain: values.drain === true };
}

function refuseUnclean(node: NodeRow | undefined, done: 'replaced' | 'removed'): void {
  if (node?.unclean !== true) return;
  throw new SystoleError(
    'refused',
    `${node.name} is unclean and must be fenced before it can be ${done}; if it cannot be fenced, power it off and run: systole node clearstate ${node.name}`,
  );
}

const stillOnline = (node: string, command: string): SystoleError =>
  new SystoleError(
    'refused',
    `${node} is still a cluster member; first run systole cluster stop on that node, or move its resources and stop it from here: systole cluster ${command} --drain`,
  );

export async function add(context: Context, [name = '', ...addresses]: readonly string[]): Promise<void> {
  const known = (await context.client.status()).nodes.find((node) => node.name === name);
  if (known !== undefined && known.kind !== 'member')
    throw new SystoleError('refused', `${name} is already the name of a remote or guest node`);
  if (known?.state === 'online') throw new SystoleError('refused', `${name} is already a member of the cluster`);
  refuseUnclean(known, 'replaced');
  await prepareJoin(context, name, addresses, known === undefined ? 'new' : 'listed');
}

export async function replace(context: Context, args: readonly string[]): Promise<void> {
  const { words, mayDrain } = readArguments(args);
  const [name = '', ...addresses] = words;
  const members = (await context.client.status()).nodes.filter(({ kind }) => kind === 'member');
  const node = members.find((each) => each.name === name);
  if (node === undefined)
    throw noNode(
      name,
      members.map((each) => each.name),
    );
  refuseUnclean(node, 'replaced');
  if (node.state === 'online') {
    if (!mayDrain) throw stillOnline(name, `replace ${words.join(' ')}`);
    // Have the members check the change before anything moves.
    await context.client.changeNetwork(additionOf(name, addresses, await clusterSettings(context)), true);
    await warnOfLowerResilience(context, { stoppedNode: name });
    if (!(await drain(context, name, 'prepare for its replacement'))) return;
  }
  await prepareJoin(context, name, addresses, 'replaced');
}

/** Lists the node with its addresses, in standby, so that a machine can join under its name. */
async function prepareJoin(
  context: Context,
  name: string,
  addresses: readonly string[],
  kind: 'new' | 'listed' | 'replaced',
): Promise<void> {
  const settings = await clusterSettings(context);
  const others = settings.members.filter((member) => member.name !== name);
  if (others.length >= clusterMembersMax)
    throw new SystoleError('refused', `a cluster can have at most ${clusterMembersMax} nodes`);
  const change = additionOf(name, addresses, settings);

  const members = [...others, { name, votes: 1 }];
  // The quorum settings can be changed only while all nodes are online, so before the new one is listed.
  const enablesTwoNode = lacksTieRule(settings, members) && kind === 'new' && (await isFencingEnabled(context));
  const action =
    kind === 'replaced'
      ? `put ${name} in standby and prepare for its replacement`
      : `add ${name} in standby${enablesTwoNode ? ' and enable two-node mode' : ''}`;
  if (context.options.isDryRun) return void (await changeOnAllNodes(context, change, action));
  await context.client.changeNetwork(change, true);
  if (enablesTwoNode) await context.client.changeNetwork(twoNodeMode);
  // The CIB comes first. A node that the DC finds only in the configuration file may be running, and would be fenced.
  const known = (await context.client.status()).nodes.find((node) => node.name === name);
  if (known?.standby !== true)
    await changeConfiguration(context, `cluster ${kind === 'replaced' ? 'replace' : 'add'} ${name}`, (draft) =>
      setNodeAttribute(draft, [name], 'standby', 'on'),
    );
  await context.client.changeNetwork(change);

  const { configuration } = await context.client.cib();
  const pair = pairOf(settings, members, enablesTwoNode);
  const steps = stepsToJoin({ node: name, settings, configuration, pair }, addresses, kind === 'replaced');
  const result =
    kind === 'replaced'
      ? `${name} is offline and in standby. A new machine can now join under its name.`
      : `Added ${name} in standby. Its vote counts once it has joined.${enablesTwoNode ? ' Two-node mode is enabled.' : ''}`;
  context.answer({ node: name, nextSteps: steps }, `${result}${remainingSteps(steps)}`);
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

/** @param isEnabled Whether two-node mode has been enabled since `settings` were read. */
function pairOf(
  settings: ClusterSettings,
  members: Parameters<typeof lacksTieRule>[1],
  isEnabled: boolean,
): MemberChange['pair'] {
  const { tieRule, ...withoutRule } = settings.quorum;
  if (!lacksTieRule({ ...settings, quorum: withoutRule }, members)) return undefined;
  if (isEnabled || tieRule === 'two_node') return 'twoNodeMode';
  return tieRule === undefined ? 'bothNeeded' : undefined;
}

export async function remove(context: Context, args: readonly string[]): Promise<void> {
  const { words, mayDrain } = readArguments(args);
  const [target = '', extra] = words;
  if (extra !== undefined) throw new UsageError(`unexpected argument "${extra}"`);
  const node = (await context.client.status()).nodes.find((each) => each.name === target);
  const isLiveMember = context.copy === undefined && node?.kind === 'member';
  if (node?.state === 'online') {
    if (!mayDrain || !isLiveMember) throw stillOnline(target, `remove ${target}`);
    await warnOfRemoval(context, target);
    if (!(await drain(context, target, 'remove it'))) return;
  }
  refuseUnclean(node, 'removed');
  const { isDryRun } = context.options;
  // A daemon of an earlier release does not report its quorum settings.
  const hasSettings = context.copy === undefined && (await context.client.network()).quorum !== undefined;
  const settings = hasSettings ? await clusterSettings(context) : undefined;
  // Remove the node from the configuration files too. Otherwise it would be added back and its vote would still count.
  if (node !== undefined && !isDryRun) await context.client.changeNetwork({ type: 'removeNode', name: target });
  // An interrupted run may have removed the node without enabling two-node mode.
  if (node === undefined && settings !== undefined && lacksTieRule(settings, settings.members))
    context.remark(`note: ${bothNeededStep}`);
  const committed = await changeConfiguration(context, `node delete ${target}`, (draft) => {
    if (!draft.nodeNames.includes(target)) throw noNode(target, draft.nodeNames);
    draft.removeNode(target);
  });
  if (settings === undefined || !isLiveMember) return;
  if (committed !== undefined) await untilVotesSettle(context);
  else if (!isDryRun) return; // the user declined
  const pair = await adjustQuorum(context, settings, target);
  if (committed === undefined) {
    if (pair !== undefined) context.remark(pair === 'twoNodeMode' ? 'two-node mode would apply' : bothNeededStep);
    return;
  }
  const steps = stepsAfterRemoval({ node: target, settings, configuration: committed.cib.configuration, pair });
  const mode = pair === 'twoNodeMode' ? ' Two nodes remain, so two-node mode is enabled.' : '';
  const facts = { done: true, version: committed.version, node: target, nextSteps: steps };
  context.answer(facts, `Removed ${target}.${mode}${remainingSteps(steps)}`);
}

/** Enables two-node mode if a pair remains and fencing can resolve a split brain. */
async function adjustQuorum(
  context: Context,
  settings: ClusterSettings,
  removed: string,
): Promise<MemberChange['pair']> {
  const remaining = settings.members.filter(({ name }) => name !== removed);
  const canEnable = await canEnableTwoNodeMode(context, settings, removed);
  return pairOf(settings, remaining, canEnable && (context.options.isDryRun || (await tryTwoNodeMode(context))));
}

async function canEnableTwoNodeMode(context: Context, settings: ClusterSettings, removed: string): Promise<boolean> {
  const remaining = settings.members.filter(({ name }) => name !== removed);
  return (
    lacksTieRule(settings, remaining) &&
    remaining.every(({ isOnline }) => isOnline) &&
    (await isFencingEnabled(context))
  );
}

/** Previews the cluster as it will be without the node and its vote. */
async function warnOfRemoval(context: Context, node: string): Promise<void> {
  const isTwoNode = await canEnableTwoNodeMode(context, await clusterSettings(context), node);
  const quorum = { votes: { [node]: 0 }, ...(isTwoNode ? twoNodeMode.settings : {}) };
  await warnOfLowerResilience(context, { stoppedNode: node, quorum });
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
