/** The services whose availability is recorded, with their parts as they are at that moment. */
import type { Cib } from '@systole/cib';
import { degradedResources } from '@systole/crm';
import type { ConfiguredService } from '@systole/diagnostics/history/observed-services';
import { defined } from '@systole/kernel';
import { failingChecks, keepsFailingCheck, type Service } from '@systole/pe/services';
import { serviceDefinitions } from '@systole/services/state/service-rows';

interface Services {
  readonly services: readonly ConfiguredService[];
  /** A failing health check becomes an outage with the passing of time. */
  readonly isToleratingCheck: boolean;
}

/** `now` is Unix time in milliseconds. */
export function configuredServices(cib: Cib, primitives: ReadonlyMap<string, Service>, now: number): Services {
  const rows = [...primitives.values()].flatMap((one) => one.rows);
  const degraded = degradedResources(cib, rows, now);
  const services = serviceDefinitions(cib.configuration).flatMap(({ name, ids, needs, readAddress }) => {
    // A database serves its clients while its address for reading moves.
    const parts = ids
      .filter((id) => id !== readAddress?.id)
      .flatMap((id) => primitives.get(id) ?? [])
      .filter(({ isFenceDevice }) => !isFenceDevice);
    if (parts.length === 0) return [];
    const failing = parts.find((one) => keepsFailingCheck(one, degraded, now));
    const times = failing && failingChecks(failing, degraded).flatMap(({ since }) => since ?? []);
    const failingCheck = times && {
      cause: `${name} failed its health check`,
      ...(times.length > 0 && { since: Math.max(...times) }),
    };
    return {
      name,
      parts: parts.map((one) => one.name),
      needs: needs.map(({ service }) => service),
      ...defined({ failingCheck }),
    };
  });
  return { services, isToleratingCheck: degraded.some(({ since }) => since !== undefined) };
}
