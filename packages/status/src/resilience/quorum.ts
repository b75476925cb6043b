/** Predicts whether quorum holds after the loss of a node, a link or the quorum device. */
import { splitBrainFindings } from '@systole/admission/lint/split';
import type { Loss, LossProblem, WeakPoint } from '@systole/api';
import { clusterOption, clusterRecoveryClass, fenceDevicesIn } from '@systole/cib';
import { runsWithoutQuorum } from '@systole/crm';
import { sh } from '@systole/kernel';
import { listed, type LossFacts, membersIn, pairFix } from './loss-facts.ts';

/** The members that cannot use the arbiter or witness. */
const cutOffFromDevice = ({ readiness }: LossFacts): readonly string[] =>
  [...readiness].filter(([, { deviceProblem }]) => deviceProblem !== undefined).map(([node]) => node);

/** A witness votes only when its vote is needed. An arbiter that only some members reach may not vote for all of them together. */
function hasDeviceVote(facts: LossFacts, members: readonly string[]): boolean {
  const { device } = facts.report.quorum;
  const cutOff = cutOffFromDevice(facts);
  if (device === undefined || device.hasOldLease === true || members.some((member) => cutOff.includes(member)))
    return false;
  return device.kind !== 'arbiter' || device.hasVoted || cutOff.length > 0;
}

function keepsRunning(facts: LossFacts, members: readonly string[], hasVote = hasDeviceVote(facts, members)): boolean {
  return facts.isQuorum(members, hasVote) || runsWithoutQuorum(facts.cib, members);
}

export function quorumProblems(facts: LossFacts, remaining: readonly string[]): readonly LossProblem[] {
  const offline = membersIn(facts, 'absent');
  if (remaining.length === 0)
    return [
      {
        kind: 'quorum',
        text: 'no other node is online',
        fix: offline.length === 0 ? 'add a second node' : bringBack(offline),
      },
    ];
  if (keepsRunning(facts, remaining)) return leaseProblems(facts, remaining);
  const problem = (why: string, fix: string): readonly LossProblem[] => [
    { kind: 'quorum', text: `${listed(remaining)} would have no quorum${why}`, fix },
  ];
  if (facts.report.quorum.device !== undefined && keepsRunning(facts, remaining, true))
    return problem(` without the vote of the ${deviceName(facts)}`, deviceFix(facts));
  if (offline.length > 0)
    return problem(`, because ${listed(offline)} ${offline.length === 1 ? 'is' : 'are'} offline`, bringBack(offline));
  const uneven = Object.entries(facts.votes).filter(([, votes]) => votes !== 1);
  if (uneven.length > 0) {
    const counts = uneven.map(([node, votes]) => `${node} has ${votes} votes`);
    const equal = uneven.map(([node]) => sh`${`${node}=1`}`).join(' ');
    return problem(
      ` (${listed(counts)})`,
      `add a node or an arbiter, or give each node one vote: systole quorum votes ${equal}`,
    );
  }
  // In two-node mode both sides of a split keep quorum, which only a fence device can resolve.
  const { configuration } = facts.cib;
  const isTwoNodeSafe =
    clusterOption(configuration, 'fencing-enabled') && fenceDevicesIn(configuration.resources).length > 0;
  const twoNode = isTwoNodeSafe ? ', or enable two-node mode: systole quorum set two_node auto' : '';
  return problem('', pairFix(facts) ?? `add a third node or an arbiter${twoNode}`);
}

/** A node that fails cannot release a witness's lease, and the others get the vote only once it has expired. */
function leaseProblems(facts: LossFacts, remaining: readonly string[]): readonly LossProblem[] {
  const online = membersIn(facts, 'online');
  const holder = facts.membersByAge.find((member) => online.includes(member));
  const isLeased = (facts.report.quorum.device?.kind ?? 'arbiter') !== 'arbiter' && !keepsRunning(facts, online, false);
  if (!isLeased || holder === undefined || remaining.includes(holder)) return [];
  const text = `${listed(remaining)} would have no quorum until ${holder}'s lease of the ${deviceName(facts)} has expired`;
  return [{ kind: 'quorum', text, fix: bringBack(membersIn(facts, 'absent')), isFailureOnly: true }];
}

const bringBack = (offline: readonly string[]): string => `bring ${listed(offline)} back online`;

function deviceName({ report: { quorum } }: LossFacts): string {
  return { arbiter: 'arbiter', disk: 'disk witness', http: 'http witness' }[quorum.device?.kind ?? 'arbiter'];
}

function deviceFix(facts: LossFacts): string {
  const cutOff = cutOffFromDevice(facts);
  const problem = facts.readiness.get(cutOff[0] ?? '')?.deviceProblem;
  if (problem === undefined && facts.report.quorum.device?.hasOldLease === true)
    return 'wait up to 20 s, until the lease of a node that failed has expired';
  if (problem === undefined) return `make the ${deviceName(facts)} reachable again`;
  return `make the ${deviceName(facts)} reachable and usable from ${listed(cutOff)} (${problem})`;
}

export function deviceWeakPoints(facts: LossFacts): readonly WeakPoint[] {
  const cutOff = cutOffFromDevice(facts);
  if (facts.report.quorum.device === undefined || cutOff.length === 0) return [];
  return [{ text: `${listed(cutOff)} cannot use the ${deviceName(facts)}`, fix: deviceFix(facts) }];
}

export function deviceLoss(facts: LossFacts): readonly Loss[] {
  if (facts.report.quorum.device === undefined) return [];
  const members = membersIn(facts, 'online');
  const row = { kind: 'arbiter', name: deviceName(facts) } as const;
  if (keepsRunning(facts, members, false)) return [{ ...row, isSurvived: true, problems: [] }];
  const text = `${listed(members)} would have no quorum`;
  return [
    { ...row, isSurvived: false, problems: [{ kind: 'quorum', text, fix: bringBack(membersIn(facts, 'absent')) }] },
  ];
}

/** The pairs of members, such as `n1 and n2`, between which a link is down in either direction. */
function pairsDownOn({ readiness }: LossFacts, link: number): readonly string[] {
  const pairs = [...readiness].flatMap(([node, { downLinks = [] }]) =>
    downLinks.filter((down) => down.link === link).map(({ peer }) => [node, peer].toSorted().join(' and ')),
  );
  return [...new Set(pairs)].toSorted();
}

const repair = (links: readonly number[]): string =>
  `repair link ${links.join(', ')}; for details, run: systole net link show`;

export const linkWeakPoints = (facts: LossFacts): readonly WeakPoint[] =>
  facts.links.flatMap((link) => {
    const pairs = pairsDownOn(facts, link);
    return pairs.length === 0 ? [] : [{ text: `link ${link} is down between ${listed(pairs)}`, fix: repair([link]) }];
  });

/** Members without another working link between them lose contact. If that is all of them, one must have quorum alone. */
export function linkLoss(facts: LossFacts, link: number): Loss {
  const row = { kind: 'link', name: String(link) } as const;
  const members = membersIn(facts, 'online');
  const others = facts.links.filter((other) => other !== link);
  const down = others.map((other) => pairsDownOn(facts, other));
  const cut = down[0]?.filter((pair) => down.every((pairs) => pairs.includes(pair)));
  if (cut?.length === 0) return { ...row, isSurvived: true, problems: [] };
  const fix = others.length === 0 ? 'add a second link: systole net link add' : repair(others);
  const result = (isSurvived: boolean, text: string): Loss => ({
    ...row,
    isSurvived,
    problems: [{ kind: 'quorum', text, fix }],
  });
  if (cut !== undefined && cut.length < (members.length * (members.length - 1)) / 2)
    return result(true, `${listed(cut)} would lose contact, and one node of each pair would be excluded`);
  if (clusterRecoveryClass(facts.cib.configuration) === 'stateless')
    return result(true, 'the nodes would be isolated, and each would have the floating IP addresses');
  const [split] = splitBrainWeakPoints(facts);
  if (split !== undefined) return { ...row, isSurvived: false, problems: [{ kind: 'fencing', ...split }] };
  if (pairFix(facts) !== undefined && members.every((member) => keepsRunning(facts, [member])))
    return result(
      true,
      'the nodes would be isolated, and each would keep its resources, because neither can be fenced',
    );
  return members.some((member) => keepsRunning(facts, [member]))
    ? result(true, 'the nodes would be isolated, and only one could continue')
    : result(false, 'the nodes would be isolated, and none would have quorum');
}

/** What goes wrong if several members keep running on their own, and nothing ensures that only one survives. */
export function splitBrainWeakPoints(facts: LossFacts): readonly WeakPoint[] {
  const { configuration } = facts.cib;
  const alone = membersIn(facts, 'online').filter((member) => keepsRunning(facts, [member], false));
  if (alone.length < 2) return [];
  if (!clusterOption(configuration, 'fencing-enabled'))
    return [{ text: `in a split brain, ${listed(alone)} would each run all resources`, fix: enableFencing(facts) }];
  const nodes = configuration.nodes.filter(({ name }) => alone.includes(name));
  return splitBrainFindings({ ...configuration, nodes }).map(({ text, advice }) => ({ text, fix: advice }));
}

export function enableFencing(facts: LossFacts): string {
  const enable = 'systole configure property fencing-enabled=true';
  const forPair = pairFix(facts);
  return forPair === undefined
    ? `set up a fence device or a watchdog, then run: ${enable}`
    : `${forPair}. Then run: ${enable}`;
}
