/** Warns that a service which runs on one node at a time keeps data that a failover would leave behind. */
import type { ServiceSurvey } from '@systole/api';
import { printable } from '@systole/kernel';
import type { Context } from '../../shell/context.ts';
import type { ServiceRequest } from './request.ts';

/** Names each directory once, although the nodes are surveyed before and after the start. */
export function warnOfLocalData(
  context: Context,
  { name, settings }: ServiceRequest,
  nodes: readonly ServiceSurvey[],
): void {
  if (settings.isStateless || nodes.length < 2) return;
  for (const directory of new Set(nodes.flatMap(({ installation }) => installation?.stateDirectories ?? []))) {
    const warning = printable(
      `warning: ${name} keeps data in ${directory} on a local disk, and Systole does not copy it. After a failover or a move, it ` +
        'runs without that data. Put the directory on shared or replicated storage (docs/how-to/applications.md#keep-the-data-with-the-service)',
    );
    if (!context.remarks.includes(warning)) context.remark(warning);
  }
}
