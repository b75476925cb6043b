/** Works out the consequences of losing each node, link, fence device and arbiter. */
import type { Loss, NodeRow } from '@systole/api';
import type { Cib } from '@systole/cib';
import { noneStranded, type StrandedServices } from '@systole/diagnostics/decision/stranded-services';
import { FencingCoverage } from './fencing-coverage.ts';
import { listed, type LossFacts, membersIn } from './loss-facts.ts';
import { missingSoftware } from './missing-software.ts';
import { placementProblems, predictionInput } from './placement.ts';
import { deviceLoss, linkLoss, quorumProblems } from './quorum.ts';

/** Asks the policy engine; it may answer from another process. */
export type Predict = (cib: Cib, lostNode: string) => Promise<StrandedServices>;

export async function analyzeLosses(facts: LossFacts, predict: Predict): Promise<readonly Loss[]> {
  const { nodes, resources } = facts.report;
  const online = nodes.filter(({ state, kind }) => state === 'online' && kind !== 'guest');
  const members = membersIn(facts, 'online');
  const missing = missingSoftware(facts);
  const coverage = new FencingCoverage(facts, missing);
  const input = predictionInput(facts, missing);
  // A member may also run what the status does not list, such as the container of a bundle.
  const hosts = new Set(resources.flatMap((row) => row.nodes));
  const isIdle = (name: string): boolean => !hosts.has(name) && nodes.every(({ kind }) => kind !== 'guest');
  const losses: Loss[] = [];
  for (const { name, kind } of online) {
    const others = members.filter((member) => member !== name);
    const problems = [...(kind === 'member' ? quorumProblems(facts, others) : [])];
    if (others.length > 0) {
      if (coverage.isEnabled && !coverage.canFence(name)) problems.push(coverage.problemOf(name));
      problems.push(
        ...placementProblems(facts, name, isIdle(name) ? noneStranded : await predict(input, name), missing),
      );
    }
    losses.push({ kind: 'node', name, isSurvived: problems.length === 0, problems });
  }
  if (members.length < 2) return losses;
  return [
    ...losses,
    ...facts.links.map((link) => linkLoss(facts, link)),
    ...(coverage.isEnabled ? coverage.devices.map(({ id }) => fenceDeviceLoss(coverage, id, online)) : []),
    ...deviceLoss(facts),
  ];
}

function fenceDeviceLoss(coverage: FencingCoverage, id: string, online: readonly NodeRow[]): Loss {
  const exposed = online
    .map(({ name }) => name)
    .filter((node) => coverage.canFence(node) && !coverage.canFence(node, id));
  const text = `${listed(exposed)} could no longer be fenced`;
  const problem = { kind: 'fencing', text, fix: 'add a second fence device or a watchdog as a fallback' } as const;
  return { kind: 'fence-device', name: id, isSurvived: true, problems: exposed.length === 0 ? [] : [problem] };
}
