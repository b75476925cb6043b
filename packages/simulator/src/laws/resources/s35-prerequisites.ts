/**
 * S35: resource ordering holds across transitions. A resource's prerequisites are the earlier members of its group and
 * the resource that it is configured `with`. Deleting or renaming a resource removes its constraints.
 */
import { resourceIdOf } from '@systole/cib';
import type { ClusterSettings } from '../../plan/settings.ts';
import type { Law } from '../shared/law.ts';

export function keepsPrerequisites({ resources }: ClusterSettings): Law {
  let pairs = resources.flatMap(({ id, members, with: first }) => [
    ...(first === undefined ? [] : [[first, id] as const]),
    ...members.slice(1).map((then, index) => [members[index] ?? '', then] as const),
  ]);
  /** The starts and stops that agents are running, by daemon and resource. */
  const running = new Map<string, string>();
  return {
    id: 'S35',
    statement:
      'no resource starts while its prerequisite is starting or stopping, and none stops while its dependent is',
    see: (event, world) => {
      const command = event.type === 'fault' && event.fault.kind === 'operator' ? event.fault.command : undefined;
      // The names of a group's members start with its own.
      if (command?.type === 'delete' || command?.type === 'rename' || command?.type === 'import')
        pairs = pairs.filter((pair) => !pair.some((id) => id.startsWith(command.resource)));
      if (event.type === 'seen' && event.seen.part === 'lrm' && event.seen.effect.type === 'operationEnded') {
        const { resource, record } = event.seen.effect;
        const key = `${event.daemon} ${resource}`;
        if (running.get(key) === record.operation) running.delete(key);
      }
      if (event.type !== 'operation') return undefined;
      const { daemon, operation } = event;
      if (operation !== 'start' && operation !== 'stop') return undefined;
      const resource = resourceIdOf(event.instance);
      running.set(`${daemon} ${resource}`, operation);
      const others = pairs.flatMap(([first, then]) =>
        operation === 'start' ? (then === resource ? [first] : []) : first === resource ? [then] : [],
      );
      const busy = others.find((other) => running.has(`${daemon} ${other}`));
      if (busy === undefined) return undefined;
      const during = `${running.get(`${daemon} ${busy}`)} of ${busy}`;
      return `the ${operation} of ${resource} begins on ${world.nameOf(event.machine)} during the ${during}`;
    },
  };
}
