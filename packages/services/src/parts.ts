/** The timeouts and the volume of a service. */
import {
  allPrimitives,
  type Configuration,
  operationAttributes,
  optionValue,
  type Primitive,
  type ServiceParts,
  unconditionalValues,
  type Volume,
} from '@systole/cib';
import { sh } from '@systole/kernel';
import { serviceNamed } from '@systole/language/edits/service';
import { refused } from '@systole/procedures/run';

export { serviceNamed };

/** How long all of a service's resources may take to start, and to stop, on one node. */
export function operationTimeouts(
  configuration: Configuration,
  name: string,
): { readonly startMs: number; readonly stopMs: number } {
  const { ids } = serviceNamed(configuration, name);
  const fallback = unconditionalValues(configuration.operationDefaults).get('timeout');
  const timeoutOf = ({ operations }: Primitive, action: string): number =>
    optionValue(operationAttributes.timeout, operations.list.find((one) => one.name === action)?.timeout ?? fallback);
  const primitives = allPrimitives(configuration.resources).filter(({ id }) => ids.includes(id));
  const sum = (action: string): number => primitives.reduce((total, one) => total + timeoutOf(one, action), 0);
  return { startMs: sum('start'), stopMs: sum('stop') };
}

/** For a monitor to run and be reported. */
const monitorMarginMs = 3000;
/** A monitor that is less frequent than this is not waited for. */
const awaitedIntervalMaxMs = 30_000;

/** How long the monitors of a service's servers may take to notice a crash. */
export function crashDetectionMs(configuration: Configuration, name: string): number {
  const { servers } = serviceNamed(configuration, name);
  const intervals = allPrimitives(configuration.resources)
    .filter(({ id }) => servers.includes(id))
    .flatMap(({ operations }) => operations.list.filter((one) => one.name === 'monitor'))
    .map(({ interval }) => optionValue(operationAttributes.interval, interval));
  return Math.max(0, ...intervals.filter((ms) => ms <= awaitedIntervalMaxMs)) + monitorMarginMs;
}

/** @throws SystoleError `refused` if the service has none. */
export function needVolume({ name, volume }: ServiceParts): Volume {
  if (volume !== undefined) return volume;
  throw refused(
    `${name} has no replicated volume. To create one, run: ${sh`systole service set ${name}`} --data DIRECTORY --disk DEVICE`,
  );
}
