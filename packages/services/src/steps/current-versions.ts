/** The edits that make a version the current one, and that retire the stored commands of a release. */
import { type Cib, type VersionKind, versionMetaNames, versionsOf } from '@systole/cib';
import { withValue } from '@systole/language/model/values';
import { editing } from '@systole/procedures/driven-steps';

export const withCurrentVersion = (service: string, kind: VersionKind, version: string | undefined) =>
  editing((draft) => draft.update(withValue(draft.need(service), 'meta', versionMetaNames[kind], version)));

/** The services with the same stored release, including this one. Empty if it has none. */
export function sharingRelease({ configuration }: Cib, service: string): readonly string[] {
  const versions = versionsOf(configuration);
  const own = versions.get(service)?.release;
  return [...versions].flatMap(([name, { release }]) => (release !== undefined && release === own ? name : []));
}

/** The services that share the release lose it too, because its `--run` would also downgrade this one on a new node. */
export const withoutRelease =
  (service: string) =>
  (cib: Cib): Cib =>
    sharingRelease(cib, service).reduce((edited, name) => withCurrentVersion(name, 'release', undefined)(edited), cib);
