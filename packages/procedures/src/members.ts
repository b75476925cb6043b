/**
 * `cluster add`, `replace` and `remove`. Each has a plan, which only checks and describes, and steps, which take the turn
 * and make the plan again.
 */
import type { NetworkChange } from '@systole/api';
import { clusterOption, dataNodesOf, mayStillRun, soleCopyOf, volumesOf } from '@systole/cib';
import { clusterMembersMax, sh, SystoleError } from '@systole/kernel';
import { didYouMean } from '@systole/language/text/suggest';
import { drain, type DrainPlan, lacksTieRule, planDrain } from './drain.ts';
import { call, type ClusterSettings, type Observation, type Steps } from './host.ts';
import { type Claim, isOnline, refused, type Run } from './run.ts';
import { addressMoves, addressOn, moveVolumeAddresses } from './volume-addresses.ts';

export interface MemberRequest {
  readonly kind: 'add' | 'replace' | 'remove';
  readonly node: string;
  /** The new machine's addresses, one per link. Multicast links need none. */
  readonly addresses: readonly string[];
  readonly mayDrain: boolean;
}

export interface MemberPlan {
  /** Present if the node is online. */
  readonly drain?: DrainPlan;
  /** The change of the configuration files. */
  readonly change: NetworkChange;
  readonly enablesTwoNode: boolean;
  /** Set if two nodes without a quorum device result: whether one of them alone has quorum. */
  readonly pair: 'twoNodeMode' | 'bothNeeded' | undefined;
}

export const twoNodeMode = { type: 'setQuorum', settings: { two_node: 'auto' } } as const;

export function claimOf({ kind, node, addresses, mayDrain }: MemberRequest): Claim {
  const words = [node, ...addresses].map((word) => sh`${word}`);
  return { kind, node, command: ['cluster', kind, ...words, ...(mayDrain ? ['--drain'] : [])].join(' ') };
}

/** @throws SystoleError if the change is not possible, or not safe now. */
export function* planMemberChange(run: Run, request: MemberRequest): Steps<MemberPlan> {
  const { kind, node } = request;
  const seen = yield* run.begin(claimOf(request));
  checkNode(request, seen);
  if (kind !== 'add') needNoLocalData(node, seen);
  if (kind !== 'add' && !run.options.isForced) needOtherCopies(node, seen);
  const change = kind === 'remove' ? ({ type: 'removeNode', name: node } as const) : additionOf(request, seen.settings);
  const isMember = isOnline(seen, node);
  // The members cannot check the removal of one of themselves.
  if (!isMember || kind !== 'remove') yield* run.changeSettings(change, true);
  return { change, ...quorumAfter(request, seen), ...(isMember ? { drain: yield* planDrain(run, node) } : {}) };
}

function checkNode(request: MemberRequest, seen: Observation): void {
  const { kind, node, mayDrain } = request;
  const members = seen.status.nodes.filter((row) => row.kind === 'member').map(({ name }) => name);
  if (kind === 'add') {
    if (seen.status.nodes.some((row) => row.name === node && row.kind !== 'member'))
      throw refused(`${node} is already the name of a remote or guest node`);
    if (isOnline(seen, node)) throw refused(`${node} is already a member of the cluster`);
    if (members.filter((name) => name !== node).length >= clusterMembersMax)
      throw refused(`a cluster can have at most ${clusterMembersMax} nodes`);
  } else if (!members.includes(node) && seen.cib.status.procedure === undefined)
    throw new SystoleError('notFound', `there is no node "${node}"${didYouMean(node, members)}`);
  if (isOnline(seen, node) && !mayDrain)
    throw refused(
      `${node} is still a cluster member; first run systole cluster stop on that node, or move its resources and stop it from here: systole ${claimOf({ ...request, mayDrain: true }).command}`,
    );
  const running = mayStillRun(seen.cib, node);
  if (running !== undefined) throw refused(`${running.text}; ${running.advice}`);
}

/** A new machine of the same name would start the service without its data. `--force` does not say what to do about that. */
function needNoLocalData(node: string, { cib: { configuration } }: Observation): void {
  const { service } = [...dataNodesOf(configuration).values()].find((one) => one.node === node) ?? {};
  if (service === undefined) return;
  throw refused(
    `${node} has the only copy of the data of ${service}. First copy or restore that data to another node, and bind the service to it: ` +
      `${sh`systole service abandon-data ${service}`} NODE. A stopped service stays stopped`,
  );
}

function needOtherCopies(node: string, { cib }: Observation): void {
  const volume = volumesOf(cib.configuration).find((one) => soleCopyOf(cib, one)?.node === node);
  if (volume === undefined) return;
  const other = volume.copies.find((one) => one.node !== node)?.node ?? '';
  throw refused(
    `${node} has the only current copy of the data of ${volume.name}. Keep it online until ${other} has been synchronized. If its data is lost permanently, first run: ${sh`systole service promote ${volume.name} ${other}`}`,
  );
}

function additionOf({ node, addresses: given }: MemberRequest, { links, members }: ClusterSettings): NetworkChange {
  const others = members.filter(({ name }) => name !== node);
  for (const address of given) {
    const owner = others.find(({ addresses }) => Object.values(addresses).includes(address));
    if (owner !== undefined) throw refused(`${address} is already the address of ${owner.name}`);
  }
  const own = Object.fromEntries(given.map((address, index) => [String(links[index]?.id), address]));
  const addresses = Object.fromEntries(others.map((member) => [member.name, member.addresses]));
  return { type: 'addNode', name: node, addresses: { ...addresses, [node]: own } };
}

/** Two-node mode is enabled for a new pair if fencing can resolve a split brain. That needs all nodes to be online. */
function quorumAfter({ kind, node }: MemberRequest, seen: Observation): Pick<MemberPlan, 'enablesTwoNode' | 'pair'> {
  const { settings, cib } = seen;
  const others = settings.members.filter(({ name }) => name !== node);
  const members = kind === 'remove' ? others : [...others, { votes: 1 }];
  const enablesTwoNode =
    lacksTieRule(settings, members) &&
    (kind === 'remove' ? others : settings.members).every((member) => member.isOnline) &&
    kind !== 'replace' &&
    clusterOption(cib.configuration, 'fencing-enabled');
  const { tieRule, ...withoutRule } = settings.quorum;
  if (!lacksTieRule({ ...settings, quorum: withoutRule }, members)) return { enablesTwoNode, pair: undefined };
  const pair = tieRule === undefined ? 'bothNeeded' : undefined;
  return { enablesTwoNode, pair: enablesTwoNode || tieRule === 'two_node' ? 'twoNodeMode' : pair };
}

/** Returns what was done. */
export const changeMember = (run: Run, request: MemberRequest): Steps<MemberPlan> =>
  run.exclusively(claimOf(request), steps(run, request));

function* steps(run: Run, request: MemberRequest): Steps<MemberPlan> {
  let plan = yield* planMemberChange(run, request);
  if (plan.drain !== undefined) {
    yield* drain(run, request.node);
    plan = yield* planMemberChange(run, { ...request, mayDrain: false });
  }
  const warning = heldLocksWarning(yield* run.observe(), request.node);
  if (warning !== undefined) yield* call('remark', warning);
  return yield* request.kind === 'remove' ? remove(run, request, plan) : prepareJoin(run, request, plan);
}

/** The lockspaces in which a node may hold locks. */
export const lockspacesOf = ({ status }: Observation, node: string): readonly string[] =>
  (status.lockspaces ?? [])
    .filter(
      ({ members, waitsFor }) =>
        members.includes(node) || (waitsFor?.what === 'proof' && waitsFor.nodes.includes(node)),
    )
    .map(({ name }) => name);

/** Without fencing, a lost node is not unclean, but its lockspaces wait for it. Removing the node does not release them. */
function heldLocksWarning(seen: Observation, node: string): string | undefined {
  const lockspaces = lockspacesOf(seen, node);
  if (lockspaces.length === 0) return undefined;
  const advice = sh`To unblock the other nodes, power it off and run: systole node clearstate ${node}`;
  return `warning: ${node} still holds DLM locks (${lockspaces.join(', ')}), and may be writing to shared storage. ${advice}`;
}

/** Lists the node with its addresses, in standby, so that a machine can join under its name. */
function* prepareJoin(run: Run, { node, addresses }: MemberRequest, plan: MemberPlan): Steps<MemberPlan> {
  // The quorum settings can be changed only while all nodes are online, so before the new one is listed.
  if (plan.enablesTwoNode) yield* run.changeSettings(twoNodeMode);
  const { settings } = yield* run.observe();
  const moves = settings.links.flatMap(({ id }, index) => {
    const address = addresses[index];
    return address === undefined ? [] : addressMoves(node, addressOn(settings, node, id), address);
  });
  // The CIB comes first. A node that the DC finds only in the configuration file may be running, and would be fenced.
  yield* run.step(`adding ${node} to the configuration files`, {
    beginsStandby: true,
    edit: (draft) => moveVolumeAddresses(draft, moves),
    remains: sh`${node} stays in standby, and may be missing from the configuration files. Add it (systole cluster add ${node}), or remove it (systole cluster remove ${node}).`,
  });
  yield* run.changeSettings(plan.change);
  return plan;
}

function* remove(run: Run, request: MemberRequest, plan: MemberPlan): Steps<MemberPlan> {
  const { node } = request;
  const before = yield* run.observe();
  if (before.cib.configuration.nodes.some(({ name }) => name === node)) {
    // In standby, the node gets no resources if it returns before it is deleted.
    yield* run.step(`removing ${node} from the configuration files`, {
      beginsStandby: true,
      remains: sh`${node} may be partly removed. Remove it (systole cluster remove ${node}), or stop its daemon and add it again (systole cluster add ${node}).`,
    });
    // The files come first, or the DC would add the node again.
    yield* run.changeSettings(plan.change);
  }
  yield* run.step(`removing the vote of ${node}`, { edit: (draft) => draft.removeNode(node) });
  yield* run.untilVotesSettle();
  const quorum = quorumAfter(request, yield* run.observe());
  try {
    if (quorum.enablesTwoNode) yield* run.changeSettings(twoNodeMode);
    return { ...plan, ...quorum };
  } catch (error) {
    // The node is removed by now, so a refusal must not fail the command.
    if (!(error instanceof SystoleError)) throw error;
    yield* call('remark', `warning: could not enable two-node mode: ${error.message}`);
    return { ...plan, enablesTwoNode: false, pair: 'bothNeeded' };
  }
}
