/** Decides for which services of a release its `--test` must pass. */
import { checkedPort, checkedPorts, type Configuration, type ServiceParts } from '@systole/cib';
import { parseHealthCheck } from '@systole/ra/health-check-attribute';

/**
 * A command applies to all of them. A URL applies to those whose health check uses its port or, if there are none, to those that accept
 * connections. If nothing is known about any service, it applies to all, so that no release is committed untested.
 */
export function testedServices(
  configuration: Configuration,
  services: readonly ServiceParts[],
  test: string,
): readonly string[] {
  const portsOf = (service: ServiceParts): readonly number[] => checkedPorts(configuration, service);
  const usesPort = (service: ServiceParts): boolean => {
    const addresses = service.addresses.map(({ ip }) => ip);
    return portsOf(service).some((port) => port === checkedPort(test, addresses));
  };
  const acceptsConnections = (service: ServiceParts): boolean =>
    service.addresses.length > 0 || portsOf(service).length > 0;
  const rules = parseHealthCheck(test).kind === 'command' ? [] : [usesPort, acceptsConnections];
  const matching = rules.map((rule) => services.filter(rule)).find((found) => found.length > 0);
  return (matching ?? services).map(({ name }) => name);
}
