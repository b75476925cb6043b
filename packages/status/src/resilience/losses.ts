/** Works out the consequences of losing each node, link, fence device and arbiter. */
import type { Loss, LossProblem, NodeRow, StatusReport } from '@systole/api';
import { type Cib, clusterOption } from '@systole/cib';
import type { StrandedServices } from '@systole/diagnostics/decision/stranded-services';
import { type Epoch, sh } from '@systole/kernel';
import { FencingCoverage } from './fencing-coverage.ts';

export interface LossFacts {
  readonly cib: Cib;
  readonly report: Pick<StatusReport, 'nodes' | 'resources' | 'failures' | 'quorum'>;
  /** Ids of the configured links. */
  readonly links: readonly number[];
  /** Links on which some member is unreachable. */
  readonly downLinks: readonly number[];
  readonly isQuorum: (members: readonly string[], hasDeviceVote: boolean) => boolean;
  readonly at: Epoch;
  readonly timeZone: string;
}

/** Asks the policy engine; it may answer from another process. */
export type Predict = (cib: Cib, lostNode: string) => Promise<StrandedServices>;

const namesListedMax = 3;

export async function analyzeLosses(facts: LossFacts, predict: Predict): Promise<readonly Loss[]> {
  const { cib, report } = facts;
  const online = report.nodes.filter(({ state, kind }) => state === 'online' && kind !== 'guest');
  const members = online.filter(({ kind }) => kind === 'member').map(({ name }) => name);
  const coverage = new FencingCoverage({ ...facts, members });
  const nodes: Loss[] = [];
  for (const { name, kind } of online) {
    const others = members.filter((member) => member !== name);
    const problems =
      others.length === 0
        ? [lastNodeProblem(facts)]
        : [
            ...(kind === 'member' ? quorumProblems(facts, others) : []),
            ...fencingProblems(coverage, name),
            ...placementProblems(facts, name, await predict(cib, name)),
          ];
    nodes.push({ kind: 'node', name, isSurvived: problems.length === 0, problems });
  }
  if (members.length < 2) return nodes;
  return [
    ...nodes,
    ...facts.links.map((link) => linkLoss(facts, link, members)),
    ...(coverage.isEnabled ? coverage.devices.map(({ id }) => deviceLoss(coverage, id, online)) : []),
    ...arbiterLoss(facts, members),
  ];
}

/** A witness is asked only when its vote is needed, so it is assumed to be available. */
const hasDeviceVote = ({ report: { quorum } }: LossFacts): boolean =>
  quorum.device !== undefined && (quorum.device.kind !== 'arbiter' || quorum.device.hasVoted);

const offlineMembers = ({ report }: LossFacts): readonly string[] =>
  report.nodes.filter(({ kind, state }) => kind === 'member' && state !== 'online').map(({ name }) => name);

function lastNodeProblem(facts: LossFacts): LossProblem {
  const offline = offlineMembers(facts);
  const fix = offline.length === 0 ? 'add a second node' : `bring ${listed(offline)} back online`;
  return { kind: 'quorum', text: 'no other node is online', fix };
}

const keepsRunning = (facts: LossFacts, members: readonly string[], hasVote: boolean): boolean =>
  facts.isQuorum(members, hasVote) || clusterOption(facts.cib.configuration, 'no-quorum-policy') === 'ignore';

function quorumProblems(facts: LossFacts, remaining: readonly string[]): readonly LossProblem[] {
  if (keepsRunning(facts, remaining, hasDeviceVote(facts))) return [];
  return [{ kind: 'quorum', text: `${listed(remaining)} would have no quorum`, fix: quorumFix(facts, remaining) }];
}

function quorumFix(facts: LossFacts, remaining: readonly string[]): string {
  const offline = offlineMembers(facts);
  if (facts.report.quorum.device !== undefined && !hasDeviceVote(facts)) return 'make the arbiter reachable again';
  if (offline.length > 0) return `bring ${listed(offline)} back online`;
  return remaining.length === 1
    ? 'add a third node or an arbiter, or enable two-node mode (systole quorum set two_node auto)'
    : 'add a node or an arbiter, or distribute the votes evenly';
}

function fencingProblems(coverage: FencingCoverage, node: string): readonly LossProblem[] {
  if (!coverage.isEnabled || coverage.canFence(node)) return [];
  return [
    { kind: 'fencing', text: `${node} cannot be fenced, which blocks recovery`, fix: fencingFix(coverage, node) },
  ];
}

function fencingFix(coverage: FencingCoverage, node: string): string {
  const configured = coverage.configuredFor(node);
  const failed = configured.find((id) => coverage.hasFailed(id));
  if (failed !== undefined) return `repair fence device ${failed}, then run: ${sh`systole resource cleanup ${failed}`}`;
  if (configured.length > 0)
    return `make sure that ${listed(configured)} is started, allowed on another node and part of the fencing levels of ${node}`;
  const [existing] = coverage.devices;
  const alternative =
    existing === undefined ? '' : `, or add ${node} to pcmk_host_list or pcmk_host_map of ${existing.id}`;
  return `configure a fence device for ${node}${alternative}`;
}

function placementProblems(
  facts: LossFacts,
  node: string,
  { resources, reasons, missingOn }: StrandedServices,
): readonly LossProblem[] {
  const [first] = resources;
  if (first === undefined) return [];
  const why = reasons.length === 0 ? '' : ` (${reasons.slice(0, namesListedMax).join('; ')})`;
  const text = `${listed(resources)} could not be recovered${why}`;
  const fix =
    missingOn.length > 0
      ? `install the agent and software of ${first} on ${listed(missingOn)}, then run: ${sh`systole resource refresh ${first}`}`
      : placementFix(facts, node, resources);
  return [{ kind: 'placement', text, fix, resources }];
}

function placementFix({ cib, report }: LossFacts, lost: string, resources: readonly string[]): string {
  const [first = ''] = resources;
  if (clusterOption(cib.configuration, 'maintenance-mode')) return 'end maintenance mode: systole maintenance off';
  const failure = report.failures.find(({ resource, node }) => node !== lost && resources.includes(resource));
  if (failure !== undefined)
    return `fix the failure on ${failure.node}, then run: ${sh`systole resource cleanup ${failure.resource}`}`;
  const standby = report.nodes.find((node) => node.name !== lost && node.state === 'online' && node.standby === true);
  if (standby !== undefined) return `take ${standby.name} out of standby: ${sh`systole node online ${standby.name}`}`;
  const isBanned = cib.configuration.constraints.some(({ id }) => id.startsWith(`cli-ban-${first}-on-`));
  if (isBanned) return `remove the ban: ${sh`systole resource clear ${first}`}`;
  return `let another node run ${first}; for details, run: ${sh`systole explain ${first}`}`;
}

/** Without another working link every node is isolated, and services survive only if one node alone has quorum. */
function linkLoss(facts: LossFacts, link: number, members: readonly string[]): Loss {
  const row = { kind: 'link', name: String(link) } as const;
  const others = facts.links.filter((other) => other !== link);
  if (others.some((other) => !facts.downLinks.includes(other))) return { ...row, isSurvived: true, problems: [] };
  const fix = others.length === 0 ? 'add a second link: systole net link add' : `repair link ${others.join(', ')}`;
  const isSurvived = members.some((member) => keepsRunning(facts, [member], hasDeviceVote(facts)));
  const text = isSurvived
    ? 'the nodes would be isolated, and only one could continue'
    : 'the nodes would be isolated, and none would have quorum';
  return { ...row, isSurvived, problems: [{ kind: 'quorum', text, fix }] };
}

function deviceLoss(coverage: FencingCoverage, id: string, online: readonly NodeRow[]): Loss {
  const exposed = online
    .map(({ name }) => name)
    .filter((node) => coverage.canFence(node) && !coverage.canFence(node, id));
  const text = `${listed(exposed)} could no longer be fenced`;
  const problem = { kind: 'fencing', text, fix: 'add a second fence device or a watchdog as a fallback' } as const;
  return { kind: 'fence-device', name: id, isSurvived: true, problems: exposed.length === 0 ? [] : [problem] };
}

function arbiterLoss(facts: LossFacts, members: readonly string[]): readonly Loss[] {
  const { device } = facts.report.quorum;
  if (device === undefined) return [];
  const row = { kind: 'arbiter', name: device.kind === 'arbiter' ? 'arbiter' : `${device.kind} witness` } as const;
  if (keepsRunning(facts, members, false)) return [{ ...row, isSurvived: true, problems: [] }];
  const fix = `bring ${listed(offlineMembers(facts))} back online`;
  return [
    { ...row, isSurvived: false, problems: [{ kind: 'quorum', text: `${listed(members)} would have no quorum`, fix }] },
  ];
}

function listed(names: readonly string[]): string {
  const more = names.length - namesListedMax;
  return more > 0 ? `${names.slice(0, namesListedMax).join(', ')} and ${more} more` : names.join(', ');
}
