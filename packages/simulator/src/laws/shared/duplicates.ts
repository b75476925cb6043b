/** The resources with `allow-duplicates`. */
import { resourceIdOf } from '@systole/cib';
import { type ClusterSettings, primitivesOf } from '../../plan/settings.ts';
import { firstNameOf } from '../../world/services/services.ts';

export const idsWithDuplicates = ({ resources }: ClusterSettings): readonly string[] =>
  primitivesOf(resources.filter(({ allowsDuplicates }) => allowsDuplicates === true));

export const mayHaveDuplicates = (settings: ClusterSettings, instance: string): boolean =>
  idsWithDuplicates(settings).includes(resourceIdOf(firstNameOf(instance)));
