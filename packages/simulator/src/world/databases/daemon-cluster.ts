/** The replication core's cluster, through a simulated daemon. A write is as slow and as uncertain as the cluster makes it. */
import { type Cib, type Copies, type CopiesRequest, copyRecordOf, replicationAttribute } from '@systole/cib';
import { type Answer, nodeState, transientAttributes } from '@systole/crm';
import type { NodeRequest } from '@systole/node';
import type { Cluster, Steps } from '@systole/ra/replication/member';
import {
  type Announcement,
  formatAnnouncement,
  parseAnnouncement,
  replicationRecordOf,
} from '@systole/ra/replication/record';
import { databaseIds } from '../../plan/databases.ts';
import { Unavailable } from './database-agent.ts';

export interface DaemonAccess {
  readonly node: string;
  readonly nodes: readonly string[];
  readonly delay: () => Steps;
  /** Undefined while the daemon is down. */
  readonly cib: () => Cib | undefined;
  readonly ask: (request: NodeRequest) => Steps<Answer>;
  readonly copies: (request: CopiesRequest) => Steps<Copies | undefined>;
}

const positionAttribute = `${databaseIds.primitive}-position`;
const reportAttribute = replicationAttribute(databaseIds.primitive);

const valueOf = (cib: Cib, node: string, name: string): string | undefined =>
  transientAttributes(nodeState(cib, node)).get(name);

export function daemonCluster({ node, nodes, delay, cib, ask, copies }: DaemonAccess): Cluster {
  function* current(): Steps<Cib | undefined> {
    yield* delay();
    return cib();
  }

  function* set(name: string, value: string | undefined): Steps<boolean> {
    const known = yield* current();
    if (known !== undefined && valueOf(known, node, name) === value) return true;
    return (yield* ask({ type: 'setAttributes', node, values: { [name]: value ?? null } })).ok;
  }

  return {
    *read() {
      const [first, second] = [yield* current(), yield* current()];
      if (first === undefined || second === undefined) throw new Unavailable();
      const [announcements, reports] = [new Map<string, Announcement>(), new Map<string, string>()];
      for (const one of nodes) {
        const [announcement, report] = [
          parseAnnouncement(valueOf(first, one, positionAttribute) ?? ''),
          valueOf(first, one, reportAttribute),
        ];
        if (announcement !== undefined) announcements.set(one, announcement);
        if (report !== undefined) reports.set(one, report);
      }
      const stored = copyRecordOf(second, databaseIds.primitive);
      return { stored, record: replicationRecordOf(stored), announcements, reports };
    },
    *copies(replace) {
      yield* delay();
      return yield* copies({ resource: databaseIds.primitive, ...(replace && { replace }) });
    },
    announce: (announcement) => set(positionAttribute, announcement && formatAnnouncement(announcement)),
    setScore: (score) => set(`master-${databaseIds.primitive}`, score?.toString().toUpperCase()),
    report: (state) => set(reportAttribute, state),
  };
}
