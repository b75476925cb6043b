/** The names of the resources in a status report. It loads almost no code, so the console's page can use it. */
import { ResourceNames } from '@systole/cib/resource-names';
import type { ResourceRow } from './status.ts';

export { ResourceNames };

type Rows = readonly Pick<ResourceRow, 'id' | 'within' | 'group' | 'partOf'>[];

const known = new WeakMap<Rows, ResourceNames>();

export function namesIn({ resources }: { readonly resources: Rows }): ResourceNames {
  const names = known.get(resources) ?? new ResourceNames(resources);
  known.set(resources, names);
  return names;
}
