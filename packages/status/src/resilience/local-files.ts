/** Databases whose health check has found files, such as a binary log, outside the storage that moves with them. */
import type { Loss, LossProblem } from '@systole/api';
import { configuredNames } from '@systole/cib';
import { degradedResources } from '@systole/crm';
import { printable } from '@systole/kernel';
import type { LossFacts } from './loss-facts.ts';

/** `report_local_files` in `ra/checks/local-files.sh` writes it. */
const report = /files that a failover leaves behind: (.*); (.*)/su;

export const localFilesIn = (facts: LossFacts): readonly (LossProblem & { readonly node: string })[] =>
  degradedResources(facts.cib, facts.report.resources, facts.at).flatMap(({ resource, node, reason }) => {
    const [, paths, fix] = report.exec(printable(reason)) ?? [];
    if (paths === undefined || fix === undefined) return [];
    const name = configuredNames(facts.cib.configuration).serviceOf(resource);
    return { kind: 'data', node, text: `${name} keeps ${paths} on a local disk, and may not start without that`, fix };
  });

export function withLocalFiles(losses: readonly Loss[], facts: LossFacts): readonly Loss[] {
  const found = localFilesIn(facts);
  return losses.map((loss) => {
    const problems = found.flatMap(({ node, ...problem }) =>
      loss.kind === 'node' && loss.name === node ? problem : [],
    );
    return problems.length === 0 ? loss : { ...loss, isSurvived: false, problems: [...loss.problems, ...problems] };
  });
}
