/** What the availability record observes of a primitive, and how the parts of a service combine into one such observation. */
import { isMeantToRun, type Service, type ServiceState } from '@systole/pe/services';

export interface Observed extends Pick<Service, 'name' | 'state' | 'servers'> {
  /** Why it is down although it is running. */
  readonly cause?: string;
  /** When that began, if it was tolerated at first. */
  readonly since?: number;
  readonly rows?: Service['rows'];
  /** For a whole service: its primitives, and the entries of the services that it needs. */
  readonly parts?: readonly string[];
  readonly needs?: readonly string[];
}

export interface ConfiguredService {
  readonly name: string;
  /** Its primitives, without fence devices. */
  readonly parts: readonly string[];
  /** The names of other services. */
  readonly needs: readonly string[];
  /** Present if its health check fails on every node that serves clients. */
  readonly failingCheck?: Pick<Observed, 'cause' | 'since'>;
}

const prefix = 'service:';

/** The name of a whole service in the record. No resource can have it. */
export const entryOfService = (name: string): string => `${prefix}${name}`;

export const serviceOfEntry = (entry: string): string | undefined =>
  entry.startsWith(prefix) ? entry.slice(prefix.length) : undefined;

const worstFirst: readonly ServiceState[] = ['crash-loop', 'unknown', 'down', 'no-primary', 'changing', 'unwanted'];

/**
 * A service is down while any of its parts is. A part that is disabled does not count while another is meant to run. Neither does one
 * that `isJoining`: it is being added to a service that is up.
 */
export function wholeService(
  { name, parts, needs, failingCheck }: ConfiguredService,
  primitives: ReadonlyMap<string, Observed>,
  isJoining: (part: string) => boolean,
): Observed {
  const all = parts.flatMap((id) => primitives.get(id) ?? []);
  const wanted = all.filter(({ rows, state }) => rows?.some(isMeantToRun) ?? state !== 'unwanted');
  const established = wanted.filter((one) => !isJoining(one.name));
  const counted = [established, wanted].find(({ length }) => length > 0) ?? all;
  const [worst] = worstFirst.flatMap((state) => counted.filter((one) => one.state === state));
  const whole = {
    name: entryOfService(name),
    servers: [...new Set(counted.flatMap(({ servers }) => servers))],
    parts,
    needs: needs.map(entryOfService),
  };
  if (worst !== undefined) return { ...worst, ...whole };
  return failingCheck === undefined ? { ...whole, state: 'up' } : { ...whole, ...failingCheck, state: 'down' };
}
