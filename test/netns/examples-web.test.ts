/** Follows the READMEs of the examples with web servers and proxies. */
import { join } from 'node:path';
import process from 'node:process';
import { expect, test } from 'vitest';
import { tryRun } from '../lab/command.ts';
import { Machine } from '../lab/namespaces.ts';
import { root } from '../support/repository.ts';
import { describeExamples, ExampleCluster } from './example-cluster.ts';

const nodes = ['n1', 'n2', 'n3'];

const page = (cluster: ExampleCluster, url = 'http://10.77.0.100/'): Promise<string> =>
  cluster.sh('client', `curl -sSf -m 2 ${url}`);

describeExamples(() => {
  test('web moves gracefully, restarts in place, reports drift, and survives a power cut', async () => {
    await using cluster = await ExampleCluster.open('web', { nodes });
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();

    await cluster.sh('n1', 'systole --wait node standby n1; systole --wait node online n1');
    const second = await cluster.holderOf('address', 'n1');
    expect(await page(cluster)).toBe(second);

    await cluster.sh(second, 'systemctl kill -s KILL nginx');
    await cluster.eventually(async () => expect(await page(cluster)).toBe(second));
    await cluster.sh('n1', 'systole --wait resource cleanup www');
    expect(await cluster.fencedNodes()).toEqual([]);

    await cluster.sh('n1', 'echo nonsense >/etc/nginx/conf.d/broken.conf');
    await cluster.eventually(async () =>
      expect((await cluster.trySh('n1', 'systole resilience')).stdout).toContain('broken.conf'),
    );
    await cluster.sh('n1', 'rm /etc/nginx/conf.d/broken.conf');

    await cluster.powerOff(second);
    expect(await cluster.holderOf('www', second)).toBe('n1');
    await cluster.eventually(async () => expect(await page(cluster)).toBe('n1'));
    await cluster.expectHealthy();
  });
});

describeExamples(() => {
  test('crossed-pair runs both services on the survivor, and apart again', async () => {
    await using cluster = await ExampleCluster.open('crossed-pair', { nodes: ['n1', 'n2'] });
    const webNode = (): Promise<string> => page(cluster, 'http://10.77.0.101/');
    const redis = (command: string): Promise<string> =>
      cluster.sh('client', `REDISCLI_AUTH=secret timeout 2 redis-cli -h 10.77.0.102 ${command}`);
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    expect(await redis('SET greeting hello')).toBe('OK');

    await cluster.powerOff('n2');
    await cluster.eventually(async () => expect(await webNode()).toBe('n1'));
    expect(await redis('GET greeting')).toBe('hello');

    await cluster.expectHealthy();
    const hour = Number(await cluster.sh('n1', 'date +%H'));
    if (hour >= 6 && hour <= 22) {
      expect(await webNode()).toBe('n1');
      expect(await cluster.sh('n1', 'systole explain web')).toContain('stickiness');
      await cluster.sh('n1', 'systole resource move web n2');
    }
    await cluster.eventually(async () => expect(await webNode()).toBe('n2'));

    await cluster.sh('n1', 'systole --wait node standby n1');
    expect(await cluster.holderOf('cache-server')).toBe('n2');
    expect(await redis('EXISTS greeting')).toBe('0');
    // The entry that n1 had must not come back.
    await cluster.sh('n1', 'systole --wait node online n1; systole --wait node standby n2');
    expect(await cluster.holderOf('cache-server')).toBe('n1');
    expect(await redis('EXISTS greeting')).toBe('0');
  });

  test('web-content keeps replicated files when the writer loses power, and updates it when it returns', async () => {
    await using cluster = await ExampleCluster.open('web-content', { nodes });
    const everyNodeServes = (name: string, content: string): Promise<void> =>
      cluster.eventually(async () => {
        for (const node of nodes)
          expect(await page(cluster, `http://${cluster.lab.address(node)}/${name}`)).toBe(content);
      });
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    // Like an upload, it has a temporary name until it is complete.
    await cluster.sh('n1', 'seq 20000 >/srv/www/.new; mv /srv/www/.new /srv/www/long; echo one >/srv/www/before');
    await everyNodeServes('before', 'one');

    await cluster.powerOff('n1');
    const writer = await cluster.holderOf('address', 'n1');
    expect(await page(cluster, 'http://10.77.0.100/before')).toBe('one');
    await cluster.sh(writer, 'echo two >/srv/www/after');
    await everyNodeServes('after', 'two');
    await everyNodeServes('index.html', 'Welcome');
    await everyNodeServes('long', Array.from({ length: 20_000 }, (_, index) => index + 1).join('\n'));
    await cluster.expectHealthy();
  });

  test('web-content does not replicate from a directory that does not exist', async () => {
    const agent = join(root, 'examples', 'web-content', 'resource.d', 'example', 'content');
    const helpers = join(root, 'packages', 'ra', 'helpers');
    const { code, stderr } = await tryRun([agent, 'start'], {
      environment: {
        PATH: `${helpers}:${process.env['PATH'] ?? ''}`,
        SYSTOLE_NODE_NAME: 'n1',
        OCF_RESKEY_folder: '/srv/none',
        OCF_RESKEY_members: 'n1=10.77.0.1 n2=10.77.0.2',
      },
    });
    expect(code).toBe(5); // not installed: the cluster tries other nodes
    expect(stderr).toContain('/srv/none does not exist: create it, or mount it');
  });

  test('haproxy reaches its backends after a crash and a power cut, and its recipe replaces the file', async () => {
    await using cluster = await ExampleCluster.open('haproxy', { nodes });
    await using backends = new AsyncDisposableStack();
    for (const [index, backend] of [new Machine('app1'), new Machine('app2')].entries()) {
      await backend.boot();
      backends.defer(() => backend.powerOff());
      await cluster.lab.network.connect(backend, `10.77.0.${31 + index}/24`);
      backend.start([process.execPath, join(root, 'examples/web/server.mjs'), '8080', '/run/web.pid'], () => undefined);
    }
    const balances = (): Promise<void> =>
      cluster.eventually(async () =>
        expect([await page(cluster), await page(cluster)].toSorted()).toEqual(['app1', 'app2']),
      );
    await cluster.follow('Set up');
    await cluster.expectNoWarnings();
    await cluster.expectHealthy();
    await balances();

    const active = await cluster.holderOf('proxies-ip');
    await cluster.sh(active, 'systemctl kill -s KILL haproxy');
    await balances();

    await cluster.powerOff(active);
    await cluster.holderOf('proxies-ip', active);
    await balances();
    await cluster.eventually(() => cluster.sh(active, 'systole --wait resource cleanup proxy'));
    await cluster.expectHealthy();

    await cluster.remove('proxies-ip', 'proxies', 'proxy');
    await cluster.follow('Use the recipe');
    await balances();
    await cluster.patchAndRestart();
    await balances();
    await cluster.expectNoWarnings();
  });
});
