/** Builds implicit resources: a bundle's containers and IP addresses, and the connections to guest nodes. */
import type { AttributeSet, Operation, Primitive } from '@systole/cib';

/** One attribute set with these values, omitting undefined ones. */
export const pairs = (values: Readonly<Record<string, string | undefined>>): readonly AttributeSet[] => [
  {
    pairs: Object.entries(values).flatMap(([name, value]) => (value === undefined ? [] : [{ name, value }])),
  },
];

/** A recurring monitor for an implicit resource. */
export const monitor = (interval: string, timeout?: string): Operation => ({
  name: 'monitor',
  interval,
  ...(timeout === undefined ? {} : { timeout }),
  parameters: [],
  meta: [],
});

/** An implicit OCF primitive. Characters that are invalid in an id are replaced by dots. */
export function implied(
  id: string,
  provider: string,
  type: string,
  parameters: Readonly<Record<string, string | undefined>>,
  operations: readonly Operation[],
  meta: Readonly<Record<string, string | undefined>> = {},
): Primitive {
  return {
    kind: 'primitive',
    id: id.replace(/[^A-Za-z0-9_.-]/g, '.'),
    agent: { class: 'ocf', provider, type },
    meta: pairs(meta),
    parameters: pairs(parameters),
    operations: { list: operations },
    utilization: [],
  };
}

/** The implicit primitive that connects to a guest or bundle node. */
export function connection(
  name: string,
  given: {
    readonly container?: string | undefined;
    readonly allowMigrate?: string | undefined;
    readonly isManaged?: string | undefined;
    readonly startTimeout?: string | undefined;
    readonly server?: string | undefined;
    readonly port?: string | undefined;
  },
): Primitive {
  const start: readonly Operation[] =
    given.startTimeout === undefined
      ? []
      : [{ name: 'start', interval: '0', timeout: given.startTimeout, parameters: [], meta: [] }];
  return implied(
    name,
    'pacemaker',
    'remote',
    { addr: given.server, port: given.port },
    [monitor('30s', '30s'), ...start],
    {
      internal_rsc: 'true',
      container: given.container,
      'allow-migrate': given.allowMigrate,
      'is-managed': given.isManaged,
    },
  );
}
