/**
 * Findings about DLM lockspaces that are blocked. Cluster file systems and shared volume groups hang in the meantime.
 */
import type { LockspaceRow, StatusFinding, StatusReport } from '@systole/api';
import { sh } from '@systole/kernel';
import { formatSpan } from '../text/time.ts';

/** Shorter waits are a normal part of a membership change. */
const shortMs = 1000;

export const lockWaits = ({
  lockspaces = [],
  nodes,
}: Pick<StatusReport, 'lockspaces' | 'nodes'>): readonly StatusFinding[] =>
  lockspaces.flatMap(({ name, waitsFor }) =>
    waitsFor === undefined || waitsFor.forMs < shortMs ? [] : [lockWait(name, waitsFor, nodes)],
  );

function lockWait(
  name: string,
  { what, nodes, forMs }: NonNullable<LockspaceRow['waitsFor']>,
  configured: StatusReport['nodes'],
): StatusFinding {
  const [first = ''] = nodes;
  const nodeList = nodes.join(', ');
  const since = `lockspace ${name} has been blocked for ${formatSpan(forMs)}`;
  const rest = { about: first === '' ? {} : { node: first }, cures: [] };
  switch (what) {
    case 'proof':
      return {
        ...rest,
        code: 'locks.proof',
        level: 'error',
        text: `${since}: waiting until ${nodeList} ${nodes.length === 1 ? 'is' : 'are'} fenced or back online`,
        // A removed node cannot be fenced, and has no finding of its own that would say what to do.
        advice: configured.some((node) => node.name === first)
          ? 'check whether fencing is in progress: systole stonith history'
          : sh`${first} is no longer configured, so power it off manually and run: systole node clearstate ${first}`,
      };
    case 'quorum':
      return {
        ...rest,
        code: 'locks.quorum',
        level: 'error',
        text: `${since}: waiting for quorum`,
        advice: 'see which nodes are missing: systole quorum status',
      };
    case 'report':
      return {
        ...rest,
        code: 'locks.report',
        level: 'warning',
        text: `${since}: waiting for ${nodeList} to report its lockspaces`,
        advice: 'if that node runs a release without lock manager support, upgrade it',
      };
    case 'stop':
      return {
        ...rest,
        code: 'locks.stop',
        level: 'warning',
        text: `${since}: waiting for the kernel on ${nodeList} to stop the lockspace`,
        advice: 'check that node: dmesg, systole history events',
      };
  }
}
