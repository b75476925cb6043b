/** The conditions of a member's machine that it has published. */
import type { NodeRow } from '@systole/api';
import { attributesOn, type Cib, nodeFacts, readFact } from '@systole/cib';
import { defined } from '@systole/kernel';

export function publishedProblemsOf(cib: Cib, node: string): Partial<NodeRow> {
  const attributes = attributesOn(cib, node);
  return defined({
    diskProblem: readFact(attributes, nodeFacts.diskProblem),
    disk: readFact(attributes, nodeFacts.diskHealth),
    diskStall: readFact(attributes, nodeFacts.diskStall),
    lowDiskSpace: readFact(attributes, nodeFacts.lowDiskSpace),
    fullRunDirectory: readFact(attributes, nodeFacts.fullRunDirectory),
    linkTrackingProblem: readFact(attributes, nodeFacts.linkTrackingProblem),
    dnsProblem: readFact(attributes, nodeFacts.dnsProblem),
    pendingRestart: readFact(attributes, nodeFacts.pendingRestart),
    uncleanReboot: readFact(attributes, nodeFacts.uncleanReboot),
  });
}
