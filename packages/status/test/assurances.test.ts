/** The status gives no assurance that it has not earned, and no advice that would make things worse. */
import type { Resilience, StatusReport } from '@systole/api';
import { serviceRemark } from '@systole/api/service-rows';
import { type Cib, nodeFacts } from '@systole/cib';
import { strandedServices } from '@systole/diagnostics/decision/stranded-services';
import { withAttributeUpdate } from '@systole/language/edits/operation';
import { serviceDefinitions, serviceRows } from '@systole/services/state/service-rows';
import { describe, expect, test } from 'vitest';
import { report as statusWith } from '../../diagnostics/test/status-report.ts';
import { downLinksOf } from '../src/finding-facts.ts';
import { withCurrentOutages } from '../src/resilience/current-outages.ts';
import type { LossFacts } from '../src/resilience/loss-facts.ts';
import { analyzeLosses } from '../src/resilience/losses.ts';
import { risksOf } from '../src/resilience/risks.ts';
import { summarizeLosses } from '../src/resilience/summary.ts';
import type { UnreadyBundle } from '../src/resilience/unready-bundles.ts';
import { cluster, factsOf, fence, names, present, web } from './resilience-support.ts';

async function analyze(cib: Cib, more: Partial<LossFacts> = {}): Promise<Resilience> {
  const facts = factsOf(cib, more);
  const losses = await analyzeLosses(facts, (given, node) => Promise.resolve(strandedServices(given, node, present)));
  return withCurrentOutages(summarizeLosses(losses, risksOf(facts)), facts.report as StatusReport, present.now);
}

const survives = 'Survives the loss of any one node';

describe('a service that is down', () => {
  const nowhere = names.map((node) => `location not-${node} web -inf: ${node}`);

  test('replaces the assurance, and keeps the other weak points', async () => {
    expect(await analyze(cluster([...web, ...nowhere, 'property fencing-enabled=false']))).toMatchObject({
      state: 'degraded',
      summary: 'Already degraded: web is not running',
      fix: expect.stringContaining('systole explain web'),
      otherWeakPoints: [{ text: expect.stringMatching(/^fencing is disabled/) }],
    });
  });

  test('is reported if it is blocked, although it may still be running', async () => {
    const { report } = factsOf(cluster([fence, ...web]));
    const resources = report.resources.map((row) => (row.id === 'web' ? { ...row, flags: ['blocked'] } : row));
    const result = await analyze(cluster([fence, ...web]), { report: { ...report, resources } });
    expect(result.summary).toBe('Already degraded: web is blocked');
  });

  test.for([
    ['unavailable: the disk is full', 'Already degraded: web is failing requests'],
    ['the disk is almost full', survives],
  ])('is reported only if a degraded monitor says so: %s', async ([reason = '', summary]) => {
    const { report } = factsOf(cluster([fence, ...web]));
    const degraded = { ...report, degraded: [{ resource: 'web', node: 'n1', reason }] };
    expect((await analyze(cluster([fence, ...web]), { report: degraded })).summary).toBe(summary);
  });

  test.for([
    ['it was stopped on purpose', ['primitive web ocf:heartbeat:Dummy meta target-role=Stopped']],
    ['all resources were stopped on purpose', [...web, 'property stop-all-resources=true']],
    ['it is a spare instance of a clone', ['primitive web ocf:heartbeat:Dummy', 'clone webs web meta clone-max=5']],
  ] as const)('does not count if %s', async ([, statements]) => {
    expect((await analyze(cluster([fence, ...statements]))).summary).toBe(survives);
  });
});

describe('a replica of a bundle', () => {
  /** Two replicas run on n2 and n3. */
  const bundle = (replicas: number, network: string, ...more: readonly string[]): Cib =>
    cluster([
      fence,
      'property systole-guest-nodes=true',
      'primitive www ocf:heartbeat:Dummy',
      `bundle web podman image=web replicas=${replicas} network ${network} primitive www`,
      ...more,
    ]);
  const addresses = 'ip-range-start=10.0.0.1';

  function withFailedCheck(cib: Cib): Cib {
    const primitives = ['web-podman-0', 'web-podman-1', 'web-ip-10.0.0.1', 'web-ip-10.0.0.2'];
    const problem = { kind: 'command', resource: 'web', node: 'n1', text: 'no image on n1', fix: 'pull it' } as const;
    const values = {
      [nodeFacts.standbyProblems.name]: nodeFacts.standbyProblems.schema.encode([{ ...problem, primitives }]) ?? null,
    };
    return withAttributeUpdate(cib, { node: 'n1', values });
  }

  test('with its own address is not replaced by the others if its spare host cannot start it', async () => {
    expect((await analyze(bundle(2, addresses))).summary).toBe(survives);
    expect(await analyze(withFailedCheck(bundle(2, addresses)))).toMatchObject({
      summary: expect.stringMatching(
        /^Would not survive .* web-ip-10\.0\.0\.\d could not be recovered \(no image on n1\)/,
      ),
      fix: 'pull it',
    });
  });

  test.for([
    ['it has no address', () => withFailedCheck(bundle(2, 'control-port=3121'))],
    ['every host has a replica', () => bundle(3, addresses)],
    ['the other host is banned', () => bundle(2, addresses, 'location never web -inf: n1')],
  ] as const)('is replaced by the others if %s', async ([, build]) => {
    expect((await analyze(build())).summary).toContain(survives);
  });
});

describe('a bundle', () => {
  const bundle = (image: string): Cib =>
    cluster([fence, `bundle app podman image=${image}`, 'location home app 100: n1']);
  const lacking = (nodes: readonly string[], what: Omit<UnreadyBundle, 'bundle'>): Partial<LossFacts> => ({
    readiness: new Map(nodes.map((node) => [node, { unreadyBundles: [{ bundle: 'app', ...what }] }])),
  });

  test('survives if one other node could start it', async () => {
    expect((await analyze(bundle('localhost/app'), lacking(['n2'], { lacks: 'image' }))).summary).toBe(survives);
  });

  test.for([
    [
      'localhost/app',
      { lacks: 'image' },
      'n2 does not have the image localhost/app',
      'build or load the image localhost/app on n2',
    ],
    [
      'quay.io/app:1',
      { lacks: 'image' },
      'n2 does not have the image quay.io/app:1',
      'on n2, run: podman pull quay.io/app:1',
    ],
    ['localhost/app', { lacks: 'engine' }, 'podman does not work on n2', 'install or start podman on n2'],
    [
      'localhost/app',
      { lacks: 'room', directory: '/var/lib/systole', neededMb: 150 },
      'n2 has no room for the executor of app',
      'on n2, make sure that /var/lib/systole has 150 MB free',
    ],
  ] as const)('does not survive if no other node could start %s: %o', async ([image, what, text, fix]) => {
    const result = await analyze(bundle(image), lacking(['n2', 'n3'], what));
    expect(result).toMatchObject({ state: 'degraded', summary: expect.stringContaining(text), fix });
  });
});

test.for([
  [[fence], true],
  [['property fencing-enabled=false'], false],
  [['property fencing-watchdog-timeout=10s'], false],
] as const)('two-node mode is advised only with fence devices: %j', async ([statements, isAdvised]) => {
  const { losses } = await analyze(cluster([...statements, ...web], ['n1', 'n2']));
  const fix = losses[0]?.problems.find(({ kind }) => kind === 'quorum')?.fix;
  expect(fix).toContain(isAdvised ? 'add a third node or an arbiter' : 'add a third vote');
  expect(fix?.includes('two_node')).toBe(isAdvised);
});

describe('the links to a member', () => {
  const down = (...links: readonly (readonly [up: boolean, lastHeardMs: number])[]): ReturnType<typeof downLinksOf> =>
    downLinksOf(
      links.map(([up, lastHeardMs], link) => ({ link, up, lastHeardMs })),
      350,
    );

  test('are all reported if each works in one direction only', () => {
    expect(down([false, 20], [false, 9000])).toEqual([{ link: 0, isOneWay: true }, { link: 1 }]);
  });

  test('are not reported while it is joining or being lost', () => {
    expect(down([false, 20], [false, 20])).toEqual([]);
    expect(down([false, 400], [false, 400])).toEqual([]);
  });
});

describe('two nodes without fence devices', () => {
  const watchdog = 'property fencing-watchdog-timeout=32s';
  const stateless = 'primitive proxy ocf:heartbeat:Dummy meta allow-duplicates=true';
  const lossesOf = (statements: readonly string[], isTwoNode: boolean) => {
    const facts = factsOf(cluster(statements, ['n1', 'n2']), isTwoNode ? { isQuorum: () => true } : {}, { isTwoNode });
    return analyzeLosses(facts, (given, node) => Promise.resolve(strandedServices(given, node, present)));
  };
  const setUps = [
    [[], true],
    [[], false],
    [[watchdog], true],
    [[watchdog], false],
  ] as const;

  test.for(setUps)('survive any loss with only stateless services: %j, two-node mode %s', async ([more, isTwoNode]) => {
    expect((await lossesOf([stateless, ...more], isTwoNode)).filter(({ isSurvived }) => !isSurvived)).toEqual([]);
  });

  test.for(setUps)('get one next step for other services: %j, two-node mode %s', async ([more, isTwoNode]) => {
    const [loss] = await lossesOf([stateless, ...web, ...more], isTwoNode);
    const fixes = new Set(loss?.problems.filter(({ kind }) => kind !== 'placement').map(({ fix }) => fix));
    expect([...fixes]).toEqual([expect.stringMatching(/^add a third vote/u)]);
  });
});

test.for([
  [{}, survives],
  [{ rollback: {} }, 'Resilience is unknown: "service set web" (started by root on n1) is being rolled back'],
  [{ rollback: {}, hasEnded: true }, survives],
] as const)('a procedure with the progress %j leads to "%s"', ([progress, summary]) => {
  const procedure = {
    kind: 'service-set',
    command: 'service set web',
    user: 'root',
    holder: 'n1',
    data: { progress: JSON.stringify(progress) },
  };
  const status = { ...statusWith(), procedure } as unknown as StatusReport;
  expect(withCurrentOutages(summarizeLosses([], []), status, present.now).summary).toBe(summary);
});

test('a service whose client probes are off is not called healthy without a remark', () => {
  const cib = cluster([
    fence,
    'primitive app systemd:app op monitor interval=5s',
    'primitive ip ocf:systole:vip params ip=10.0.0.9 op monitor interval=5s',
    'group shop ip app meta client-probes=false',
  ]);
  const rows = serviceRows(serviceDefinitions(cib.configuration), statusWith(factsOf(cib).report), present.now);
  expect(rows.map((row) => [row.clients?.reason, serviceRemark(row)])).toEqual([
    ['probes-off', 'client access not verified'],
  ]);
});
