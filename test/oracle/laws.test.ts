/** Each law must notice an engine with the fault that it is meant to find. */
import { type Cib, policyInput } from '@systole/cib';
import { schedule } from '@systole/pe';
import { expect, test } from 'vitest';
import { currentEngine, type Engine } from '../support/released-engine.ts';
import { Crowd } from './crowd.ts';
import { colocation, constraintOf, order, ordered, together } from './generate.ts';
import { type Event, type Experiment, experimentOf, serviceOf } from './model.ts';
import { tryExperiment } from './trial.ts';

const [web, app, job, batch] = [serviceOf('web'), serviceOf('app'), serviceOf('job'), serviceOf('batch')];
const healing = { isSelfHealing: true, hasHealthChecks: true, stickiness: 100 };
const failure = (type: 'broken' | 'sick'): Event => ({
  type,
  service: web,
  member: 'web',
  copy: 0,
  isEverywhere: true,
});
const retrying = experimentOf(2, [web], {
  ...healing,
  events: [failure('broken'), { type: 'wait' }, { type: 'faults end' }],
});

/** An engine that sees another configuration. */
const misreading =
  (from: RegExp, to: string): Engine['schedule'] =>
  (cib, options) => {
    const configuration = JSON.parse(JSON.stringify(cib.configuration).replace(from, to)) as Cib['configuration'];
    return currentEngine.schedule({ ...cib, configuration }, options);
  };

const omittingRetries =
  (isOmitted: (cib: Cib) => boolean): Engine['schedule'] =>
  (cib, { now }) =>
    schedule(policyInput(cib, 'recorded'), { now, timeZone: 'UTC', omitsRetries: isOmitted(cib) });

const isLarge = ({ configuration }: Cib): boolean => configuration.resources.length > 10;

const cases: readonly (readonly [law: string, Experiment, Engine['schedule']])[] = [
  ['never retried', retrying, (cib, options) => ({ ...currentEngine.schedule(cib, options), recheck: undefined })],
  ['never recovers', { ...retrying, events: retrying.events.toSpliced(1, 1) }, omittingRetries(() => true)],
  ['delayed by unrelated resources', retrying, omittingRetries(isLarge)],
  [
    'changed by unrelated resources',
    retrying,
    (cib, options) => ({
      ...omittingRetries(isLarge)(cib, options),
      recheck: currentEngine.schedule(cib, options).recheck,
    }),
  ],
  [
    'last copy stopped',
    experimentOf(2, [web], { ...healing, events: [failure('sick'), { type: 'wait' }] }),
    misreading(/self-healing/gu, 'ignored'),
  ],
  [
    'maintenance ignored',
    experimentOf(2, [web], {
      events: [
        { type: 'maintenance', service: web },
        { type: 'standby', node: 'n1' },
      ],
    }),
    misreading(/"maintenance"/gu, '"ignored"'),
  ],
  [
    'move ignored',
    experimentOf(2, [web], { stickiness: 100, events: [{ type: 'move', service: web, node: 'n2' }] }),
    misreading(/"score":1000000/gu, '"score":1'),
  ],
  [
    'unrelated service interrupted',
    experimentOf(2, [web, app], {
      stickiness: 100,
      events: [
        { type: 'standby', node: 'n2' },
        { type: 'return', node: 'n2' },
      ],
    }),
    misreading(/resource-stickiness/gu, 'ignored'),
  ],
  [
    // One order holds a service back, and the laws still apply to the others.
    'colocation violated',
    experimentOf(2, [web, app, job, batch], {
      constraints: [
        constraintOf('c0', order(ordered(job, 'start', batch, 'stop', { isSymmetric: false }))),
        constraintOf('c1', colocation(together(app, web, Infinity))),
      ],
      events: [
        { type: 'stop', service: job },
        { type: 'stop', service: web },
      ],
    }),
    misreading(/"score":1000000/gu, '"score":1000'),
  ],
];

test.each(cases)('a faulty engine violates "%s", and the real one does not', (law, experiment, faulty) => {
  const crowd = (engine: Engine): Crowd | undefined =>
    law.endsWith('unrelated resources') ? new Crowd(engine, 1) : undefined;
  const lawsBrokenBy = (engine: Engine): readonly string[] =>
    tryExperiment(engine, experiment, { crowd: crowd(engine) }).violations.map(([name]) => name);
  expect(lawsBrokenBy({ ...currentEngine, schedule: faulty })).toContain(law);
  expect(lawsBrokenBy(currentEngine)).toEqual([]);
});
