/** The rule for every file that replaces the configuration: an omission removes no service without `--prune`, or a confirmation of the plan. */
import { allPrimitives, type Configuration, configuredNames, type Primitive } from '@systole/cib';
import { SystoleError } from '@systole/kernel';

const isFenceDevice = ({ agent }: Primitive): boolean => agent?.class === 'stonith';

/** Also names a part of a service that otherwise stays. A fence device counts only if no other one remains. */
export function omittedServices(before: Configuration, after: Configuration): readonly string[] {
  const remaining = allPrimitives(after.resources);
  const [kept, hasFencing] = [new Set(remaining.map(({ id }) => id)), remaining.some(isFenceDevice)];
  const omitted = allPrimitives(before.resources).filter(
    (one) => !kept.has(one.id) && !(hasFencing && isFenceDevice(one)),
  );
  return omitted.length === 0 ? [] : configuredNames(before).all(omitted.map(({ id }) => id));
}

/** `--force` accepts the risks of other steps, so it does not imply a removal. @throws SystoleError `refused` */
export function needPrune(removed: readonly string[], mayRemove: boolean, toKeep: string, option = '--prune'): void {
  if (removed.length === 0 || mayRemove) return;
  throw new SystoleError(
    'refused',
    `the file omits ${removed.join(', ')}; nothing was changed. To stop and remove what it omits, use ${option}, which keeps the data. ${toKeep}`,
    { details: { removed } },
  );
}
