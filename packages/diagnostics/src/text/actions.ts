/** The actions of a transition in words. */
import type { WaitingAction } from '@systole/api';
import type { ResourceNames } from '@systole/api/resource-names';

type Action = Pick<WaitingAction, 'operation' | 'resource' | 'node'>;

const nouns: Readonly<Record<string, string>> = {
  promote: 'promotion',
  demote: 'demotion',
  notify: 'notification',
  'reload-agent': 'reload',
  reboot: 'fencing',
  off: 'fencing',
  on: 'unfencing',
};

/** `start of db on n1`, `mounting of wiki's data on n2`, `fencing of n3`. */
export function describeAction({ operation, resource, node }: Action, names: ResourceNames): string {
  const noun = nouns[operation] ?? operation;
  if (resource === undefined) return node === undefined ? noun : `${noun} of ${node}`;
  const name = names.of(resource);
  const at = (preposition: string): string => (node === undefined ? '' : ` ${preposition} ${node}`);
  if (operation === 'migrate_to') return `migration of ${name}${at('from')}`;
  if (operation === 'migrate_from') return `migration of ${name}${at('to')}`;
  return `${names.operation(resource, operation, noun)} of ${name}${at('on')}`;
}

/** If a service's programs are about to start, that stands for all the steps that lead there. */
export function describeActions(actions: readonly Action[], names: ResourceNames): readonly string[] {
  const starts = Map.groupBy(
    actions.filter(
      ({ operation, resource = '' }) => operation === 'start' && names.partOf(resource)?.kind === 'program',
    ),
    ({ resource = '' }) => names.serviceOf(resource),
  );
  const texts = actions.flatMap((action) => {
    const service = names.partOf(action.resource ?? '')?.service ?? '';
    return (
      starts.get(service)?.map(({ node = '?' }) => `start of ${service} on ${node}`) ?? describeAction(action, names)
    );
  });
  return [...new Set(texts)];
}
