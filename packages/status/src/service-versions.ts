/** What the online members report about the files, releases and certificates of services. */
import type { CertificateRow, StatusReport, VersionRow } from '@systole/api';
import {
  type Cib,
  type FileDifferences,
  fitnessOf,
  nodeFacts,
  readFact,
  readFacts,
  transientAttributes,
  versionKinds,
  type VersionReport,
  versionsOf,
} from '@systole/cib';
import { defined } from '@systole/kernel';
import { keepsDataOn } from '@systole/services/keeper/kept-data';
import { rolloutsIn } from '@systole/services/versions/rollouts';

/** What a deploy or an upgrade has changed identically on all nodes is about to be the current version. */
function driftIn(own: VersionReport | undefined, all: readonly VersionReport[]): FileDifferences | undefined {
  const { drift, updated } = own ?? {};
  const isCommon = all.every((one) => one.state === 'excluded' || one.updated?.digest === updated?.digest);
  if (updated === undefined || isCommon) return drift;
  return { paths: [...(drift?.paths ?? []), ...updated.paths], count: (drift?.count ?? 0) + updated.count };
}

export function serviceVersions(cib: Cib): Pick<StatusReport, 'versions' | 'certificates'> {
  const members = cib.status.nodes
    .filter(({ inCluster, join }) => inCluster === 'true' && join === 'member')
    .map((one) => ({ node: one.name ?? one.id, attributes: transientAttributes(one) }));
  const changing = new Map(rolloutsIn(cib).map(({ service, kind }) => [service, kind]));
  const configured = versionsOf(cib.configuration);
  // A first version is on trial before the configuration names it.
  const reported = members.flatMap(({ attributes }) => readFacts(attributes, nodeFacts.versions).map(([name]) => name));
  const reportsOf = (service: string): readonly VersionReport[] =>
    members.flatMap(({ attributes }) => readFact(attributes, nodeFacts.versions, service)?.files ?? []);
  const versions = [...new Set([...configured.keys(), ...reported])].flatMap((service) =>
    versionKinds.flatMap((kind) =>
      members.flatMap(({ node, attributes }): readonly VersionRow[] => {
        const current = configured.get(service)?.[kind];
        const report = readFact(attributes, nodeFacts.versions, service)?.[kind];
        if (current === undefined ? report?.state !== 'failed' : report?.state === 'excluded') return [];
        const { version, awaits, saved, problem, loss, isIncomplete } = report ?? {};
        const drift =
          kind === 'files' && changing.get(service) !== 'files' ? driftIn(report, reportsOf(service)) : undefined;
        const state = fitnessOf({ [kind]: current }, { [kind]: report });
        const facts = defined({ current, version, awaits, drift, saved, loss, isIncomplete, problem: problem?.text });
        const mayBeData = drift !== undefined && keepsDataOn(cib.configuration, service, node);
        const flags = { ...(changing.has(service) && { isChanging: true as const }), ...(mayBeData && { mayBeData }) };
        return [{ service, kind, node, state, ...facts, ...flags }];
      }),
    ),
  );
  const certificates = members.flatMap(({ node, attributes }) =>
    readFacts(attributes, nodeFacts.certificates).flatMap(([service, all]) =>
      all.map((one): CertificateRow => ({ ...one, service, node })),
    ),
  );
  return { ...(versions.length > 0 && { versions }), ...(certificates.length > 0 && { certificates }) };
}
