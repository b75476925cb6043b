/** The edits that make a version the current one, and that retire the stored commands of a release. */
import { type Cib, type VersionKind, versionMetaNames, versionsOf } from '@systole/cib';
import { withValue } from '@systole/language/model/values';
import { editing } from '@systole/procedures/driven-steps';

export const withCurrentVersion = (service: string, kind: VersionKind, version: string | undefined) =>
  editing((draft) => draft.update(withValue(draft.need(service), 'meta', versionMetaNames[kind], version)));

/** The services that share the release lose it too, because its `--run` would also downgrade this one on a new node. */
export const withoutRelease =
  (service: string) =>
  (cib: Cib): Cib => {
    const versions = versionsOf(cib.configuration);
    const retired = versions.get(service)?.release;
    return [...versions]
      .filter(([, { release }]) => release !== undefined && release === retired)
      .reduce((edited, [name]) => withCurrentVersion(name, 'release', undefined)(edited), cib);
  };
