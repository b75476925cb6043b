/** The resources that the laws exempt because of their recovery class. */
import { emptyConfiguration, type RecoveryClass, recoveryClass, resourceIdOf } from '@systole/cib';
import { configurationFor } from '../../configuration/cluster-configuration.ts';
import { type ClusterSettings, primitivesOf } from '../../plan/settings.ts';
import { firstNameOf } from '../../world/services/services.ts';

/** A resource must also declare `allow-duplicates`, so that a wrong class cannot exempt one that has state. */
function idsOfClass(settings: ClusterSettings, classes: readonly RecoveryClass[]): readonly string[] {
  const declared = primitivesOf(settings.resources.filter(({ allowsDuplicates }) => allowsDuplicates === true));
  if (declared.length === 0) return declared;
  const configuration = configurationFor(settings, emptyConfiguration);
  return declared.filter((id) => classes.includes(recoveryClass(configuration, id)));
}

export const idsWithDuplicates = (settings: ClusterSettings): readonly string[] =>
  idsOfClass(settings, ['stateless', 'dependent']);

export const statelessIds = (settings: ClusterSettings): readonly string[] => idsOfClass(settings, ['stateless']);

export const isInstanceOf = (ids: readonly string[], instance: string): boolean =>
  ids.includes(resourceIdOf(firstNameOf(instance)));
