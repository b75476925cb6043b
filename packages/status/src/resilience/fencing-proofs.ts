/** Whether the fencing of each member has ever been seen to work, and which failures it cannot cover. */
import type { FencingEvidence, WeakPoint } from '@systole/api';
import { sh } from '@systole/kernel';
import type { FencingAssessment } from '@systole/stonith';
import { FencingCoverage } from './fencing-coverage.ts';
import { listed, type LossFacts } from './loss-facts.ts';

/** Undefined if fencing is disabled, or there is no other node that could fence. */
export function fencingEvidence(facts: LossFacts, proofs: FencingAssessment['proofs']): FencingEvidence | undefined {
  const coverage = new FencingCoverage(facts, []);
  const members = facts.report.nodes.filter(({ kind }) => kind === 'member').map(({ name }) => name);
  if (!coverage.isEnabled || members.length < 2) return undefined;
  const nodes = members.map((node) => {
    const proof = proofs.find(({ target }) => target === node);
    return {
      node,
      ...(proof === undefined ? {} : { provenAt: proof.at, devices: proof.devices }),
      ...(coverage.canFence(node) ? { testCommand: sh`systole stonith prove ${node}` } : {}),
    };
  });
  return { nodes, limitations: sharedPower(members.filter((node) => coverage.dependsOnBmc(node))) };
}

function sharedPower(nodes: readonly string[]): readonly WeakPoint[] {
  if (nodes.length === 0) return [];
  return [
    {
      text: `IPMI alone does not survive the loss of power to both a node and its BMC: fencing of ${listed(nodes)} could not be confirmed, and recovery would wait for an operator`,
      fix: 'add a switched PDU as a second fencing level, or a watchdog (systole sbd configure)',
    },
  ];
}
