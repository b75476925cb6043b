/** The constraints of `--with`. The other service never moves, stops or waits for the sake of the one that follows it. */
import { type Colocation, type Configuration, type Constraint, INFINITY, withPurpose } from '@systole/cib';
import { serviceNamed } from '../parts.ts';
import { isPromotable } from './adoption.ts';
import { layoutOf } from './layout.ts';
import { awaitedBy } from './needs.ts';
import { orderOf } from './resources.ts';

/** @throws SystoleError if there is no such service, or if the two would wait for each other. */
export function companionConstraints(
  configuration: Configuration,
  [name, other]: readonly [string, string],
  freeId: (base: string) => string,
): readonly Constraint[] {
  const awaited = awaitedBy(configuration, name, other, 'with');
  const hasPrimary = isPromotable(layoutOf(configuration, serviceNamed(configuration, other)));
  const colocation: Colocation = {
    kind: 'colocation',
    id: freeId(`${name}-with-${other}`),
    score: INFINITY,
    dependent: name,
    ...(hasPrimary ? { primary: other, primaryRole: 'Promoted' } : { primary: awaited.first ?? other }),
    influence: false,
  };
  const order = orderOf(name, { id: freeId(`${name}-follows-${other}`), awaited });
  return [withPurpose(colocation, 'with'), withPurpose(order, 'with')];
}
