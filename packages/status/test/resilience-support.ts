/** Builds clusters for the tests of the resilience analysis. */
import type { StatusReport } from '@systole/api';
import { type Cib, diff, emptyCib, withQuorum } from '@systole/cib';
import { settled, strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { epoch } from '@systole/kernel';
import { editByLines } from '@systole/language/edits/line';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { inject } from '@systole/pe';
import { previewResilience } from '../src/resilience-preview.ts';
import type { LossFacts } from '../src/resilience/loss-facts.ts';
import { readCib } from '../src/status-report.ts';

export const present = { now: 1_800_000_000_000, timeZone: 'UTC' };
export const names = ['n1', 'n2', 'n3'];
export const fence = 'primitive fence stonith:fence_dummy';
export const web = ['primitive web ocf:heartbeat:Dummy', 'location home web 100: n1'];

/** The replicated volume of the resource `wiki`. */
export const volume = [
  'primitive wiki-volume ocf:systole:volume params name=wiki directories=/srv/wiki size=100 minor=100 port=7790 secret=s encrypt=true ' +
    'copies="n1,10.0.0.1,1,/dev/vdb n2,10.0.0.2,2,/dev/vdb" op monitor role=Promoted interval=4s op monitor role=Unpromoted interval=5s',
  'clone wiki-data wiki-volume meta promotable=true clone-max=2 interleave=true',
  'location wiki-data-nodes wiki-data resource-discovery=never -inf: n3',
  'colocation wiki-with-data inf: wiki wiki-data:Promoted',
  'order wiki-after-data Mandatory: wiki-data:promote wiki:start',
];

export function edited(cib: Cib, lines: readonly string[], nodes = names): Cib {
  const known = { now: present.now, node: 'n1', nodes, resources: [] };
  return { ...cib, configuration: editByLines(cib, lines, known).draft.finish() };
}

/** Nodes on which everything that these statements configure is running. */
export function cluster(statements: readonly string[], nodes = names): Cib {
  const lines = [...nodes.map((name) => `node ${name}`), ...statements].map((line) => `configure ${line}`);
  const online = inject(withQuorum(edited(emptyCib, lines, nodes), true), { nodesUp: nodes }, present.now);
  if (!online.ok) throw new Error(online.error.join());
  return settled(online.value, present);
}

/** A database with its primary on n1, whose agent has made these reports. `isScored`: stale replicas keep their promotion score. */
export function replicated(reports: Readonly<Record<string, string>>, isScored = false): Cib {
  let cib = cluster([
    fence,
    'primitive db ocf:heartbeat:Stateful op monitor interval=10s',
    'clone dbs db meta promotable=true',
  ]);
  for (const node of names) {
    const report = reports[node] ?? null;
    const score = isScored || report === null || report === 'in-sync' ? '5' : null;
    cib = withAttributeUpdate(cib, {
      node,
      values: { 'replication-db': report, 'master-db': node === 'n1' ? '10' : score },
    });
  }
  return settled(cib, present);
}

export function factsOf(
  cib: Cib,
  more: Partial<LossFacts> = {},
  quorum: Partial<StatusReport['quorum']> = {},
): LossFacts {
  const reading = readCib(cib, { isQuorate: true, dc: 'n1', at: present.now, timeZone: 'UTC' });
  return {
    cib,
    report: { ...reading, quorum: { state: 'held', reason: '', ...quorum } },
    links: [0],
    readiness: new Map(),
    votes: {},
    membersByAge: names,
    isQuorum: (members) => members.length >= 2,
    at: epoch(present.now),
    timeZone: 'UTC',
    ...more,
  };
}

export const predict = (cib: Cib, node: string) => Promise.resolve(strandedServices(cib, node, present));

/** The warnings that an idle cluster gives before it runs these commands. */
export async function warningsBefore(cib: Cib, lines: readonly string[], known: Partial<LossFacts> = {}) {
  const after = edited(cib, lines);
  const planner = { settle: (given: Cib) => Promise.resolve(settled(given, present)), predict };
  const { weakPoints = [] } = await previewResilience(
    {
      request: { change: diff(cib, after) },
      current: factsOf(cib, known),
      planned: factsOf(after, known),
      isIdle: true,
    },
    { before: planner, after: planner },
  );
  return weakPoints;
}
