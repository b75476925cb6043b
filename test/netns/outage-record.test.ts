/** Compares the stored outages of a service with those of its client, over a seeded series of faults and changes. */
import process from 'node:process';
import type { Availability, Outage, StatusReport } from '@systole/api';
import { seededRandom } from '@systole/kernel';
import { expect, test } from 'vitest';
import type { Lab } from '../lab/cluster.ts';
import { sleep } from '../lab/command.ts';
import { outagesOf } from '../lab/outage.ts';
import { skipIf } from '../support/needs.ts';
import { seedOr } from '../support/tier.ts';
import { address, notHere, openCluster, startProbe } from './cluster.ts';

/** The cluster's record begins at a heartbeat or a report, and ends when the health check has passed. */
const toleranceMs = 4000;
const nodes = ['n1', 'n2', 'n3'];
const server = `require('http').createServer((request, response) => response.end('shop')).listen(process.env.PORT)`;

interface Situation {
  readonly lab: Lab;
  /** The node of the service, and one of the others. */
  readonly host: string;
  readonly other: string;
  readonly shell: (line: string) => Promise<string>;
}

interface Disturbance {
  readonly run: (situation: Situation) => Promise<unknown>;
  /** What the record must blame. Without it, the service must not be interrupted. */
  readonly cause?: (situation: Situation) => RegExp;
}

const isFenced = ({ lab }: Situation, node: string, since: number): Promise<unknown> =>
  lab.until(
    `${node} is fenced`,
    () => lab.power.log.some((one) => one.node === node && one.at > since && one.command !== 'status'),
    90_000,
  );

async function cutPower(situation: Situation, node: string): Promise<void> {
  const since = Date.now();
  await situation.lab.powerOff(node);
  await isFenced(situation, node, since);
}

const planned = (): RegExp => /^shop was stopped, moved or demoted$/u;

const disturbances: Readonly<Record<string, Disturbance>> = {
  'a power cut': { run: (one) => cutPower(one, one.host), cause: ({ host }) => new RegExp(`${host} .*lost`, 'u') },
  'a power cut of another node': { run: (one) => cutPower(one, one.other) },
  'a network failure': {
    run: async (situation) => {
      const [{ lab, host }, since] = [situation, Date.now()];
      await lab.network.isolate(host);
      await isFenced(situation, host, since);
      await lab.network.unblock();
    },
    cause: ({ host }) => new RegExp(`${host} .*lost`, 'u'),
  },
  'a crash': {
    run: async ({ lab, host }) => {
      const since = Date.now();
      await lab.machine(host).run('sh', '-c', 'kill -KILL $(cat /run/shop.pid)');
      await lab.until('the crash is noticed', () =>
        lab.log.some(({ event, time }) => event === 'resource.failed' && time > since),
      );
    },
    cause: () => /fail|exit|unexpected/u,
  },
  'a move': { run: ({ shell, other }) => shell(`service move shop ${other}`), cause: planned },
  'a restart': { run: ({ shell }) => shell('service restart shop'), cause: planned },
  'a long stop': {
    run: async ({ shell }) => {
      await shell('--wait service stop shop');
      await sleep(2 * toleranceMs);
      await shell('--wait service start shop');
    },
    cause: () => /stopped on request/u,
  },
  'a standby': {
    run: async ({ shell, host }) => {
      await shell(`--wait node standby ${host}`);
      await shell(`--wait node online ${host}`);
    },
    cause: planned,
  },
  'a change that is rolled back': {
    run: ({ shell }) =>
      expect(shell('service set shop --env PORT=9090')).rejects.toThrow(/it has its previous settings/u),
    cause: () => /./u,
  },
  'another service': {
    run: async ({ shell }) => {
      await shell('service add idle --command /run/idle --no-data');
      await shell('--force service remove idle');
    },
  },
};

test(
  'the stored outages are those that a client has seen, and never change',
  { ...skipIf(notHere), timeout: 1_200_000 },
  async () => {
    await using cluster = await openCluster(
      'primitive power stonith:fence_netns params socket=POWER\nproperty fencing-enabled=true',
      {
        prepare: `echo 'exec sleep infinity' >/run/idle && chmod +x /run/idle && `,
        settings: { initial_self_healing: true, timing: { profile: 'wan' } },
      },
    );
    const { lab } = cluster;
    const command = `echo $$ >/run/shop.pid; exec ${process.execPath} ${await lab.file('shop.cjs', server)}`;
    const options = `--env PORT=8080 --ip ${address} --check http://localhost:8080/ --start-timeout 15s --no-data`;
    await lab.systole('n1', 'service', 'add', 'shop', '--command', command, ...options.split(' '));
    const answers = await startProbe(lab, `http://${address}:8080/`, 100, 1000);
    const stored = async (node: string): Promise<readonly Outage[]> => {
      const rows = JSON.parse(await lab.systole(node, 'availability', '--json')) as Availability[];
      return rows.find(({ resource }) => resource === 'shop')?.outages ?? expect.unreachable();
    };
    const recovered = async (): Promise<string> => {
      const isHealthy = async (node: string): Promise<boolean> => {
        const status = (await lab.status(node)) as StatusReport | undefined;
        return status?.services?.[0]?.state === 'healthy' && status.nodes.every(({ state }) => state === 'online');
      };
      await lab.until(
        'every node sees a healthy service',
        async () => (await Promise.all(nodes.map(isHealthy))).every(Boolean),
        150_000,
        500,
      );
      const [host, since] = [await cluster.runsOn('shop-server'), Date.now()];
      await lab.until('the client is served', () =>
        answers.some(({ asked, from }) => asked > since && from !== undefined),
      );
      return host;
    };

    const random = seededRandom(seedOr(139));
    const waiting = Object.entries(disturbances);
    let [host, past] = [await recovered(), await stored('n1')];
    expect(past).toEqual([]);
    while (waiting.length > 0) {
      const [name, { run, cause }] = waiting.splice(random.integer(waiting.length), 1)[0] ?? expect.unreachable();
      const other = nodes.filter((node) => node !== host)[random.integer(2)] ?? '';
      const situation = { lab, host, other, shell: (line: string) => lab.systole(other, ...line.split(' ')) };
      const since = Date.now();
      await run(situation);
      host = await recovered();
      const all = await stored(nodes[random.integer(nodes.length)] ?? '');
      const [added, seen] = [all.slice(past.length), outagesOf(answers, since)];
      const report = `${name}: the client saw ${seen.map((one) => `${one.durationMs} ms from ${one.lastGood - since}`).join(', ')}; stored ${added.map((one) => `${one.to - one.from} ms from ${one.from - since} (${one.cause})`).join(', ')}`;
      expect.soft(all.slice(0, past.length), report).toEqual(past);
      past = all;
      const [first, last] = [seen[0], seen.at(-1)];
      if (cause === undefined) {
        expect.soft([...added, ...seen.filter(({ durationMs }) => durationMs > toleranceMs)], report).toEqual([]);
        continue;
      }
      expect.soft(added, report).toMatchObject([{ cause: expect.stringMatching(cause(situation)) as string }]);
      // A short outage may fall between two requests.
      const { from = 0, to = 0 } = added[0] ?? {};
      const errors = first && last ? [from - first.lastGood, to - last.firstGood] : [to - from];
      expect.soft(Math.max(...errors.map(Math.abs)), report).toBeLessThan(toleranceMs);
    }

    await lab.systole('n1', '--force', 'service', 'remove', 'shop');
    for (const node of nodes) expect((await stored(node)).slice(0, past.length), node).toEqual(past);
  },
);
