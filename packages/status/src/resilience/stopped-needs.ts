/** A service keeps running after one that it needs has been stopped on request, but it could not start again. */
import type { WeakPoint } from '@systole/api';
import { commandFor, configuredNames, servicesOfConfiguration } from '@systole/cib';
import type { LossFacts } from './loss-facts.ts';

export function stoppedNeedOf({ cib, report }: LossFacts, resource: string): WeakPoint | undefined {
  const services = servicesOfConfiguration(cib.configuration);
  const { needs = [] } = services.find(({ ids }) => ids.includes(resource)) ?? {};
  const stopped = services.find(
    ({ name, servers }) =>
      needs.some(({ service, isSetting }) => isSetting && service === name) &&
      report.resources.some(({ rsc, flags }) => servers.includes(rsc) && flags.includes('disabled')),
  );
  if (stopped === undefined) return undefined;
  const { name } = stopped;
  return {
    text: `it needs ${name}, which is stopped`,
    fix: `start ${name}: ${commandFor(configuredNames(cib.configuration), 'start', name)}`,
  };
}

/** The services that an operation would take down for that reason. */
export function unableToRestart(before: LossFacts, after: LossFacts): readonly WeakPoint[] {
  return servicesOfConfiguration(after.cib.configuration).flatMap(({ name, needs, servers }) => {
    const need = needs.length === 0 ? undefined : stoppedNeedOf(after, name);
    if (need === undefined) return [];
    const rowsIn = ({ report }: LossFacts) => report.resources.filter(({ rsc }) => servers.includes(rsc));
    const wasRunning = rowsIn(before).some(({ nodes }) => nodes.length > 0);
    const isDown = rowsIn(after).every(({ nodes, flags }) => nodes.length === 0 && !flags.includes('disabled'));
    return wasRunning && isDown ? { ...need, text: `${name} would stay down, because ${need.text}` } : [];
  });
}
