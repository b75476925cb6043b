/** `service reload` and the comparison of certificates, with nginx and a backend on machines with systemd. */
import { describe, expect, test } from 'vitest';
import { openInstalledMachines } from '../lab/installed-machines.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';

const nodes = ['n1', 'n2'];
const live = '/etc/letsencrypt/live/shop';

const install = (shared: string, release: string): string => `
mkdir -p ${live} /etc/letsencrypt/archive
cp ${shared}/${release}.pem /etc/letsencrypt/archive/
ln -sf ../../archive/${release}.pem ${live}/fullchain.pem`;

const site = `server { listen 443 ssl; ssl_certificate ${live}/fullchain.pem; ssl_certificate_key ${live}/fullchain.pem; }`;

/** Its check fails during the reload, for longer than a monitor interval. */
const worker = `[Service]
ExecStart=/bin/sleep infinity
ExecReload=/bin/sh -c "touch /run/busy; sleep 6; test -e /run/broken || rm /run/busy"`;

const workers = `
primitive idle systemd:idle op monitor interval=2s
primitive worker systemd:worker op monitor interval=1s meta health-check="test ! -e /run/busy"
group parts idle worker
clone workers parts meta allow-duplicates=true`;

describe('service reload', skipIf(notHere, needs('nginx', 'openssl', 'curl').unmet), () => {
  test('serves a renewed certificate without a failed request, and stops at the first problem', async () => {
    await using machines = await openInstalledMachines(await buildDebianPackage(), nodes);
    const { shared } = machines;
    const must = async (node: string, script: string): Promise<string> => {
      const { code, stdout } = await machines.sh(node, script);
      if (code !== 0) throw new Error(`exit status ${code} on ${node}: ${stdout}`);
      return stdout;
    };
    const onAll = (script: string) => Promise.all(nodes.map((node) => must(node, script)));
    const reload = (name: string) => machines.sh('n1', `systole service reload ${name}`);
    const served = () => must('client', `openssl s_client -connect ${address}:443 </dev/null | grep ^subject`);

    await must(
      'n1',
      `cd ${shared}; for name in old new; do
         openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -keyout key -out cert
         cat cert key >$name.pem
       done`,
    );
    const [token] = /systole-join1\.\S+/.exec(await must('n1', 'systole cluster init --name demo --start')) ?? [];
    await must('n1', 'systole net set timing.profile wan');
    await must('n2', `systole cluster join ${token}`);
    await must('n1', `systole service add web --unit nginx --ip ${address} --check http://localhost/ --stateless`);
    await onAll(`${install(shared, 'old')}\necho '${site}' >/etc/nginx/conf.d/shop.conf`);
    expect(await reload('web')).toMatchObject({ code: 0 });
    expect(await served()).toContain('old');

    await must('n1', install(shared, 'new'));
    expect((await machines.sh('n2', 'systole resilience')).stdout).toMatch(/fullchain\.pem on n\d differs from n\d/);
    await must('n2', install(shared, 'new'));
    const requests = must(
      'client',
      `until [ -e /run/done ]; do curl -ksf -m 5 -o /dev/null -w '%{http_code}\\n' https://${address}/ || :; sleep 0.02; done`,
    );
    const holder = (await must('n1', 'ip -o address')).includes(` ${address}/`) ? 'n1' : 'n2';
    const standby = holder === 'n1' ? 'n2' : 'n1';
    expect((await reload('web')).stdout).toBe(`web was reloaded on ${standby}, then on ${holder}.\n`);
    await must('client', 'touch /run/done');
    expect(new Set((await requests).trim().split('\n'))).toEqual(new Set(['200']));
    expect(await served()).toContain('new');

    await must(holder, 'echo nonsense >/etc/nginx/conf.d/broken.conf');
    expect(await reload('web')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/configuration check fails.*broken\.conf/s),
    });
    await must(holder, 'rm /etc/nginx/conf.d/broken.conf');

    // The configuration check passes, but nginx cannot bind the port.
    await onAll(`systemd-run --unit=squatter openssl s_server -accept 8443 -cert ${shared}/new.pem -www`);
    await onAll(`echo 'server { listen 8443; }' >/etc/nginx/conf.d/taken.conf`);
    expect(await reload('web')).toMatchObject({ code: 1, stdout: expect.stringContaining('no new worker processes') });
    await onAll('rm /etc/nginx/conf.d/taken.conf');

    // nginx keeps port 80, so the health check passes.
    await onAll(`sed -i 's/listen 443/listen [::1]:443/' /etc/nginx/conf.d/shop.conf`);
    expect(await reload('web')).toMatchObject({
      code: 1,
      stdout: expect.stringContaining(`web is unreachable on ${standby}: it listens on [::1]:443`),
    });
    expect(await served()).toContain('new');

    await onAll(`cd /etc/systemd/system; echo '${worker}' >worker.service; head -2 worker.service >idle.service`);
    await must('n1', `systole --wait configure load update - <<'END'\n${workers}\nEND`);
    const invocations = () => onAll('systemctl show -p InvocationID nginx worker');
    const before = await invocations();
    expect((await reload('workers')).stdout).toMatch(
      /idle\.service cannot be reloaded.*reloaded on n1, then on n2.*Unconfirmed/s,
    );
    expect(await invocations()).toEqual(before);
    expect(JSON.parse(await must('n1', 'systole --json status'))).toMatchObject({ failures: [] });

    await must('n1', 'touch /run/broken');
    expect(await reload('workers')).toMatchObject({
      code: 1,
      stdout: expect.stringMatching(/failed on n1.*previous configuration: n2/s),
    });
  }, 600_000);
});
