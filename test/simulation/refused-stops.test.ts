/** A program that cannot save its data refuses to stop, and its service returns to the clients. */
import { type Fault, type FaultPlan, run, shipped, type Subject } from '@systole/simulator';
import { describe, expect, test } from 'vitest';
import { plan } from './plan.ts';

type Command = Extract<Fault, { kind: 'operator' }>['command'];

const common = { members: [], stickiness: 100, migrationThreshold: 0 };
const address = { ...common, id: 'address', kind: 'primitive', with: 'store' } as const;
const withPrimary = {
  ...common,
  id: 'address',
  kind: 'primitive',
  tie: { kind: 'withPromoted', other: 'store' },
} as const;
const services = {
  'a primitive': { program: 'store', resources: [{ ...common, id: 'store', kind: 'primitive' }, address] },
  'a group': { program: 'b', resources: [{ ...common, id: 'store', kind: 'group', members: ['a', 'b', 'c'] }] },
  'a promotable clone': {
    program: 'store-p',
    resources: [{ ...common, id: 'store', kind: 'promotable' }, withPrimary],
  },
} as const;
type Service = (typeof services)[keyof typeof services];

const stop: Command = { type: 'stop', resource: 'store' };
const restart: Command = { type: 'begin', operation: 'restart', resource: 'store', node: 1 };
const cleanUp = ({ program }: Service): Command => ({ type: 'cleanUp', resource: program });
const parameter = ({ program }: Service, value: number): Command => ({ type: 'parameter', resource: program, value });

/** The program refuses from the 1st to the 21st second. The first command is at 2 s, and the others follow every 10 s. */
function refusing(
  { program, resources }: Service,
  commands: readonly Command[],
  ...more: [number, Fault][]
): FaultPlan {
  const fault: Fault = {
    kind: 'agent',
    fault: { kind: 'refuses', resource: program, operation: 'stop' },
    forMs: 20_000,
  };
  const requests = commands.map((command, index) => [2 + 10 * index, { kind: 'operator', command }] as const);
  return { ...plan([[1, fault], ...requests, ...more], { resources, loadMs: 0 }), faultsMs: 30_000 };
}

/** What the agent has been asked to do on n1 after the first command, each with the number of the latest command. */
function operationsIn(planned: FaultPlan, { program }: Service): readonly string[] {
  const { violation, transcript } = run(planned, shipped);
  expect(violation, transcript.lines((violation?.at ?? Infinity) - 6000).join('\n')).toBeUndefined();
  const pattern = new RegExp(String.raw`^ *([\d.]+)s +n1 +agent (start|stop) of ${program} `);
  return transcript.lines(2500, 31_000).flatMap((line) => {
    const [, seconds, operation] = pattern.exec(line) ?? [];
    return operation === undefined ? [] : `${Math.ceil(Number(seconds) / 10)} ${operation}`;
  });
}

describe.for(Object.entries(services))('%s', ([, service]) => {
  test('is asked to stop again after each cleanup', () => {
    const planned = refusing(service, [stop, cleanUp(service), cleanUp(service)]);
    expect(operationsIn(planned, service)).toEqual(['1 stop', '2 stop', '3 stop']);
  });

  test('gets its address back, because the standby of its node is rolled back', () => {
    const standby: Command = { type: 'standby', node: 1 };
    expect(operationsIn(refusing(service, [standby, standby, standby]), service)).toEqual([
      '1 stop',
      '2 stop',
      '3 stop',
    ]);
  });

  test('needs no cleanup before another restart', () => {
    const planned = refusing(service, [restart, restart, restart]);
    expect(operationsIn(planned, service)).toEqual(['1 stop', '2 stop', '3 stop', '3 start']);
  });

  test('gets its new parameter when it is asked again and can stop', () => {
    const planned = refusing(service, [parameter(service, 7), cleanUp(service), parameter(service, 8)]);
    expect(operationsIn(planned, service)).toEqual(['1 stop', '2 stop', '3 stop', '3 start']);
  });
});

const single = services['a primitive'];

test('a program that dies after its refusal is recovered on the same node', () => {
  const planned = refusing(single, [restart], [23, { kind: 'serviceDies', resource: 'store' }]);
  expect(operationsIn(planned, single)).toEqual(['1 stop', '3 stop', '3 start']);
});

test('a program that refuses the stop of its recovery is blocked', () => {
  const lies: Fault = {
    kind: 'agent',
    fault: { kind: 'lies', resource: 'store', operation: 'monitor' },
    forMs: 10_000,
  };
  const planned = refusing(single, [restart], [11, lies], [22, { kind: 'operator', command: cleanUp(single) }]);
  expect(operationsIn(planned, single)).toEqual(['1 stop', '2 stop']);
});

test('the law catches a cluster that blocks the program', () => {
  const schedule: Subject['schedule'] = (cib, at) =>
    shipped.schedule(JSON.parse(JSON.stringify(cib).replaceAll('#refused_0', '#other_0')) as typeof cib, at);
  expect(run(refusing(single, [stop]), { ...shipped, schedule }).violation).toMatchObject({ law: 'S125' });
});
