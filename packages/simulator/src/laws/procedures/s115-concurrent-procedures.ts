/** S115: procedures run together only if their services are unrelated, and then none changes the service of another. Only an addition or a removal runs beside the procedure of a node. */
import { type Cib, hasEnded, isServiceProcedure, type Procedure, proceduresIn } from '@systole/cib';
import { commandLineOf, serviceOf } from '../../plan/services.ts';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';
import { serviceCommandIn, ServiceProcedures } from '../shared/service-procedures.ts';
import { definitionOf, isPartOf } from './s87-service-changes.ts';

const serviceIn = ({ command }: Procedure): string => command.split(' ')[2] ?? '';

const needs = ({ configuration }: Cib, dependent: string, needed: string): boolean =>
  configuration.constraints.some((one) => one.kind === 'order' && one.then === dependent && one.first === needed);

export function proceduresAreIndependent({ resources }: ClusterSettings): Law {
  const procedures = new ServiceProcedures();
  const services = resources.flatMap(({ id, service }) => (service === undefined ? [] : id));
  /** By service, its definition when its last procedure ended. */
  const results = new Map<string, string>();

  const overlap = (cib: Cib): string | undefined => {
    const all = proceduresIn(cib.status);
    const areRelated = (a: Procedure, b: Procedure): boolean =>
      isServiceProcedure(a)
        ? isServiceProcedure(b) && (serviceIn(a) === serviceIn(b) || needs(cib, serviceIn(a), serviceIn(b)))
        : a !== all[0] || !/^service (?:add|remove) /.test(b.command);
    const [pair] = all.flatMap((a) => all.flatMap((b) => (a !== b && areRelated(a, b) ? { a, b } : [])));
    return pair && `"${pair.a.command}" and "${pair.b.command}" are in progress together`;
  };

  const see: Law['see'] = (event) => {
    // Any other command may edit any service.
    if (event.type === 'fault' && event.fault.kind === 'operator' && serviceCommandIn(event) === undefined)
      results.clear();
    const { command, result } = procedures.see(event) ?? {};
    if (event.type !== 'cib') return undefined;
    const { cib } = event;
    if (command === undefined) return overlap(cib);
    const own = serviceOf(command);
    results.delete(own);
    // A removal also deletes the constraints with which other services refer to this one.
    if (command.type === 'service' && command.verb === 'remove')
      for (const [other, text] of results) if (text.includes(`"${own}`)) results.delete(other);
    if (result === undefined) return overlap(cib);
    const definition = (service: string): string => definitionOf(cib, (id) => isPartOf(service, id));
    const concurrent = proceduresIn(cib.status)
      .filter((one) => !hasEnded(one))
      .map(serviceIn);
    const changed = services.find(
      (one) => results.has(one) && !concurrent.includes(one) && results.get(one) !== definition(one),
    );
    results.set(own, definition(own));
    return changed === undefined
      ? overlap(cib)
      : `"${commandLineOf(command)}" has changed the definition of ${changed}`;
  };
  return {
    id: 'S115',
    statement: 'only procedures of unrelated services run together, and none changes another service',
    see,
  };
}
