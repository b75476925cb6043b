/** Resource status rows for programs: the status report plus each resource's agent and boolean flags. */
import type { ClusterState, Replica } from '../observe/cluster-state.ts';
import { type ReportOptions, reportStatus, type ResourceReport } from './status-report.ts';

export interface ResourceStatusRow extends ResourceReport {
  readonly id: string;
  readonly managed: boolean;
  readonly failed: boolean;
  readonly agent?: string;
  readonly group?: string;
  readonly parts?: readonly string[];
  readonly inside?: string;
}

const unmanaged: readonly string[] = ['unmanaged', 'maintenance', 'blocked'];

export const resourceRows = (clusterState: ClusterState, options?: ReportOptions): readonly ResourceStatusRow[] =>
  reportStatus(clusterState, options).resources.map((row) => {
    const [instance] = clusterState.instancesByConfigId.get(row.rsc) ?? [clusterState.instanceById.get(row.rsc)];
    const replica = instance?.kind === 'primitive' ? instance.replica : undefined;
    const agent = instance?.kind === 'primitive' ? (replica?.child ?? instance).agent : undefined;
    const parts =
      agent && [agent.class, agent.provider, agent.type].filter((part) => part !== undefined && part !== '');
    const group = instance?.parent?.kind === 'group' ? instance.parent.configId : undefined;
    return {
      ...row,
      // Pacemaker shows the node of a shutdown lock here. Readers of these rows take `nodes` for where the resource runs.
      ...(row.role === 'Stopped' && row.flags.includes('locked') ? { nodes: [] } : {}),
      id: row.rsc,
      managed: !row.flags.some((flag) => unmanaged.includes(flag)),
      failed: row.flags.includes('failed'),
      ...(parts === undefined ? {} : { agent: parts.join(':') }),
      ...(group === undefined || group === row.within ? {} : { group }),
      ...(replica === undefined ? {} : partsOf(replica, row.rsc)),
    };
  });

const partsOf = ({ container, ip, child }: Replica, own: string): Pick<ResourceStatusRow, 'parts' | 'inside'> => ({
  parts: [container, ip].flatMap((part) => (part === undefined || part.id === own ? [] : [part.id])),
  ...(child === undefined ? {} : { inside: child.configId }),
});
