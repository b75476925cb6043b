/** `--files`, `service publish` and `service deploy --run` through power cuts, on machines with systemd. */
import { describe, expect, test } from 'vitest';
import { SystemdCluster } from '../lab/systemd-cluster.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { address, notHere } from './cluster.ts';

const nodes = ['n1', 'n2', 'n3'];
const poll = { timeout: 120_000, interval: 1000 };
const live = '/etc/letsencrypt/live/shop';

/** Leaves its lock file while the hook runs, as certbot does. */
const renew = (number: number, days = 90, hook = ':'): string => `
mkdir -p ${live} /etc/letsencrypt/archive/shop; cd /etc/letsencrypt/archive/shop; touch ../../.certbot.lock
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days ${days} -set_serial ${number} -subj /CN=shop.test \\
  -keyout privkey${number}.pem -out fullchain${number}.pem 2>/dev/null
chown root:keys privkey${number}.pem; chmod 640 privkey${number}.pem; chmod 700 ..
for name in privkey fullchain; do ln -sf ../../archive/shop/"$name"${number}.pem ${live}/$name.pem; done
${hook}; status=$?; rm ../../.certbot.lock; exit $status`;

const site = `server { listen 80; listen 443 ssl; ssl_certificate ${live}/fullchain.pem; ssl_certificate_key ${live}/privkey.pem; return 200; }`;

/** The standby check waits on a node that has /run/hold, so that a power cut can hit the middle of a publish. */
const webStack = `services:
  web:
    units: nginx
    ip: ${address}
    check: http://localhost/
    stateless: true
    files: [/etc/nginx, /etc/letsencrypt]
    standby-check: 'if [ -e /run/hold ] && [ -e /etc/letsencrypt/archive/shop/fullchain3.pem ]; then touch /run/held; sleep 15; fi; nginx -t'`;

/** It serves the release that was installed when it started. */
const shop = String.raw`
mkdir /etc/shop; echo PORT=8080 >/etc/shop/env; chmod 600 /etc/shop/env
printf '%s\n' '[Service]' EnvironmentFile=/etc/shop/env RuntimeDirectory=shop 'ExecStartPre=/bin/cp /opt/release /run/shop/index.html' \
  'ExecStartPre=/bin/sh -c "cat /opt/release >>/opt/started"' 'ExecStart=/usr/bin/python3 -m http.server -d /run/shop $PORT' >/etc/systemd/system/shop.service
printf '%s\n' '[Service]' 'ExecStartPre=/bin/sh -c "cp /opt/worker /run/worker; ! grep broken /run/worker"' 'ExecStart=/bin/sleep infinity' >/etc/systemd/system/worker.service
systemctl daemon-reload
cat >/root/stack.yaml <<END
services:
  shop: { units: shop, ip: ${address}, check: 'http://localhost:8080/', stateless: true, files: [/etc/systemd/system/shop.service, /etc/shop] }
  worker: { units: worker, no-data: true, files: /etc/systemd/system/worker.service }
END`;

/** A worker and a job that share their secret, and a job that renews the certificate. Only one node has any of the files. */
const company = String.raw`
mkdir -p /srv/shop /opt/jobs; echo PASSWORD=first-secret >/etc/shop.env; chmod 600 /etc/shop.env
printf '%s\n' '#!/bin/sh' 'echo $PASSWORD >/run/worker; exec sleep infinity' >/srv/shop/worker
printf '%s\n' '#!/bin/sh' 'echo $PASSWORD >/run/dump; while [ -e /run/hold ]; do sleep 1; done' >/opt/jobs/dump
cat >/opt/jobs/renew <<'END'
#!/bin/sh${renew(2, 90, 'systole service publish web /etc/letsencrypt')}
END
chmod +x /srv/shop/worker /opt/jobs/*; head -c 4M /dev/urandom >/srv/shop/assets
rm /etc/nginx/sites-enabled/*; echo '${site}' >/etc/nginx/conf.d/shop.conf
cat >/root/stack.yaml <<END
services:
  web: { units: nginx, ip: ${address}, check: 'https://localhost/', stateless: true, files: [/etc/nginx, /etc/letsencrypt] }
  worker: { commands: ./worker, directory: /srv/shop, env-file: /etc/shop.env, no-data: true, files: [/srv/shop, /etc/shop.env] }
  dump: { commands: /opt/jobs/dump, env-file: /etc/shop.env, schedule: yearly, with: web, no-data: true, files: [/opt/jobs/dump, /etc/shop.env] }
  renew: { commands: /opt/jobs/renew, schedule: yearly, with: web, no-data: true, files: /opt/jobs/renew }
END`;

/** Like a package, it stops the unit during the upgrade, and changes a file in a published directory. */
const installer = String.raw`cat >/usr/local/bin/install-shop <<'END'
#!/bin/sh
systemctl stop worker; sleep 3
echo $1 | tee /opt/release /opt/worker /etc/shop/release >>/opt/installed
END
chmod +x /usr/local/bin/install-shop`;

/** It ignores a reload, and cannot start with bad settings. */
const reloadingServer = String.raw`mkdir -p /srv/pages
printf '%s\n' '[Service]' 'ExecStartPre=/bin/grep -q good /srv/pages/settings' ExecReload=/bin/true \
  'ExecStart=/usr/bin/python3 -m http.server -d /srv/pages 8080' >/etc/systemd/system/pages.service
systemctl daemon-reload`;

const serial = 'openssl s_client -connect localhost:443 </dev/null 2>/dev/null | openssl x509 -noout -serial';

async function open() {
  const cluster = await SystemdCluster.open(await buildDebianPackage(), nodes);
  const output = async (node: string, script: string): Promise<string> =>
    (await cluster.trySh(node, script)).stdout.trim();
  const onEach = (script: string): Promise<readonly string[]> => Promise.all(nodes.map((node) => output(node, script)));
  const holder = async (): Promise<string> =>
    nodes[(await onEach('ip -o address')).findIndex((text) => text.includes(` ${address}/`))] ?? expect.unreachable();
  const status = async (node: string): Promise<string> =>
    (await output(node, 'systole status')).replaceAll(/\s+/gu, ' ');
  /** Returns a function that ends the requests, and returns the distinct responses in order. */
  const request = (url: string, format: string) => {
    const loop = output(
      'client',
      `rm -f /run/done; until [ -e /run/done ]; do curl -ks -m 5 -w '${format}' ${url} || echo failed; sleep 0.1; done | uniq`,
    );
    return async (): Promise<readonly string[]> =>
      (await Promise.all([loop, output('client', 'touch /run/done')]))[0].split('\n');
  };
  return {
    cluster,
    output,
    onEach,
    holder,
    status,
    request,
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

describe('versions', skipIf(notHere, needs('nginx', 'openssl', 'curl', 'python3').unmet), () => {
  test('one node sets up a whole stack from one file, through a power cut', { timeout: 900_000 }, async () => {
    await using lab = await open();
    const { cluster, output, onEach, holder } = lab;
    await cluster.onAll('groupadd keys');
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    await cluster.sh('n1', renew(1));
    await cluster.sh('n1', company);
    const applying = output('n1', 'systole apply /root/stack.yaml');
    const copying = output('n2', `timeout 100 sh -c 'until [ -e ${live} ]; do sleep 0.1; done'; echo copying`);
    expect(await Promise.race([applying, copying])).toBe('copying');
    await cluster.lab.powerOff('n1');
    await applying;
    await cluster.lab.switchOn('n1');
    await cluster.hasJoined('n1');
    await cluster.sh('n1', 'systole apply /root/stack.yaml');
    await expect.poll(() => onEach(serial), poll).toEqual(['serial=01', 'serial=01', 'serial=01']);

    await cluster.sh('n2', 'systole service run renew');
    expect(await onEach(serial)).toEqual(['serial=02', 'serial=02', 'serial=02']);

    // Both services that list the secret get it, and the run of the job continues.
    const active = await holder();
    await cluster.sh(active, 'touch /run/hold');
    const dumping = cluster.trySh('n2', 'systole service run dump && echo succeeded');
    await expect.poll(() => output(active, 'cat /run/dump'), poll).toBe('first-secret');
    expect(await output('n3', 'echo PASSWORD=second-secret >/etc/shop.env; systole service publish worker')).toMatch(
      /files of worker were published.*files of dump were published/s,
    );
    await cluster.sh(active, 'rm /run/hold');
    expect((await dumping).stdout).toMatch(/succeeded\n$/);
    expect(await onEach('cat /run/worker')).toContain('second-secret');

    // A node without any of the files gets them from a backup, which is the only copy of the archives.
    const listing = 'cat /etc/shop.env /opt/jobs/* /srv/shop/* /etc/letsencrypt/archive/shop/* | cksum';
    const expected = await output('n1', listing);
    await cluster.sh('n3', 'systole cluster stop');
    await cluster.sh('n3', 'rm -r /etc/shop.env /opt/jobs /srv/shop /etc/letsencrypt /var/lib/systole/*versions*');
    await cluster.sh('n2', 'rm -r /var/lib/systole/versions');
    await cluster.sh('n1', 'systole backup /root/backup; rm -r /var/lib/systole/versions');
    await cluster.sh('n1', 'systole --force restore /root/backup');
    await cluster.sh('n3', 'systole cluster start');
    await expect.poll(() => output('n3', `${listing}; ${serial}`), poll).toBe(`${expected}\nserial=02`);

    await cluster.sh('n1', 'mkdir /root/report; cd /root/report; systole report all.tar.gz && tar -xf all.tar.gz');
    expect(await output('n1', "grep -rlE '(first|second)-secret|PRIVATE KEY' /root/report")).toBe('');
  });

  test('files reach every node, or none, and a local edit is never lost', { timeout: 900_000 }, async () => {
    await using lab = await open();
    const { cluster, output, onEach, holder, status, request } = lab;
    const serials = () => onEach(serial);
    await Promise.all(nodes.map((node, index) => cluster.sh(node, `groupadd --gid ${5000 + index} keys`)));
    await cluster.form();
    await cluster.sh('n1', renew(1));
    await cluster.sh(
      'n1',
      `rm /etc/nginx/sites-enabled/*; echo '${site}' >/etc/nginx/conf.d/shop.conf; cat >/root/stack.yaml <<'END'\n${webStack}\nEND`,
    );
    await cluster.sh('n1', 'systole apply /root/stack.yaml');
    expect(await serials()).toEqual(['serial=01', 'serial=01', 'serial=01']);
    expect(
      await output(
        'n3',
        `readlink ${live}/privkey.pem; stat -Lc '%a %G %g' ${live}/privkey.pem; ls /etc/nginx/sites-enabled`,
      ),
    ).toBe('../../archive/shop/privkey1.pem\n640 keys 5002');

    // A renewal hook publishes only the certificate, whatever else was edited.
    const active = await holder();
    const [standby = '', other = ''] = nodes.filter((node) => node !== active);
    await cluster.sh(active, 'echo "# unfinished" >>/etc/nginx/nginx.conf');
    const responses = request(`-o /dev/null https://${address}/`, String.raw`%{http_code}\n`);
    await cluster.sh(active, renew(2, 90, 'systole service publish web /etc/letsencrypt'));
    expect(await serials()).toEqual(['serial=02', 'serial=02', 'serial=02']);
    expect(await onEach('grep -c unfinished /etc/nginx/nginx.conf')).toEqual(
      nodes.map((node) => (node === active ? '1' : '0')),
    );
    await expect
      .poll(() => status(other), poll)
      .toContain(`the files of web have drifted on ${active}: /etc/nginx/nginx.conf`);

    await cluster.sh(standby, 'echo "# other" >>/etc/nginx/nginx.conf');
    expect(await output(standby, 'systole service publish web')).toContain(
      `on ${active}, local edits of /etc/nginx/nginx.conf would be overwritten`,
    );
    await cluster.sh(standby, 'systole --force service publish web');
    expect(
      await output(active, 'tail -qn1 /etc/nginx/nginx.conf /var/lib/systole/replaced-files/*/etc/nginx/nginx.conf'),
    ).toBe('# other\n# unfinished');
    await cluster.sh(active, 'rm -r /var/lib/systole/replaced-files/*');

    // The configuration is valid on the first standby, and then fails on the second one.
    await Promise.all([standby, active].map((node) => cluster.sh(node, 'touch /srv/extra.conf')));
    await cluster.sh(active, 'echo "include /srv/extra.conf;" >/etc/nginx/conf.d/extra.conf');
    expect(await output(active, 'systole service publish web')).toMatch(
      new RegExp(
        `on ${other}, the standby check failed.*previous version was restored.*rejected files of ${active}`,
        's',
      ),
    );
    expect(await onEach('ls /etc/nginx/conf.d')).toEqual(['shop.conf', 'shop.conf', 'shop.conf']);
    expect(await responses()).toEqual(['200']);
    expect(await holder()).toBe(active);

    // The node that publishes loses power in the middle. The others finish, and it has the version when it returns.
    await cluster.sh(other, 'touch /run/hold');
    const publishing = cluster.trySh(standby, renew(3, 90, 'systole service publish web'));
    await expect.poll(() => output(other, 'ls /run/held'), poll).toBe('/run/held');
    await cluster.lab.powerOff(standby);
    await publishing;
    await cluster.sh(other, 'rm /run/hold');
    await expect.poll(() => output(active, 'systole service show web'), poll).toMatch(/result: +succeeded/);
    await cluster.sh(other, renew(4, 90, 'systole service publish web'));
    await cluster.lab.switchOn(standby);
    await expect.poll(serials, poll).toEqual(['serial=04', 'serial=04', 'serial=04']);
    expect(await output(standby, 'journalctl -b -u nginx | grep -ci reload')).toBe('0');

    // A certificate that only one instance has loaded.
    await cluster.sh(active, renew(5, 90, 'systemctl reload nginx'));
    await expect
      .poll(() => status(other), poll)
      .toContain('web presents different certificates for shop.test on port 443');
    const secret = await output(active, `sed -n 2p ${live}/../../archive/shop/privkey4.pem`);
    expect(await output(other, 'systole backup /root/backup >/dev/null; zcat /root/backup')).toMatch(/"versions":\["/);
    expect(await output(other, 'systole configure show; systole history')).not.toContain(secret);
  });

  test(
    'a release reaches every node, or none, and a node that missed it catches up',
    { timeout: 900_000 },
    async () => {
      await using lab = await open();
      const { cluster, output, onEach, holder, status, request } = lab;
      const served = () => onEach('curl -s -m 2 localhost:8080');
      const deploy = (to: number, from: number, more = ''): string =>
        `systole service deploy shop --min-uptime 1s --run 'echo ${to} >/opt/release${more}' --undo 'echo ${from} >/opt/release' --test 'curl -s localhost:8080 | grep -x ${to} && test ! -e /run/reject'`;
      await cluster.onAll('echo 1 | tee /opt/release >/opt/worker');
      await cluster.form();
      await cluster.configure('property fencing-enabled=false');
      await cluster.sh('n2', shop);
      await cluster.sh('n2', 'systole apply /root/stack.yaml');
      expect(await served()).toEqual(['1', '1', '1']);

      let responses = request(`http://${address}:8080/`, '');
      await cluster.onAll('touch /run/reject');
      expect(await output('n1', deploy(2, 1))).toMatch(/--test failed.*the previous release was restored/s);
      expect(await served()).toEqual(['1', '1', '1']);
      expect(await responses()).toEqual(['1']);
      await cluster.onAll('rm /run/reject');

      // A service that runs once is restarted in place, and again if its release does not start.
      const worker = (to: string) =>
        `systole service deploy worker --min-uptime 1s --run 'echo ${to} >/opt/worker' --undo 'echo 1 >/opt/worker'`;
      expect(await output('n1', worker('broken'))).toMatch(/worker failed on n\d.*the previous release was restored/s);
      expect(await onEach('cat /opt/worker')).toEqual(['1', '1', '1']);
      await expect
        .poll(async () => (await onEach('systemctl -q is-active worker && cat /run/worker')).join(''), poll)
        .toBe('1');

      // The second node loses power while it installs. The first one goes back, and so does the second when it returns.
      const active = await holder();
      const [first = '', second = ''] = nodes.filter((node) => node !== active);
      responses = request(`http://${address}:8080/`, '');
      await cluster.sh(second, 'touch /run/hold');
      const deploying = output(first, deploy(3, 1, '; sync; if [ -e /run/hold ]; then touch /run/held; sleep 100; fi'));
      await expect.poll(() => output(second, 'ls /run/held'), poll).toBe('/run/held');
      await cluster.lab.powerOff(second);
      expect(await deploying).toMatch(new RegExp(`${second} went offline.*the previous release was restored`, 's'));
      expect(await output(first, deploy(4, 1, '; test ! -e /opt/full'))).toContain(`${second} was offline`);
      expect(await responses()).toEqual(['1', '4']);
      await cluster.lab.switchOn(second);
      await expect.poll(served, poll).toEqual(['4', '4', '4']);
      expect(await output(second, 'cat /opt/started')).toMatch(/1\n4$/);

      // A node that cannot catch up is reported, and does not serve.
      await cluster.sh(second, 'touch /opt/full; systole cluster stop');
      await cluster.sh(first, deploy(5, 4, '; test ! -e /opt/full'));
      await cluster.sh(second, 'systole cluster start');
      await expect.poll(() => status(first), poll).toContain(`${second} is unfit for shop`);
      expect(await output(second, 'systemctl is-active shop')).toBe('inactive');
      await cluster.sh(second, 'rm /opt/full');
      await expect.poll(served, poll).toEqual(['5', '5', '5']);
    },
  );

  test('several services get one release, whose migration runs once', { timeout: 900_000 }, async () => {
    await using lab = await open();
    const { cluster, output, onEach, status } = lab;
    const workers = () => onEach('systemctl -q is-active worker && cat /run/worker');
    const deploy = (to: number, from: number, once = 'cat /opt/worker >>/opt/migrated'): string =>
      `systole service deploy shop worker --min-uptime 1s --run 'install-shop ${to}' --undo 'install-shop ${from}' --once '${once}' --test 'curl -s localhost:8080 | grep -x ${to}'`;
    await cluster.onAll(`echo 1 | tee /opt/release >/opt/worker; touch /opt/migrated /opt/installed\n${installer}`);
    await cluster.form();
    await cluster.configure('property fencing-enabled=false');
    await cluster.sh('n2', shop);
    await cluster.sh('n2', 'systole apply /root/stack.yaml');
    const before = await workers();
    const active = nodes[before.indexOf('1')] ?? expect.unreachable();

    // The installer stops the worker, which neither fails the deploy nor moves it.
    await cluster.sh('n1', deploy(2, 1));
    expect(await onEach('curl -s localhost:8080; cat /opt/installed')).toEqual(['2\n2', '2\n2', '2\n2']);
    expect(await workers()).toEqual(before.map((one) => one && '2'));
    expect((await onEach('cat /opt/migrated')).join('')).toBe('2');
    expect(await status('n1')).toContain('2 of 2 healthy');
    expect(await status('n1')).not.toMatch(/drifted|failed/);
    await expect
      .poll(() => output('n3', 'systole --dry-run service rollback shop'), poll)
      .toMatch(/removed \/etc\/shop\/release/);

    // The error shows the output of a command, which is stored nowhere else.
    expect(
      await output(
        active,
        `systole service deploy worker --run 'install-shop 3' --undo 'install-shop 2' --test 'echo out$((1+1))put; false'`,
      ),
    ).toMatch(/--test failed.*out2put.*the previous release was restored/s);
    expect(await workers()).toEqual(before.map((one) => one && '2'));
    await cluster.sh('n1', 'mkdir /root/report; cd /root/report; systole report all.tar.gz && tar -xf all.tar.gz');
    expect(await output('n1', 'grep -rl out2put /root/report')).toBe('');

    // A service is tested wherever it appears in the command.
    const release = "--min-uptime 1s --run 'install-shop 3' --undo 'install-shop 2'";
    expect(
      await output('n1', `systole service deploy worker shop ${release} --test http://localhost:8080/none`),
    ).toMatch(
      /worker does not serve the URL.*after the restart of shop, --test failed.*the previous release was restored/s,
    );

    // A power cut interrupts the migration.
    const deploying = output(active, deploy(4, 2, 'echo 4 >>/opt/migrated; sync; touch /run/held; sleep 100'));
    await expect.poll(() => onEach('ls /run/held'), poll).toContain('/run/held');
    const migrating = nodes[(await onEach('ls /run/held')).indexOf('/run/held')] ?? expect.unreachable();
    const survivor = nodes.find((node) => node !== migrating) ?? expect.unreachable();
    await cluster.lab.powerOff(migrating);
    await deploying;
    await expect
      .poll(() => output(survivor, 'systole service show shop'), poll)
      .toContain('--once may have run partly');
    // Neither a later procedure nor --force is a decision about it.
    await cluster.sh(survivor, 'systole service set shop --start-timeout 100s');
    expect(await status(survivor)).toContain(`was interrupted on ${migrating}`);
    expect(await output(survivor, deploy(4, 2).replace('systole', 'systole --force'))).toContain('with --once-checked');
    await cluster.sh(survivor, `${deploy(4, 2)} --once-checked`);
    expect(await status(survivor)).not.toContain('--once');
    await cluster.lab.switchOn(migrating);
    await expect.poll(() => onEach('curl -s -m 2 localhost:8080'), poll).toEqual(['4', '4', '4']);
    expect((await onEach('grep 4 /opt/migrated')).join('')).toBe('44');

    // A deploy without --run retires the commands of both services.
    await cluster.sh('n1', 'systole service deploy worker --min-uptime 0');
    expect(await cluster.sh('n1', 'systole configure show')).not.toContain('systole-release=');
  });

  test('only proven files are published, and a node without them is unfit', { timeout: 900_000 }, async () => {
    await using lab = await open();
    const { cluster, output, onEach, status } = lab;
    const pages = () => onEach('cat /srv/pages/index.html');
    await cluster.onAll(reloadingServer);
    await cluster.form();
    await cluster.sh('n1', 'echo one >/srv/pages/index.html; echo good >/srv/pages/settings');
    await cluster.sh('n2', 'echo mine >/srv/pages/index.html');
    const add = `service add pages --unit pages --ip ${address} --check http://localhost:8080/ --stateless --files /srv/pages`;
    const refusal = 'on n2, /srv/pages/index.html would be replaced';
    expect(await output('n1', `systole ${add}`)).toContain(refusal);
    // A dry run only warns if a busy node answers too late.
    await expect.poll(() => output('n1', `systole --dry-run ${add}`), poll).toContain(refusal);
    await cluster.sh('n2', 'rm /srv/pages/index.html');
    await cluster.sh('n1', `systole ${add}`);

    expect(await output('n1', 'echo typo >/srv/pages/settings; systole service publish pages')).toMatch(
      /pages failed on n\d.*the previous version was restored/s,
    );
    await cluster.sh('n1', 'echo two >/srv/pages/index.html; systole service publish pages');
    expect(await pages()).toEqual(['two', 'two', 'two']);
    await cluster.sh('n3', 'systole service rollback pages');
    expect(await pages()).toEqual(['one', 'one', 'one']);

    await cluster.sh('n2', 'systole cluster stop; rm /srv/pages/*; systole cluster start');
    await expect.poll(() => status('n1'), poll).toContain('n2 is unfit for pages, because it has lost its files');
    expect(await output('n2', 'systole service publish pages')).toContain('would delete them on every node');
    expect(await output('n1', 'echo three >/srv/pages/index.html; systole service publish pages')).toContain(
      'n2 was skipped',
    );
    await cluster.sh('n1', 'systole --force service publish pages');
    await expect.poll(() => onEach('curl -s -m 2 localhost:8080'), poll).toEqual(['three', 'three', 'three']);
  });
});
