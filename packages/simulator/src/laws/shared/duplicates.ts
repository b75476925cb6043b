/** The resources with `allow-duplicates`. */
import { resourceIdOf } from '@systole/cib';
import { type ClusterSettings, primitivesOf } from '../../plan/settings.ts';
import { firstNameOf } from '../../world/services/services.ts';

export const idsWithDuplicates = ({ resources }: ClusterSettings): readonly string[] =>
  primitivesOf(resources.filter(({ allowsDuplicates }) => allowsDuplicates === true));

export const isInstanceOf = (ids: readonly string[], instance: string): boolean =>
  ids.includes(resourceIdOf(firstNameOf(instance)));
