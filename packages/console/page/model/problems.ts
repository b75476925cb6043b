/** Combines the daemon's findings into problems: one failure is one problem, however many findings it causes. */
import type { Remedy, StatusFinding } from '@systole/api';
import { listOf } from '../format.ts';
import { type Instance, isProblem, isUp, nodesOf } from './states.ts';

export interface Problem {
  /** Stays the same while the problem lasts. */
  readonly key: string;
  /** Problems of the same kind are folded together when there are many. */
  readonly kind: string;
  readonly level: StatusFinding['level'];
  /** What the failure means for users of the service. Shown before anything else. */
  readonly impact?: { readonly isUp: boolean; readonly text: string };
  /** Most severe first. */
  readonly findings: readonly [StatusFinding, ...StatusFinding[]];
  readonly remedies: readonly Remedy[];
}

const resourceFailures: ReadonlySet<string> = new Set(['resource.failed', 'resource.failures', 'resource.nowhere']);
const nodeFailures: ReadonlySet<string> = new Set(['node.offline', 'node.unclean', 'node.fencing', 'node.grace']);

/** `findings` must be sorted by severity, as the daemon sends them. Without quorum this node does not know what runs elsewhere. */
export function problemsOf(
  findings: readonly StatusFinding[],
  instances: readonly Instance[],
  isQuorate: boolean,
): readonly Problem[] {
  const failedNodes = new Set(findings.filter(({ code }) => nodeFailures.has(code)).map(({ about }) => about.node));
  const keyOf = ({ code, about: { resource, node }, text }: StatusFinding): string => {
    if (resource !== undefined && resourceFailures.has(code)) return `resource ${resource}`;
    const isOfFailedNode = nodeFailures.has(code) || (code.startsWith('fencing.') && failedNodes.has(node));
    return isOfFailedNode ? `node ${node}` : `other ${code} ${text}`;
  };
  const byName = Map.groupBy(instances, ({ name }) => name);
  const problems = [...Map.groupBy(findings, keyOf)].map(([key, group]): Problem => {
    const own = group as [StatusFinding, ...StatusFinding[]];
    const [{ level, code, about }] = own;
    const { resource = '' } = about;
    const impact = !isQuorate
      ? undefined
      : key.startsWith('resource ')
        ? resourceImpact(resource, byName.get(resource) ?? [])
        : key.startsWith('node ')
          ? nodeImpact(instances)
          : undefined;
    return {
      key,
      kind: `${level} ${code} ${impact?.isUp}`,
      level,
      ...(impact === undefined ? {} : { impact }),
      findings: own,
      // Dismissing a note would not resolve the problem that it is part of.
      remedies: remediesOf(own.filter((one) => level === 'note' || one.level !== 'note')),
    };
  });
  // An outage comes before a failure from which the service has recovered, whatever the levels of their findings.
  return problems.toSorted((a, b) => Number(a.impact?.isUp === true) - Number(b.impact?.isUp === true));
}

function resourceImpact(name: string, instances: readonly Instance[]): Problem['impact'] {
  if (instances.length === 0) return undefined;
  const running = nodesOf(instances.filter(isUp));
  if (running.length > 0) return { isUp: true, text: `${name} is running on ${listOf(running)}` };
  const changing = instances.find(({ state }) => state === 'changing')?.row;
  if (changing !== undefined)
    return { isUp: false, text: `${name} is ${changing.role.toLowerCase()} on ${listOf(changing.nodes)}` };
  // A failed instance may still be serving, for example with on-fail=ignore or after a failed stop.
  const hasFailed = instances.some(({ state }) => state === 'failed');
  return { isUp: false, text: hasFailed ? `${name} is not healthy on any node` : `${name} is not running on any node` };
}

function nodeImpact(instances: readonly Instance[]): Problem['impact'] {
  if (instances.length === 0) return undefined;
  const affected = instances.filter((one) => isProblem(one) || one.state === 'changing');
  const names = [...new Set(affected.map(({ name }) => name))];
  return names.length === 0
    ? { isUp: true, text: 'Services are running on the other nodes' }
    : { isUp: false, text: `Not running normally: ${listOf(names)}` };
}

function remediesOf(findings: readonly StatusFinding[]): readonly Remedy[] {
  return [...new Map(findings.flatMap(({ cures }) => cures).map((remedy) => [remedy.command, remedy])).values()];
}
