/** Objects to `allow-duplicates` on resources that store data. They never inherit it. */
import { allPrimitives, type Configuration, recoveryOf, statesIn } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { Finding } from './finding.ts';
import { error } from './violation.ts';

export function unsafeDuplicates(configuration: Configuration): readonly Finding[] {
  const stateOf = statesIn(configuration);
  return configuration.resources.flatMap((top) =>
    allPrimitives([top])
      .filter((one) => recoveryOf(configuration, one.id).allowance !== undefined && stateOf(one, top) === 'data')
      .map(({ id }) =>
        error(
          ['resource.unsafeDuplicates', id],
          `${id} stores data but has allow-duplicates=true, so it runs twice in a split brain and can corrupt its data`,
          sh`systole resource meta ${id} set allow-duplicates false`,
        ),
      ),
  );
}
