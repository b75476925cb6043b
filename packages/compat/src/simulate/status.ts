/** The cluster status before and after the transition, as `crm_mon` formats it. */
import { type ClusterState, resourceRows } from '@systole/pe';
import { element } from '../call/result-xml.ts';
import { countResources, type MonitorFacts, scopeOf } from '../monitor/facts.ts';
import type { Section } from '../monitor/sections.ts';
import { managementNotice, statusText } from '../monitor/text.ts';
import { statusElements } from '../monitor/xml.ts';
import type { ReportSection } from './section.ts';

export interface StatusRequest {
  /** The sections to print besides nodes and resources. */
  readonly sections: readonly Section[];
  readonly timeZone: string;
  readonly isLive: boolean;
}

const titles = { cluster_status: 'Current cluster status', revised_cluster_status: 'Revised Cluster Status' } as const;

export function statusSection(name: keyof typeof titles, state: ClusterState, request: StatusRequest): ReportSection {
  const facts: MonitorFacts = {
    state,
    dc: state.nodes.find(({ isDc }) => isDc),
    isQuorate: state.cib.header.hasQuorum ?? false,
    lastChange: { time: '', user: '', client: '', origin: '' },
    fencing: [],
    timeZone: request.timeZone,
    isFile: !request.isLive,
  };
  const shared = {
    selection: {
      sections: new Set<Section>(['nodes', 'resources', ...request.sections]),
      banPrefix: '',
      isFullHistory: false,
    },
    scope: scopeOf(state, {}),
    isByNode: false,
    now: state.now,
  };
  const style = { isBrief: false, isDetailed: false, hasInactive: true, hasTiming: false, hasFailureDetails: true };
  const lines = statusText(facts, { ...shared, ...style }).map((line) => {
    if (line === '') return line;
    return line.startsWith(' ') ? `  ${line}` : `  * ${line}`;
  });
  return { lines: [`${titles[name]}:`, ...lines], xml: [element(name, {}, statusElements(facts, shared))] };
}

/** Reasons why the cluster may do less than the reader expects. They are printed as text only. */
export function notices(state: ClusterState): readonly ReportSection[] {
  const { all, disabled, blocked } = countResources(state);
  const counts = `${disabled} of ${all} resource instances DISABLED and ${blocked} BLOCKED from further action due to failure`;
  return [
    ...(state.options.isMaintenance ? [['', ...managementNotice(state)]] : []),
    ...(disabled + blocked > 0 ? [[counts]] : []),
  ].map((lines) => ({ lines, xml: [] }));
}

/** The revised status in the layout of Pacemaker 2.0, which is the only one that `service-runnable` of booth 1.0 can parse. */
export const boothStatus = (state: ClusterState): ReportSection => ({
  lines: [
    'Revised cluster status:',
    ...resourceRows(state).map(
      ({ id, agent = '', role, nodes }) => ` ${id}\t(${agent}):\t${[role, ...nodes].join(' ')}`,
    ),
  ],
  xml: [],
});
