/** Works out the consequences of losing each node, link, fence device and arbiter. */
import type { Loss, NodeRow } from '@systole/api';
import { namesIn } from '@systole/api/resource-names';
import { type Cib, clusterRecoveryClass } from '@systole/cib';
import { noneStranded, type StrandedServices } from '@systole/diagnostics/decision/prediction';
import { FencingCoverage } from './fencing-coverage.ts';
import { listed, type LossFacts, membersIn } from './loss-facts.ts';
import { type Missing, missingSoftware } from './missing-software.ts';
import { drainProblems, placementProblems, predictionInput } from './placement.ts';
import { deviceLoss, linkLoss, quorumProblems } from './quorum.ts';
import { storageProblems } from './state-disks.ts';
import { strictVolumeProblems } from './strict-volumes.ts';
import { successorProblems } from './unfit-successors.ts';

/** Asks the policy engine; it may answer from another process. */
export type Predict = (cib: Cib, lostNode: string) => Promise<StrandedServices>;

/** The loss of one node at a time. The caller runs the policy engine, which may be in another process. */
export class NodeLosses {
  readonly #facts: LossFacts;
  readonly #missing: readonly Missing[];
  readonly #hosts: ReadonlySet<string>;
  readonly coverage: FencingCoverage;
  /** The CIB for `strandedServices`. */
  readonly input: Cib;

  constructor(facts: LossFacts) {
    this.#facts = facts;
    this.#missing = missingSoftware(facts);
    this.#hosts = new Set(facts.report.resources.flatMap((row) => row.nodes));
    this.coverage = new FencingCoverage(facts, this.#missing);
    this.input = predictionInput(facts, this.#missing);
  }

  needsPrediction(name: string): boolean {
    // A member may also run what the status does not list, such as the container of a bundle.
    const mayHost = this.#hosts.has(name) || this.#facts.report.nodes.some(({ kind }) => kind === 'guest');
    return mayHost && this.#others(name).length > 0;
  }

  lossOf(name: string, stranded: StrandedServices = noneStranded): Loss {
    const [facts, others, { coverage }] = [this.#facts, this.#others(name), this];
    // Stateless services are recovered without quorum or fencing.
    const needsOnlyANode = others.length > 0 && clusterRecoveryClass(facts.cib.configuration) === 'stateless';
    const isVoter = membersIn(facts, 'online').includes(name);
    const problems = [...(isVoter && !needsOnlyANode ? quorumProblems(facts, others) : [])];
    if (others.length > 0) {
      if (coverage.isEnabled && !needsOnlyANode && !coverage.canFence(name)) problems.push(coverage.problemOf(name));
      problems.push(...placementProblems(facts, name, stranded, this.#missing));
      problems.push(...storageProblems(facts, name, others), ...strictVolumeProblems(facts, name));
      problems.push(...successorProblems(facts, name));
    }
    return {
      kind: 'node',
      name,
      isSurvived: problems.length === 0,
      problems: [...problems, ...drainProblems(stranded, namesIn(facts.report))],
    };
  }

  #others(name: string): readonly string[] {
    return membersIn(this.#facts, 'online').filter((member) => member !== name);
  }
}

export async function analyzeLosses(facts: LossFacts, predict: Predict): Promise<readonly Loss[]> {
  const online = facts.report.nodes.filter(({ state, kind }) => state === 'online' && kind !== 'guest');
  const members = membersIn(facts, 'online');
  const nodeLosses = new NodeLosses(facts);
  const { coverage, input } = nodeLosses;
  const losses: Loss[] = [];
  for (const { name } of online)
    losses.push(nodeLosses.lossOf(name, nodeLosses.needsPrediction(name) ? await predict(input, name) : undefined));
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
