/** S98: a service never starts while a service that it needs is down. */
import { resourceIdOf } from '@systole/cib';
import { type ClusterSettings, serverOf } from '../../plan/settings.ts';
import { type Law, servicesOnMembers } from '../shared/law.ts';
import { ServiceProcedures } from '../shared/service-procedures.ts';

/** A monitor interval and its report: the cluster cannot know of a crash earlier. */
const NOTICE_MS = 6000;

export function needsAreMet({ resources }: ClusterSettings): readonly Law[] {
  if (resources.every(({ service }) => service === undefined)) return [];
  const procedures = new ServiceProcedures();
  /** What the operator has asked for. A need is unknown while a procedure may remove it, and stays so after a rollback. */
  const needs = new Map(resources.map(({ id, service }) => [id, service?.needs ?? []]));
  const stoppedAt = new Map<string, number>();
  const partsOf = (name: string): readonly string[] => [
    serverOf(resources, name),
    ...resources.flatMap(({ id, follows }) => (follows === name ? id : [])),
  ];
  const see: Law['see'] = (event, world) => {
    const { command, result } = procedures.see(event) ?? {};
    if (command?.type === 'service' && command.needs !== undefined)
      needs.set(command.resource, result !== undefined && result.rollback === undefined ? command.needs : []);
    if (command?.type === 'service' && command.verb === 'remove')
      for (const [name, others] of needs)
        needs.set(
          name,
          others.filter((other) => other !== command.resource),
        );
    if (event.type !== 'service') return undefined;
    if (event.before === 'started') stoppedAt.set(event.resource, world.now);
    if (event.after !== 'starting') return undefined;
    const isDown = (server: string): boolean =>
      world.now - (stoppedAt.get(server) ?? -Infinity) > NOTICE_MS &&
      !servicesOnMembers(world).some(({ instance, state }) => resourceIdOf(instance) === server && state === 'started');
    const name = resources.find(({ id }) => serverOf(resources, id) === event.resource)?.id ?? '';
    const missing = needs.get(name)?.find((other) => partsOf(other).some(isDown));
    return missing && `${name} starts on ${world.nameOf(event.machine)}, although it needs ${missing}, which is down`;
  };
  return [{ id: 'S98', statement: 'a service never starts while a service that it needs is down', see }];
}
