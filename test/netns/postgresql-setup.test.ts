/** `systole postgresql setup`, `encrypt`, `rotate-password` and stack files on machines with systemd, the package, and Debian's PostgreSQL. */
import { describe, expect, test, vi } from 'vitest';
import { AcknowledgedWrites } from '../lab/acknowledged-writes.ts';
import { openSetup } from '../service-faults/open-setup.ts';
import { serviceAddress, type Setup } from '../service-faults/setup.ts';
import { postgresql, psql, setUpTwoStandbys } from '../service-faults/setups/postgresql.ts';
import { buildDebianPackage } from '../support/build.ts';
import { needs, skipIf } from '../support/needs.ts';
import { notHere } from './cluster.ts';

const settings = '/etc/postgresql/15/main';
const setup = `systole postgresql setup --name database --ip ${serviceAddress}/24`;
const standAlone: Setup = {
  ...postgresql,
  install: (cluster) => cluster.onAll('systemctl enable --now postgresql postgresql@15-main'),
  configure: () => Promise.resolve(),
};
const unmet = needs('ipmi_sim', 'fence_ipmilan', '/usr/lib/postgresql/15/bin/postgres').unmet;

const eventually = (check: () => unknown): Promise<unknown> => vi.waitFor(check, { timeout: 120_000, interval: 1000 });

describe('postgresql setup', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  test('checks first, rolls back, outlives its command, and keeps the password and TLS to itself', async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = await openSetup(standAlone, await buildDebianPackage(), stack);
    const output = async (node: string, script: string): Promise<string> => (await cluster.trySh(node, script)).stdout;
    const sql = (statement: string): Promise<string> =>
      cluster.sh('n1', `runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 -c "${statement}"`);
    const login = (mode: string): Promise<string> =>
      output(
        'client',
        `psql -At 'host=${serviceAddress} user=app password=secret dbname=postgres sslmode=${mode}' -c 'SELECT 1'`,
      );
    const startTime = (): Promise<string> => sql('SELECT pg_postmaster_start_time()');
    const footprint = async (): Promise<readonly string[]> => [
      await cluster.sh('n1', `cd ${settings}; grep -r . . | sort; systemctl is-enabled postgresql postgresql@15-main`),
      await cluster.sh('n1', 'ls -A ~postgres'),
      await cluster.sh('n1', 'systemctl is-active postgresql@15-main; systole configure show | grep -v ^#'),
      await sql('SELECT rolname FROM pg_roles UNION SELECT slot_name FROM pg_replication_slots ORDER BY 1'),
      await sql('CREATE TABLE written (); DROP TABLE written'),
    ];
    await cluster.onAll(`install -d -o postgres /etc/tls; cd /etc/tls
runuser -u postgres -- openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout key -out certificate
printf '%s\\n' 'ssl = on' "ssl_cert_file = '$PWD/certificate'" "ssl_key_file = '$PWD/key'" >${settings}/conf.d/tls.conf`);
    await sql("CREATE ROLE app LOGIN PASSWORD 'secret'");
    await cluster.sh('n1', `echo 'hostssl all app 10.77.0.0/24 scram-sha-256' >>${settings}/pg_hba.conf`);
    const [before, started] = [await footprint(), await startTime()];

    await cluster.sh('n1', `printf 'wal_level = minimal\\nmax_wal_senders = 0\\n' >${settings}/conf.d/tuning.conf`);
    expect(await output('n1', setup)).toMatch(
      /nothing was changed:\s+n1: wal_level is minimal[^]*max_wal_senders is 0/,
    );
    const missingLibrary = `echo "shared_preload_libraries = 'missing'" >${settings}/conf.d/tuning.conf`;
    await cluster.sh('n1', missingLibrary);
    expect(await output('n1', setup)).toMatch(/would not start again: could not access file "missing"/);
    await cluster.sh('n1', `rm ${settings}/conf.d/tuning.conf`);
    await cluster.sh('n2', 'runuser -u postgres -- createdb precious');
    expect(await output('n1', setup)).toMatch(
      /cannot tell which node has the data[^]*n2: contains the database precious/,
    );
    expect(await output('n2', `${setup} --data-from n1`)).toContain('precious, which a copy from n1 would destroy');
    await cluster.sh('n2', 'runuser -u postgres -- dropdb precious; test ! -e ~postgres/.pgpass');
    expect(await startTime()).toBe(started);

    // The agent cannot record the promotion.
    await cluster.sh('n1', 'mkdir -p /var/lib/pgsql; mount -t tmpfs -o ro none /var/lib/pgsql');
    expect(await output('n1', setup)).toMatch(/could not start database's PostgreSQL[^]*were rolled back/);
    expect(await footprint()).toEqual(before);
    await cluster.sh('n1', 'umount /var/lib/pgsql');

    // The standby cannot store the replication password.
    await cluster.sh('n2', 'mkdir ~postgres/.pgpass.new');
    expect(await output('n2', setup)).toMatch(/pgpass[^]*were rolled back/);
    expect(await footprint()).toEqual(before);
    await cluster.sh('n2', 'rmdir ~postgres/.pgpass.new; systemctl is-active postgresql@15-main');

    const cancelled = await cluster.sh(
      'n1',
      `${setup} 2>&1 &
until grep -q ^disabled ${settings}/start.conf; do kill -0 $!; sleep 0.1; done; systole cluster cancel; ! wait $!`,
    );
    expect(cancelled).toContain('All its changes were rolled back');
    expect(cancelled).toMatch(/was cancelled\s+database was not added, and all changes were rolled back/);
    expect(await footprint()).toEqual(before);

    await cluster.sh(
      'n1',
      `${setup} --strict &
until grep -q ^disabled ${settings}/start.conf; do kill -0 $!; sleep 0.1; done; kill -KILL $!`,
    );
    await eventually(async () => expect(await login('require')).toMatch(/^1$/m));
    expect(await login('disable')).toContain('no pg_hba.conf entry');

    await eventually(async () => expect(await sql('SELECT sync_state FROM pg_stat_replication')).toBe('sync'));
    await eventually(async () => expect(await output('n2', `${setup} --strict`)).toContain('Strict mode is on'));
    for (const node of cluster.nodes)
      expect(await cluster.sh(node, setup)).toMatch(/n2 is a standby: in sync.*\nNothing was changed/);
    const onBoth = (script: string): Promise<string[]> =>
      Promise.all(cluster.nodes.map((one) => cluster.sh(one, script)));
    expect(await cluster.sh('n2', 'ls /var/lib/postgresql/15')).toBe('main');
    expect(new Set(await onBoth(`cat ${settings}/pg_hba.conf`)).size).toBe(1);
    const passwords = (): Promise<string[]> => onBoth('head -n 1 ~postgres/.pgpass | cut -d : -f 5');
    const [password] = await passwords();
    const history = `for number in $(systole history configurations | awk '/postgresql setup/ { print $1 }'); do
  systole history show $number; done`;
    expect(await cluster.sh('n1', history)).toContain('node_list');
    expect(await cluster.sh('n1', history)).not.toContain(password);

    const since = await startTime();
    await cluster.sh('n1', 'systole postgresql rotate-password');
    const rotated = await passwords();
    expect(rotated).toEqual([rotated[0], rotated[0]]);
    expect(rotated).not.toContain(password);
    await sql('SELECT pg_terminate_backend(pid) FROM pg_stat_replication');
    await eventually(async () => expect(await sql('SELECT sync_state FROM pg_stat_replication')).toBe('sync'));

    await cluster.sh('n2', missingLibrary);
    for (const restart of [
      'systole resource restart database',
      '/usr/lib/systole/packages/ra/helpers/crm_resource --restart -r database',
    ])
      expect(await output('n1', restart)).toMatch(/nothing was stopped:\s+n2: could not access file "missing"/);
    expect(await startTime()).toBe(since);
    await cluster.sh('n2', `rm ${settings}/conf.d/tuning.conf`);
    await cluster.sh('n1', 'systole resource restart database');

    // A restored dump has brought an old password back.
    const isSynchronous = async (node: string): Promise<void> =>
      expect(await output(node, 'runuser -u postgres -- psql -c "TABLE pg_stat_replication"')).toContain(' sync ');
    await eventually(async () => expect(await output('n1', 'systole resilience')).toMatch(/^(?:Probably s|S)urvives/m));
    await sql("ALTER ROLE replicator PASSWORD 'old'");
    await cluster.sh('n1', 'systole resource move database n2');
    await eventually(() => isSynchronous('n2'));
    expect(await passwords()).toEqual(rotated);
  });

  test('encrypts a running pair whose servers have ssl=off, and ignores no option', async () => {
    await using stack = new AsyncDisposableStack();
    const cluster = await openSetup(standAlone, await buildDebianPackage(), stack);
    const output = async (node: string, script: string): Promise<string> => (await cluster.trySh(node, script)).stdout;
    const sql = (node: string, statement: string): Promise<string> =>
      cluster.sh(node, `runuser -u postgres -- psql -qAt -v ON_ERROR_STOP=1 -c "${statement}"`);
    const login = (user: string, mode: string, statement = 'SELECT 1'): string =>
      `psql -At 'host=${serviceAddress} user=${user} password=secret dbname=postgres sslmode=${mode}' -c '${statement}'`;
    const replication = (node: string): Promise<string> =>
      sql(node, 'SELECT sync_state, ssl FROM pg_stat_replication JOIN pg_stat_ssl USING (pid)');
    const startTimes = (): Promise<string[]> =>
      Promise.all(cluster.nodes.map((node) => sql(node, 'SELECT pg_postmaster_start_time()')));
    await cluster.onAll(`echo 'ssl = off' >${settings}/conf.d/tls.conf`);
    await sql('n1', "CREATE ROLE app LOGIN PASSWORD 'secret'; ALTER ROLE postgres PASSWORD 'secret'");
    expect(await output('n1', `systole node standby n2; ${setup}`)).toContain('first run: systole node online n2');
    expect(await cluster.sh('n2', `systole node online n2; ${setup} --no-tls`)).toMatch(
      /n1 is the primary[^]*n2 is a standby: in sync/,
    );
    for (const option of ['--standby n9', '--nic none', '--name other', '--allow none', '--ip 10.77.0.99'])
      expect({ option, ...(await cluster.trySh('n1', `systole postgresql setup ${option}`)) }).not.toMatchObject({
        code: 0,
      });

    // A pair that has no decision about TLS, and admits the superuser.
    await cluster.onAll(
      `sed -i '/reject #/d' ${settings}/pg_hba.conf; pkill -HUP -of ^/usr/lib/postgresql/15/bin/postgres`,
    );
    await cluster.sh('n1', 'systole --wait resource param pgsql delete require_tls');
    expect(await output('n1', 'systole status')).toContain('systole postgresql encrypt');
    expect([await replication('n1'), await output('client', login('postgres', 'disable'))]).toEqual(['sync|f', '1\n']);
    const started = await startTimes();
    await cluster.sh('client', `${login('app', 'disable', 'SELECT pg_sleep(600)')} >/dev/null 2>&1 &`);
    await eventually(async () => expect(await sql('n1', 'TABLE pg_stat_activity')).toContain('pg_sleep'));
    expect(await output('n1', 'systole postgresql encrypt')).toMatch(
      /nothing was changed:[^]*app from \S+ without TLS/,
    );
    await cluster.sh('n1', 'systole --force postgresql encrypt');
    await eventually(async () => expect(await replication('n1')).toBe('sync|t'));
    expect(await startTimes()).toEqual(started);
    expect(await output('n1', 'systole status')).not.toContain('postgresql encrypt');
    expect(await output('client', login('app', 'disable'))).toContain('no pg_hba.conf entry');
    expect(await output('client', login('postgres', 'require'))).toContain('rejects connection');

    await sql('n1', 'ALTER DATABASE postgres SET synchronous_commit = off');
    await eventually(async () =>
      expect(await output('n1', 'systole status')).toContain('synchronous_commit=off for the database postgres'),
    );
    await eventually(() => cluster.sh('n1', 'systole resource move database n2'));
    await eventually(async () => expect(await replication('n2')).toBe('sync|t'));
    // The rules still require TLS, so the server must keep its certificate.
    await cluster.sh('n1', 'systole --wait resource param pgsql set require_tls false');
    expect(await output('client', login('app', 'require'))).toBe('1\n');
  });
});

/** The guide's database with two standbys, and a client that records its acknowledged rows. */
async function openTwoStandbys(nodes: readonly string[], stack: AsyncDisposableStack) {
  const guide: Setup = { ...standAlone, nodes, configure: setUpTwoStandbys };
  const cluster = await openSetup(guide, await buildDebianPackage(), stack);
  const client = `host=${serviceAddress}; ${psql}`;
  const writes = new AcknowledgedWrites(cluster.lab.client, `${client} "INSERT INTO orders VALUES ($i)"`);
  const ask = (query: string): Promise<string> => cluster.sh('client', `${client} "${query}"`);
  /** @returns the synchronous standby, and then any other. */
  const expectStandbys = async (primary: string, ...standbys: readonly string[]): Promise<readonly string[]> => {
    let found: readonly string[] = [];
    await eventually(async () => {
      found = (await ask('SELECT application_name FROM pg_stat_replication ORDER BY sync_priority DESC')).split('\n');
      expect(found.toSorted()).toEqual(standbys.toSorted());
      const reports = found.map((node) => `systole node status-attr ${node} show replication-pgsql`).join('; ');
      expect(await cluster.sh(primary, reports)).toMatch(found.length === 1 ? /in-sync/ : /in-sync[^]*asynchronous/);
      expect(await ask('SELECT count(*) FROM pg_replication_slots')).toBe(String(found.length));
    });
    await writes.continue();
    expect(await writes.lost(() => ask('SELECT number FROM orders'))).toEqual([]);
    expect(await cluster.sh(primary, 'systole status query address get-nodes')).toBe(primary);
    return found;
  };
  return { cluster, writes, ask, expectStandbys };
}

describe('two standbys', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  test('lose no acknowledged row in two power cuts, are changed by a stack file, and postpone a switchover', async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, writes, ask, expectStandbys } = await openTwoStandbys(['n1', 'n2', 'n3'], stack);
    const cutPower = async (node: string): Promise<void> => {
      await cluster.lab.power.turn('off', node);
      await writes.continue();
      await cluster.lab.power.turn('on', node);
    };
    const [second = '', other = ''] = await expectStandbys('n1', 'n2', 'n3');
    await cutPower('n1');
    const [third = ''] = await expectStandbys(second, 'n1', other);
    await cutPower(second);
    const [sync = '', async = ''] = await expectStandbys(third, ...cluster.nodes.filter((node) => node !== third));

    const started = await ask('SELECT pg_postmaster_start_time()');
    const apply = (standbys: string): string => `systole apply - <<'END'
services:
  database: { postgresql: { data-from: ${third}, standby: ${standbys} }, ip: ${serviceAddress}/24 }
END`;
    expect(await cluster.sh(sync, apply(async))).toContain(`${sync} is no longer a standby`);
    await expectStandbys(third, async);
    await eventually(() => cluster.sh(sync, 'test ! -e /var/lib/postgresql/15/main/postmaster.pid'));
    await cluster.sh(sync, apply(`[${async}, ${sync}]`));
    const [, target = ''] = await expectStandbys(third, async, sync);

    // A switchover to a standby that cannot catch up leaves the primary running.
    await cluster.sh(target, "kill -STOP $(runuser -u postgres -- psql -Atc 'SELECT pid FROM pg_stat_wal_receiver')");
    await cluster.sh(third, `systole configure location wish database role=Promoted inf: ${target}`);
    await eventually(() => cluster.sh(third, "grep -q 'switchover is postponed' /var/log/postgresql/*.log"));
    await writes.continue();
    expect(await ask('SELECT pg_postmaster_start_time()')).toBe(started);
    expect(await cluster.sh(third, 'systole status full')).not.toMatch(/FAILED|failed/);
  });

  test('take turns, and a dead one is replaced, without losing an acknowledged row', async () => {
    await using stack = new AsyncDisposableStack();
    const { cluster, writes, ask, expectStandbys } = await openTwoStandbys(['n1', 'n2', 'n3', 'n4'], stack);
    const status = (node: string): Promise<string> => cluster.sh(node, 'systole status full');
    const [first = '', second = ''] = await expectStandbys('n1', 'n2', 'n3');
    expect(await status('n1')).toMatch(/Cluster is healthy[^]*asynchronous/);
    await cluster.sh('n4', `systole service move database ${second}`);
    const [sync = '', async = ''] = await expectStandbys(second, 'n1', first);
    expect(await cluster.sh('n4', `${setup} --standby n2 --standby n3`)).toContain('Nothing was changed');
    await cluster.sh(second, 'systole postgresql rotate-password');

    await cluster.sh('n4', 'systole configure property fencing-action=off');
    await cluster.lab.powerOff(second);
    await writes.continue();
    const started = await ask('SELECT pg_postmaster_start_time()');
    expect(await cluster.sh('n4', `${setup} --standby ${async} --standby n4`)).toContain(
      `${second} is no longer a standby`,
    );
    await expectStandbys(sync, async, 'n4');
    expect(await ask('SELECT pg_postmaster_start_time()')).toBe(started);
    expect(await cluster.sh('n4', 'systole service move database n4; systole export 2>/dev/null')).toMatch(
      /standby:[^]*n4/,
    );
    await expectStandbys('n4', sync, async);
    expect(await status('n4')).not.toMatch(/FAILED|failed/);
  });
});

describe('a stack file', { ...skipIf(notHere, unmet), timeout: 900_000 }, () => {
  const threeNodes: Setup = { ...standAlone, nodes: ['n1', 'n2', 'n3'] };
  const server = (port: number): string => `python3 -m http.server ${port}`;
  const file = (webCommand: string, ...more: readonly string[]): string =>
    [
      'services:',
      '  web:',
      `    commands: ${webCommand}`,
      '    env: { PORT: 8080, DB_PASSWORD: hunter2 }',
      '    ip: 10.77.0.101',
      '    check: http://localhost:8080/',
      '    start-timeout: 20s',
      '    stateless: true',
      '    needs: db',
      `  db: { postgresql: { strict: true }, ip: ${serviceAddress} }`,
      ...more,
    ].join('\n');
  const worker = '  worker: { commands: sleep 1000, no-data: true, needs: web }';
  const apply = (text: string, options = ''): string => `systole apply ${options} - <<'END'\n${text}\nEND`;
  const version = 'systole history configurations';
  const page = 'curl -sf http://10.77.0.101:8080/';

  test('is applied, changed, rolled back, pruned, exported, and rebuilt on fresh machines', async () => {
    let exported: string;
    {
      await using stack = new AsyncDisposableStack();
      const cluster = await openSetup(threeNodes, await buildDebianPackage(), stack);
      const failure = async (script: string): Promise<string> => {
        const { code, stdout } = await cluster.trySh('n3', script);
        expect(code, stdout).not.toBe(0);
        return stdout;
      };
      await cluster.sh(
        'n2',
        'runuser -u postgres -- createdb shop; systole configure primitive own ocf:heartbeat:Dummy',
      );
      const empty = await cluster.sh('n3', version);
      expect(await failure(apply(file(server(8080), '  mail: { units: missing, no-data: true }')))).toMatch(
        /nothing was changed:\s+mail: /,
      );
      expect(await cluster.sh('n3', version)).toBe(empty);

      const first = file(server(8080), worker);
      expect(await cluster.sh('n3', apply(first))).toMatch(
        /n2 is the primary[^]*Applied: db \(added\), web \(added\), worker/,
      );
      await cluster.sh('client', page);
      await cluster.sh('n1', 'runuser -u postgres -- psql -c SELECT shop');
      const applied = await cluster.sh('n3', version);
      expect(await cluster.sh('n1', apply(first))).toContain('the cluster matches the file');
      expect(await cluster.sh('n3', version)).toBe(applied);

      const broken = file(
        'python3 -m http.sever 8080',
        worker.replace('1000', '2000'),
        '  cron: { commands: sleep 3000, no-data: true }',
      );
      expect(await failure(apply(broken))).toMatch(
        /Applied: cron \(added\)\s+Not applied: web \(failed\), worker \(skipped\)/,
      );
      await cluster.sh('client', page);

      const changed = file(`${server(8080)} --directory /etc`, worker);
      expect(await failure(apply(changed, '--force'))).toContain('the file omits cron; nothing was changed');
      expect(await cluster.sh('n3', apply(changed, '--prune'))).toContain('Applied: web (changed), cron (removed)');
      await cluster.sh('client', `${page}passwd`);

      const renamed = file('python3 -m http.sever 8080').replace('web:', 'site:');
      expect(await failure(apply(renamed, '--prune'))).toMatch(/site would take .* from web/);
      await cluster.sh('client', `${page}passwd`);

      await cluster.sh('n1', 'systole resource meta own set note kept; systole resource meta worker set priority 5');
      exported = await cluster.sh('n3', 'systole export 2>/dev/null');
      expect(exported).toMatch(/own is not in the file[^]*DB_PASSWORD[^]*worker: the file omits.*priority/);
      expect(exported).not.toContain('hunter2');
      expect(exported).toContain("PORT: '8080'");
      expect(await cluster.sh('n2', apply(exported))).toContain('the cluster matches the file');
    }

    await using stack = new AsyncDisposableStack();
    const fresh = await openSetup(threeNodes, await buildDebianPackage(), stack);
    expect((await fresh.trySh('n3', apply(exported))).stdout).toMatch(/nothing was changed[^]*DB_PASSWORD/);
    await fresh.sh('n3', apply(exported.replaceAll("'******'", 'other')));
    await fresh.sh('client', `${page}passwd; /usr/lib/postgresql/15/bin/pg_isready -h ${serviceAddress}`);
    const entries = (text: string): string => text.replaceAll(/^#.*\n/gm, '');
    expect(entries(await fresh.sh('n1', 'systole export 2>/dev/null'))).toBe(entries(exported));
  });
});
