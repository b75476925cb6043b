/** Reduced experiments that once violated a law. Unlike seeds, they keep their meaning when the generator changes. */
import { colocation, constraintOf, location, order, ordered, type Proposal, together } from './generate.ts';
import { type Event, type Experiment, experimentOf, type Service, serviceOf } from './model.ts';

const database = (id: string, max: number, more: Partial<Service> = {}): Service =>
  serviceOf(id, { kind: 'promotable', max, isInterleaved: true, ...more });
const group = (id: string, more: Partial<Service> = {}): Service =>
  serviceOf(id, { members: [`${id}a`, `${id}b`], ...more });
const after = (first: Service, later: Service): Proposal => order(ordered(first, 'start', later, 'start'));
const beside = (...link: Parameters<typeof together>): Proposal => colocation(together(...link));
const failure = (type: 'crash' | 'broken', service: Service, copy = 0): Event => ({
  type,
  service,
  member: service.members.at(-1) ?? '',
  copy,
});

const example = (
  nodes: number,
  services: readonly Service[],
  proposals: readonly Proposal[],
  more: Partial<Experiment>,
): Experiment =>
  experimentOf(nodes, services, {
    constraints: proposals.map((one, index) => constraintOf(`c${index}`, one)),
    ...more,
  });

export const examples: Readonly<Record<string, () => Experiment>> = {
  'a group avoids a replica that has to stop'() {
    const [db0, db1, db2, grp] = [
      database('db0', 3, { isInterleaved: false }),
      database('db1', 3),
      database('db2', 2),
      group('grp'),
    ];
    return example(
      3,
      [db0, db1, db2, grp],
      [after(db0, db2), after(db1, db2), beside(grp, db2, -Infinity, undefined, 'Unpromoted')],
      {
        primaryBonus: 1,
        events: [failure('broken', grp), { type: 'power cut', node: 'n2' }, { type: 'stop', service: db1 }],
      },
    );
  },
  'a machine needs a group that is not critical, and runs only in part'() {
    const db = database('db', 2, { isInterleaved: false, priority: 10 });
    const [grp, vm] = [group('grp', { isCritical: false }), serviceOf('vm', { migrates: true })];
    const constraints = [
      location(vm, undefined, 'n2', -Infinity),
      after(db, vm),
      after(grp, vm),
      beside(grp, db, Infinity),
      beside(vm, db, Infinity),
    ];
    return example(4, [db, grp, vm], constraints, {
      hasThreshold: true,
      promotionScores: [5, 1000, 5, 10_000],
      events: [failure('crash', grp), failure('broken', db, 3)],
    });
  },
  'a database would repel another one as soon as it is promoted'() {
    const [db0, app, db2] = [database('db0', 3), serviceOf('app'), database('db2', 3, { isInterleaved: false })];
    const db3 = database('db3', 3, { priority: 10 });
    const constraints = [
      beside(db2, db0, Infinity),
      beside(db2, app, Infinity),
      beside(db3, db2, -Infinity, undefined, 'Promoted'),
    ];
    return example(3, [db0, app, db2, db3], constraints, {
      promotionScores: [10_000, 5, 10_000],
      primaryBonus: 1,
      events: [{ type: 'ban', service: db0, node: 'n1' }],
    });
  },
  'a database avoids a replica whose prerequisite is lost'() {
    const [app, db1, db2] = [serviceOf('app'), database('db1', 2, { isCritical: false }), database('db2', 2)];
    const [db3, grp] = [database('db3', 2, { isInterleaved: false }), group('grp')];
    const constraints = [
      after(app, db1),
      beside(db3, db2, -Infinity, undefined, 'Unpromoted'),
      after(db1, db2),
      after(db2, grp),
    ];
    return example(2, [app, db1, db2, db3, grp], constraints, {
      stickiness: Infinity,
      promotionScores: [10, 5],
      primaryBonus: 1,
      events: [failure('broken', app), { type: 'power cut', node: 'n2' }],
    });
  },
  'a primary must run with another one at the end of a broken chain'() {
    const [db0, app1, app2, db3, db5] = [
      database('db0', 2),
      serviceOf('app1'),
      serviceOf('app2'),
      database('db3', 3),
      database('db5', 2),
    ];
    const constraints = [
      location(app1, undefined, 'n2', -Infinity),
      beside(app1, db0, Infinity, undefined, 'Unpromoted'),
      after(app1, app2),
      after(app2, db3),
      beside(db5, db3, Infinity, 'Promoted', 'Promoted'),
    ];
    return example(3, [db0, app1, app2, db3, db5], constraints, { events: [failure('broken', app1)] });
  },
  'a primary and a group compete for the last node'() {
    const [app0, db, app2, grp] = [serviceOf('app0'), database('db', 3), serviceOf('app2'), group('grp')];
    const constraints = [
      location(db, 'Promoted', 'n1', -Infinity),
      beside(db, app0, -Infinity, 'Promoted'),
      beside(app2, app0, Infinity),
      beside(app2, db, Infinity),
      location(grp, undefined, 'n1', -Infinity),
      beside(grp, app2, Infinity),
    ];
    return example(3, [app0, db, app2, grp], constraints, {
      stickiness: Infinity,
      promotionScores: [1000, 5, 5],
      primaryBonus: 1,
      events: [{ type: 'power cut', node: 'n2' }],
    });
  },
  'a service that needs a replica goes into maintenance'() {
    const [db, app] = [database('db', 2), serviceOf('app')];
    return example(2, [db, app], [beside(app, db, Infinity, undefined, 'Unpromoted')], {
      promotionScores: [5, 10_000],
      events: [{ type: 'maintenance', service: app }],
    });
  },
  'a node is fenced while it runs a prerequisite in maintenance'() {
    const [storage, app] = [serviceOf('storage'), serviceOf('app')];
    return example(3, [storage, app], [beside(app, storage, 2000), after(storage, app)], {
      events: [
        { type: 'maintenance', service: storage },
        { type: 'power cut', node: 'n1' },
      ],
    });
  },
  'a service avoids a primary that is about to fail back'() {
    const [db, app] = [database('db', 3), serviceOf('app')];
    return example(3, [db, app], [beside(app, db, -5000, undefined, 'Promoted')], {
      promotionScores: [10_000, 5, 5],
      primaryBonus: 1,
      events: [{ type: 'power cut', node: 'n1' }, failure('broken', app), { type: 'return', node: 'n1' }],
    });
  },
  'a machine migrates to a rebooted node on which it is still broken'() {
    const [grp1, vm, grp3] = [
      group('grp1'),
      serviceOf('vm', { migrates: true }),
      group('grp3', { isCritical: false, priority: 10 }),
    ];
    return example(3, [grp1, vm, grp3], [], {
      hasThreshold: true,
      events: [failure('broken', vm), { type: 'power cut', node: 'n3' }, { type: 'return', node: 'n3' }],
    });
  },
  'a failed database draws an application to where another one cannot be promoted'() {
    const [app, db2, db3, db4] = [serviceOf('app'), database('db2', 3), database('db3', 3), database('db4', 3)];
    const constraints = [
      beside(db2, app, Infinity, 'Promoted'),
      beside(db3, db2, 2000, 'Promoted', 'Promoted'),
      order(ordered(db2, 'promote', db3, 'promote', { isSymmetric: false })),
      location(db4, 'Promoted', 'n3', -Infinity),
      beside(db4, app, Infinity),
    ];
    return example(3, [app, db2, db3, db4], constraints, {
      hasThreshold: true,
      events: [{ type: 'ban', service: app, node: 'n2' }, failure('broken', db3)],
    });
  },
};
