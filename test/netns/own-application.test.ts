/** A plain command with a health check, on real daemons. */
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { skipIf } from '../support/needs.ts';
import { notHere, openCluster } from './cluster.ts';

const server = `process.title='shop';require('http').createServer((q,r)=>r.writeHead(q.url=='/'?200:404).end()).listen(8080)`;
const configuration = `
primitive first ocf:systole:dummy
primitive app ocf:systole:command params command="sleep 1; ${process.execPath} -e \\"${server}\\"" log=/dev/null op monitor interval=1s
group shop first app meta health-check=http://localhost:8080/ health-check-timeout=2s
location shop-prefers-n1 shop 50: n1
property fencing-enabled=false
`;

describe('a command with a health check', skipIf(notHere), () => {
  test('starts when it responds, survives a mistyped check, and is restarted when it hangs', async () => {
    await using cluster = await openCluster(configuration);
    const { lab } = cluster;
    const pid = async (): Promise<string> => (await lab.machine('n1').run('pgrep', '-xr', 'R,S,D,T', 'shop')).trim();
    const status = (): Promise<string> => lab.systole('n1', 'status');
    const setCheck = (value: string): Promise<string> =>
      lab.systole('n1', '--wait', 'resource', 'meta', 'shop', 'set', 'health-check', value);
    await cluster.runsOn('app');
    const original = await pid();

    await setCheck('http://localhost:8080/typo');
    expect(await status()).toContain('status 404');
    await setCheck('http://localhost:8080/typo status=404');
    expect(await status()).not.toContain('status 404');
    expect(await pid()).toBe(original);

    await lab.machine('n1').run('kill', '-STOP', original);
    await expect.poll(status, { timeout: 60_000, interval: 1000 }).toContain('health check failed');
    await expect.poll(pid, { timeout: 60_000, interval: 500 }).not.toContain(original);
  });
});

describe('the output of a command', skipIf(notHere), () => {
  test('is shown on any node, without the secrets of its environment file', async () => {
    await using cluster = await openCluster('property fencing-enabled=false');
    const { lab } = cluster;
    const script = `echo 'DSN=amqp://shop:Zebra123@mq\nLICENSE=Zebra-4567' >/run/app.env
echo 'grep SigIgn /proc/self/status; echo "cannot connect to $DSN with $LICENSE"; exit 1' >/run/app`;
    await lab.machine('n2').run('sh', '-c', script);
    const configure = (line: string): Promise<string> => lab.systole('n1', 'configure', line);
    await configure(
      'primitive app ocf:systole:command params command="sh /run/app" environment_file=/run/app.env log=/run/app.log meta target-role=Stopped',
    );
    await configure('location only app rule -inf: #uname ne n2');
    await lab.systole('n1', 'resource', 'start', 'app');
    const masked = 'cannot connect to amqp://shop:******@mq with ******';
    await expect.poll(() => lab.systole('n1', 'status'), { timeout: 60_000, interval: 500 }).toContain(masked);
    expect(await lab.systole('n1', 'history', 'events')).not.toContain('Zebra');
    expect((await lab.systole('n1', 'resource', 'logs', 'app', '--lines', '2')).trim().split('\n')).toEqual([
      '==> app on n2: /run/app.log <==',
      expect.stringMatching(/^SigIgn: +\w+[08]$/),
      masked,
    ]);
  });
});
