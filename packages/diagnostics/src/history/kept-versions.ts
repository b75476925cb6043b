/** No undo changes the files or the release on the nodes. These functions say so, and how to go back instead. */
import { type Configuration, type Origin, type VersionKind, versionKinds, versionsOf } from '@systole/cib';
import { sh } from '@systole/kernel';

const wayBack = (service: string, kind: VersionKind): string =>
  kind === 'files'
    ? `run: ${sh`systole service rollback ${service}`}`
    : `deploy the previous release with: ${sh`systole service deploy ${service}`} --run INSTALL_PREVIOUS --undo INSTALL_CURRENT`;

/** Undefined unless the change is part of a publish or a deploy. */
export function whyIrreversible(origin: Origin): string | undefined {
  if (origin.type !== 'service' || !['publish', 'deploy'].includes(origin.verb)) return undefined;
  const { verb, service } = origin;
  return `a ${verb} cannot be undone from the history. To go back, ${wayBack(service, verb === 'publish' ? 'files' : 'release')}`;
}

/** A warning for each version that has been replaced since `earlier`, if its service is in both configurations. */
export function keptVersions(live: Configuration, earlier: Configuration): readonly string[] {
  const old = versionsOf(earlier);
  return [...versionsOf(live)]
    .filter(([service]) => earlier.resources.some(({ id }) => id === service))
    .flatMap(([service, current]) =>
      versionKinds
        .filter((kind) => current[kind] !== undefined && current[kind] !== old.get(service)?.[kind])
        .map((kind) => `${service} keeps its current ${kind}. To go back, ${wayBack(service, kind)}`),
    );
}
