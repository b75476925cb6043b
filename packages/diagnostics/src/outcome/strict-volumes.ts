/** Predicts the outages of services on strict volumes. The policy engine cannot, because the volume's agent holds the writes. */
import { type Configuration, servicesOfConfiguration } from '@systole/cib';
import { sh } from '@systole/kernel';
import type { servicesIn } from '@systole/pe';

type Observed = ReturnType<typeof servicesIn>;

interface Outage {
  readonly servers: readonly string[];
  readonly reason: string;
}

/** @param touched The resources that the change would act on. */
export function strictVolumeOutages(
  configuration: Configuration,
  [now, predicted]: readonly [Observed, Observed],
  touched: readonly string[],
): readonly Outage[] {
  return servicesOfConfiguration(configuration).flatMap(({ name, volume, servers: all }) => {
    const servers = all.filter((id) => now.get(id)?.state === 'up');
    if (volume?.strict !== true || servers.length === 0) return [];
    const hasBothCopies = (services: Observed): boolean =>
      services
        .get(volume.primitive)
        ?.rows.filter(({ nodes, replication }) => nodes.length > 0 && replication?.state !== 'broken').length === 2;
    if (hasBothCopies(predicted)) return [];
    const outage = (text: string): Outage => ({
      servers,
      reason: `${text}. To continue with one copy, first run: ${sh`systole service set ${name} --no-strict`}`,
    });
    if (!hasBothCopies(now))
      return servers.some((id) => touched.includes(id))
        ? outage(`${name} cannot stop while its writes wait for the second copy, so its node would be fenced`)
        : [];
    return servers.some((id) => predicted.get(id)?.state !== 'unwanted')
      ? outage(`${name} would wait for its second copy, because its volume is strict`)
      : [];
  });
}
