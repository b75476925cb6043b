/** Finds the parts of a service on which a parameter or a meta attribute that is given under its name takes effect. */
import type { AgentLookup } from '@systole/admission/lint/parameters';
import { allPrimitives, type Configuration, isBundled, type Primitive, servicesOfConfiguration } from '@systole/cib';
import { sh, SystoleError } from '@systole/kernel';
import { layoutOf, metaOf, parameterOf } from './layout.ts';

export interface Value {
  readonly subject: string;
  readonly name: string;
  /** Otherwise it is shown or deleted. */
  readonly isSet: boolean;
}

/** The items that have a value, which may differ from the subject that the operator has named. */
export interface Route {
  readonly ids: readonly string[];
  readonly remark?: string;
}

/** These describe one program, and not the group or clone around it. */
const isCheck = (name: string): boolean => /^(?:health-check|standby-(?:check|files))/.test(name);

const idsOf = (parts: readonly Primitive[]): readonly string[] => parts.map(({ id }) => id);

/** Undefined unless the subject is a service's group or clone. */
function partsOf(configuration: Configuration, subject: string) {
  const service = servicesOfConfiguration(configuration).find(({ name }) => name === subject);
  if (service === undefined) return undefined;
  const { main, containers } = layoutOf(configuration, service);
  const top = containers.at(-1);
  if (top === undefined || top.kind === 'bundle') return undefined;
  const all = allPrimitives(configuration.resources).filter(({ id }) => service.ids.includes(id));
  return { top, main, all, members: allPrimitives([top]) };
}

const toParts = ({ subject, name }: Value, parts: readonly Primitive[]): Route => ({
  ids: idsOf(parts),
  remark: `note: ${subject} keeps ${name} in ${idsOf(parts).join(', ')}`,
});

/** A member's own value overrides that of its container. */
function toContainer({ subject, name, isSet }: Value, command: string, overriding: readonly Primitive[]): Route {
  const [first] = overriding;
  if (!isSet || first === undefined) return { ids: [subject] };
  return {
    ids: [subject],
    remark: `warning: this does not affect ${idsOf(overriding).join(', ')}, whose own ${name} takes precedence; to change that, run: ${sh`systole resource ${command} ${first.id} set ${name} VALUE`}`,
  };
}

export function routeMeta(configuration: Configuration, value: Value): Route {
  const { subject, name, isSet } = value;
  const parts = partsOf(configuration, subject);
  if (parts === undefined) return { ids: [subject] };
  const { top, main, members } = parts;
  const holders = members.filter((one) => metaOf(one, name) !== undefined);
  const isOfMain = main !== undefined && holders.includes(main) && isCheck(name);
  return isOfMain && (isSet || metaOf(top, name) === undefined)
    ? toParts(value, [main])
    : toContainer(value, 'meta', holders);
}

export function routeParameter(configuration: Configuration, value: Value, describe: AgentLookup): Route {
  const { subject, name, isSet } = value;
  const parts = partsOf(configuration, subject);
  if (parts === undefined) return { ids: [subject] };
  const { top, all, members } = parts;
  const holders = all.filter((one) => parameterOf(one, name) !== undefined);
  if (parameterOf(top, name) !== undefined) return toContainer(value, 'param', holders);
  if (!isSet) return holders.length === 1 ? toParts(value, holders) : { ids: [subject] };
  const takers = all.filter((one) => !holders.includes(one) && declares(one, name, describe));
  const heirs = takers.filter((one) => members.includes(one));
  if (holders.length > (heirs.length > 0 ? 0 : 1)) return toContainer(value, 'param', holders);
  if (holders.length === 1) return toParts(value, holders);
  // The container would also pass the value to the other members, and restart them.
  if (takers.length > 0) return heirs.length === members.length ? { ids: [subject] } : toParts(value, takers);
  // An agent from elsewhere may read parameters that it does not declare.
  if (members.some(({ agent }) => agent === undefined || (agent.class === 'ocf' && !isBundled(agent))))
    return { ids: [subject] };
  throw new SystoleError(
    'invalid',
    `no part of ${subject} has a parameter ${name}. For its settings, run: ${sh`systole service show ${subject}`}`,
  );
}

/** An agent that cannot be described may have any parameter. */
function declares({ agent }: Primitive, name: string, describe: AgentLookup): boolean {
  if (agent !== undefined && agent.class !== 'ocf') return false;
  const metadata = agent && describe(agent);
  return metadata?.type !== 'described' || metadata.description.parameters.some((one) => one.name === name);
}
