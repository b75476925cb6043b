/** Generates configurations like those of production clusters: a few services with consistent dependencies. */
import type { Dice } from '../../packages/pe/test/support/random-cib.ts';

const kinds = [
  'primitive',
  'primitive',
  'primitive',
  'group',
  'group',
  'clone',
  'clone',
  'promotable',
  'promotable',
  'vm',
  'address',
  'remote',
  'guest',
  'bundle',
] as const;

interface Service {
  readonly id: string;
  readonly kind: (typeof kinds)[number];
}

export interface Generated {
  readonly members: readonly string[];
  readonly services: readonly Service[];
  readonly script: string;
}

/** One of the choices with the given probability, otherwise nothing. */
const maybe = (dice: Dice, probability: number, ...choices: readonly string[]): string =>
  dice.chance(probability) ? dice.pick(choices) : '';

export function generateConfiguration(dice: Dice): Generated {
  const members = Array.from({ length: 2 + dice.below(3) }, (_, index) => `n${index + 1}`);
  const services = Array.from({ length: 2 + dice.below(5) }, (_, index): Service => {
    const kind = dice.pick(kinds);
    return { id: `${kind}${index}`, kind };
  });
  const hasFencing = dice.chance(0.85);
  const properties = [
    `stonith-enabled=${hasFencing} systole-guest-nodes=true`,
    maybe(dice, 0.3, 'no-quorum-policy=freeze', 'no-quorum-policy=demote', 'no-quorum-policy=ignore'),
    maybe(dice, 0.15, 'placement-strategy=balanced', 'placement-strategy=utilization', 'placement-strategy=minimal'),
    maybe(dice, 0.3, 'shutdown-lock=true', 'node-health-strategy=migrate-on-red', 'priority-fencing-delay=15s'),
  ];
  const lines = [
    `property ${properties.join(' ')}`,
    maybe(dice, 0.7, ...[1, 100, 100, 'INFINITY'].map((score) => `rsc_defaults resource-stickiness=${score}`)),
    maybe(dice, 0.2, 'op_defaults timeout=90s record-pending=true'),
    hasFencing
      ? `primitive power stonith:fence_test params value=1 op monitor interval=60s ${maybe(dice, 0.1, 'meta provides=unfencing')}`
      : '',
    ...services.flatMap((service) => definitionOf(dice, service, members.length)),
    ...services.flatMap((service, index) => constraintsOf(dice, service, services.slice(0, index), members)),
  ];
  return { members, services, script: lines.join('\n') };
}

function definitionOf(dice: Dice, { id, kind }: Service, memberCount: number): readonly string[] {
  // The label marks where an event can insert further meta attributes.
  const meta = [
    `meta label=${id}`,
    maybe(dice, 0.3, 'migration-threshold=1', 'migration-threshold=2'),
    maybe(dice, 0.25, 'failure-timeout=10min'),
    maybe(
      dice,
      0.2,
      'priority=10',
      'critical=false',
      'requires=quorum',
      'multiple-active=stop_unexpected',
      'multiple-active=block',
    ),
  ].join(' ');
  const hasRoles = kind === 'promotable' || (kind === 'bundle' && dice.chance(0.5));
  const primitive = (name: string, more = '', agent = 'ocf:test:service'): string =>
    [
      `primitive ${name} ${agent} params name=${name} value=1 ${more} utilization cpu=${1 + dice.below(2)} op monitor interval=10s`,
      maybe(dice, 0.2, ...['ignore', 'block', 'stop', 'standby', 'fence'].map((response) => `on-fail=${response}`)),
      hasRoles ? `op monitor interval=9s role=Promoted ${maybe(dice, 0.2, 'on-fail=demote')}` : '',
      maybe(dice, 0.2, 'op stop timeout=2min', 'op start timeout=1min', 'op monitor interval=30s OCF_CHECK_LEVEL=10'),
    ].join(' ');
  const group = (name: string, more = ''): readonly string[] => {
    const names = ['a', 'b', 'c'].slice(0, 2 + dice.below(2)).map((letter) => `${id}${letter}`);
    return [...names.map((one) => primitive(one)), `group ${name} ${names.join(' ')} ${more}`];
  };
  switch (kind) {
    case 'primitive':
      return [primitive(id, meta)];
    case 'vm':
      return [primitive(id, `${meta} allow-migrate=true`)];
    case 'address':
      return [primitive(id, `${meta} ${maybe(dice, 0.5, 'allow-duplicates=true')}`, 'ocf:systole:vip')];
    case 'guest':
      return [primitive(id, `${meta} remote-node=${id}-node ${maybe(dice, 0.5, 'allow-migrate=true')}`)];
    case 'remote':
      return [
        `primitive ${id} ocf:pacemaker:remote params server=${id} ${maybe(dice, 0.3, 'reconnect_interval=10min')} meta label=${id} op monitor interval=10s`,
      ];
    case 'group':
      return group(id, meta);
    case 'bundle': {
      const network = dice.pick(['control-port=3121', `ip-range-start=192.0.2.${id.at(-1)}1`]);
      const container = `podman image=test replicas=${1 + dice.below(memberCount)} ${hasRoles ? 'promoted-max=1' : ''}`;
      return [
        primitive(`${id}a`, maybe(dice, 0.5, 'meta notify=true container-attribute-target=host')),
        `bundle ${id} ${container} network ${network} primitive ${id}a ${meta}`,
      ];
    }
    case 'clone':
    case 'promotable': {
      const isGroup = dice.chance(hasRoles ? 0.05 : 0.3);
      const settings = [
        `promotable=${hasRoles} interleave=${dice.chance(0.7)} notify=${dice.chance(0.4)}`,
        maybe(
          dice,
          0.4,
          'clone-max=2',
          'clone-max=2',
          'ordered=true',
          'clone-min=2',
          hasRoles ? 'promoted-max=2' : 'globally-unique=true clone-node-max=2',
        ),
      ];
      return [
        ...(isGroup ? group(`${id}g`) : [primitive(`${id}a`)]),
        `clone ${id} ${id}${isGroup ? 'g' : 'a'} ${meta} ${settings.join(' ')}`,
      ];
    }
  }
}

function constraintsOf(
  dice: Dice,
  { id, kind }: Service,
  earlier: readonly Service[],
  members: readonly string[],
): readonly string[] {
  const role = kind === 'promotable' ? maybe(dice, 0.5, 'role=Promoted') : '';
  const own = [
    maybe(
      dice,
      0.4,
      `location ${id}-location ${id} ${role} ${dice.pick(['50', '200', 'inf', '-inf'])}: ${dice.pick(members)}`,
    ),
    maybe(dice, 0.05, `rsc_ticket ${id}-ticket site: ${id} loss-policy=${dice.pick(['stop', 'freeze', 'fence'])}`),
  ];
  if (earlier.length === 0 || kind === 'remote' || dice.chance(0.3)) return own;
  const other = dice.pick(earlier);
  if (other.kind === 'remote' || other.kind === 'guest')
    return [...own, `location ${id}-inside ${id} 500: ${other.id}${other.kind === 'guest' ? '-node' : ''}`];
  const needsPromoted = other.kind === 'promotable' && dice.chance(0.8);
  const score = dice.pick(['inf', 'inf', 'inf', 'inf', '1000', '-1000', '-inf']);
  const dependent = kind === 'promotable' ? `${id}:Promoted` : id;
  return [
    ...own,
    maybe(dice, 0.75, `colocation ${id}-with ${score}: ${dependent} ${other.id}${needsPromoted ? ':Promoted' : ''}`),
    maybe(
      dice,
      0.75,
      `order ${id}-after ${dice.chance(0.8) ? 'Mandatory' : 'Optional'}: ${other.id}:${needsPromoted ? 'promote' : 'start'} ${id}:start ${maybe(dice, 0.1, 'symmetrical=false')}`,
    ),
  ];
}
